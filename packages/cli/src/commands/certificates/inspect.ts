// Reads certificate files and describes what they certify.

import { X509Certificate } from "node:crypto";
import { certifiedNodeIds } from "@varve/model";
import { UsageError } from "../../definition/command.ts";
import { readPemFile } from "../../files/read-secret.ts";

export interface CertificateDescription {
  readonly kind: "ca" | "node" | "server" | "client";
  /** The certificate's common name, or its whole subject if it has none. */
  readonly subject: string;
  readonly hosts: readonly string[];
  readonly nodeId: number | null;
  readonly clusterId: string | null;
  readonly validFrom: Date;
  readonly expires: Date;
}

/**
 * Reads every certificate of a PEM chain or bundle.
 * @throws {UsageError} if the file holds none, or a corrupt one.
 */
export async function readCertificates(path: string, signal: AbortSignal): Promise<readonly X509Certificate[]> {
  const text = await readPemFile(path, "certificate", signal);
  try {
    return (text.match(/-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g) ?? [text]).map(
      (pem) => new X509Certificate(pem),
    );
  } catch {
    throw new UsageError([`${path} holds a corrupt certificate`]);
  }
}

export function describeCertificate(certificate: X509Certificate): CertificateDescription {
  // Node escapes commas within a name, so this split is safe.
  const names = certificate.subjectAltName?.split(", ") ?? [];
  const hosts = names.flatMap((name) => /^(?:DNS|IP Address):(.*)/.exec(name)?.[1] ?? []);
  const uris = names.flatMap((name) => /^URI:(.*)/.exec(name)?.[1] ?? []);
  const [nodeId = null] = certifiedNodeIds(uris);
  return {
    kind: certificate.ca ? "ca" : nodeId !== null ? "node" : hosts.length > 0 ? "server" : "client",
    subject: String(certificate.toLegacyObject().subject?.CN ?? certificate.subject?.replaceAll("\n", ", ") ?? ""),
    hosts,
    nodeId,
    clusterId: uris.flatMap((uri) => /^urn:varve:node:\d+:(.+)/.exec(uri)?.[1] ?? [])[0] ?? null,
    validFrom: new Date(certificate.validFrom),
    expires: new Date(certificate.validTo),
  };
}

export function isSignedBy(certificate: X509Certificate, authorities: readonly X509Certificate[]): boolean {
  return authorities.some(
    (authority) => certificate.issuer === authority.subject && certificate.verify(authority.publicKey),
  );
}
