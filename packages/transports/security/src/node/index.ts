// The parts of security that need Node: certificates, JWTs and OpenID Connect. Their libraries load on first use.

export {
  type CertificatePair,
  type CertificateRequest,
  createAuthority,
  issueCertificate,
  type Validity,
} from "./certificates.ts";
export { type JwtOptions, jwtVerifier } from "./jwt.ts";
export { loadOidc } from "./load-oidc.ts";
