// Reads a peer's certificate, and explains why one failed verification.

import type { PeerCertificate as NodeCertificate } from "node:tls";
import type { PeerCertificate } from "../../tls.ts";

/**
 * One entry of Node's list of subject alternative names. Node writes a value that contains a comma or
 * a quote as a JSON string, so splitting at commas would let one name pose as two (CVE-2021-44532).
 */
const alternativeName = /([^:,"]+):("(?:[^"\\]|\\.)*"|[^,"]*)(?:, |$)/gy;

const untrusted = "is not signed by a trusted CA";
/** Explanations of failed certificate verifications, by OpenSSL's X509_V_ERR name. */
const verifyErrors: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "has expired",
  CERT_NOT_YET_VALID: "is not valid yet; check the clocks",
  CERT_SIGNATURE_FAILURE: untrusted,
  CERT_UNTRUSTED: untrusted,
  DEPTH_ZERO_SELF_SIGNED_CERT: untrusted,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_GET_ISSUER_CERT: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
  INVALID_PURPOSE: "is not for this use; check its extended key usage",
};

export function toPeerCertificate({ subject, subjectaltname = "", valid_to }: NodeCertificate): PeerCertificate {
  // An array if the subject has several.
  const commonName: unknown = subject?.CN;
  const uris = [...subjectaltname.matchAll(alternativeName)]
    .filter(([, type]) => type === "URI")
    .map(([, , value = ""]) => (value.startsWith('"') ? (JSON.parse(value) as string) : value));
  return { commonName: typeof commonName === "string" ? commonName : undefined, uris, expiresMs: Date.parse(valid_to) };
}

/** Whether an error's code says that the peer's certificate failed verification. */
export function isVerifyError(code: unknown): boolean {
  return Object.hasOwn(verifyErrors, String(code));
}

/** Whether an error's code says that no trusted CA has signed the peer's certificate. */
export function isUntrusted(code: unknown): boolean {
  return verifyErrors[String(code)] === untrusted;
}

/**
 * Explains why a peer's certificate failed verification.
 * @param error a socket's `authorizationError`, which is a code despite its declared type.
 */
export function describeVerifyError(owner: "client" | "server", error: unknown): string {
  return `the ${owner}'s certificate ${verifyErrors[String(error)] ?? `is invalid (${String(error)})`}`;
}
