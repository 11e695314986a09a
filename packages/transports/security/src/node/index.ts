// The parts of security that need Node: certificates and JWTs. Their libraries load on first use.

export {
  type CertificatePair,
  type CertificateRequest,
  createAuthority,
  issueCertificate,
  type Validity,
} from "./certificates.ts";
export { type JwtOptions, jwtVerifier } from "./jwt.ts";
