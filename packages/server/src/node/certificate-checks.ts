// Parses and checks the contents of the tls files, so that a mistake is named here instead of
// surfacing as a handshake failure on another machine.

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { certifiesNode, nodeUri } from "@varve/model";
import { ConfigError } from "../config/config-error.ts";

/** A file's text, and its setting and path for messages. */
export interface PemFile {
  readonly label: string;
  readonly text: string;
}

const serverAndClientAuth = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"];

/**
 * Parses the certificates of a PEM file.
 * @throws {ConfigError} unless the file holds at least one certificate, and only whole ones.
 */
export function parseCertificates({ label, text }: PemFile): readonly X509Certificate[] {
  const blocks = text.split("-----BEGIN CERTIFICATE-----").slice(1);
  if (blocks.length === 0) throw new ConfigError(`${label} holds no PEM certificate`);
  try {
    return blocks.map((block) => new X509Certificate(`-----BEGIN CERTIFICATE-----${block}`));
  } catch (cause) {
    throw new ConfigError(`${label} holds a truncated or corrupt certificate`, { cause });
  }
}

/**
 * Checks that a private key belongs to a file's first certificate, and that TLS accepts the pair.
 * @throws {ConfigError}
 */
export function checkPair(cert: PemFile, key: PemFile): void {
  const [leaf] = parseCertificates(cert);
  if (!leaf!.checkPrivateKey(parseKey(key)))
    throw new ConfigError(`${key.label} is not the key of the first certificate in ${cert.label}`);
  try {
    createSecureContext({ cert: cert.text, key: key.text });
  } catch (cause) {
    throw new ConfigError(`${cert.label} cannot be used for TLS: ${(cause as Error).message}`, { cause });
  }
}

function parseKey({ label, text }: PemFile): KeyObject {
  if (text.includes("ENCRYPTED")) throw new ConfigError(`${label} is encrypted; decrypt it with \`openssl pkey\``);
  try {
    return createPrivateKey(text);
  } catch {
    throw new ConfigError(`${label} holds no PEM private key`);
  }
}

/** Returns an error message if the file's first certificate has expired, or is not valid yet. */
export function validityProblem(cert: PemFile): string | undefined {
  const { validFrom, validTo } = parseCertificates(cert)[0]!;
  if (Date.now() > Date.parse(validTo))
    return `${cert.label} expired on ${new Date(validTo).toISOString()}, by this machine's clock`;
  return Date.now() < Date.parse(validFrom)
    ? `${cert.label} is not valid until ${new Date(validFrom).toISOString()}; check this machine's clock`
    : undefined;
}

/**
 * Checks that a certificate can identify this node to the others.
 * @throws {ConfigError} if other nodes would reject the certificate.
 */
export function checkNodeCertificate(cert: PemFile, ca: PemFile, nodeId: number, clusterId: string): void {
  const chain = parseCertificates(cert);
  const { subjectAltName = "", keyUsage = serverAndClientAuth } = chain[0]!;
  const uris = subjectAltName
    .split(", ")
    .flatMap((name) => (name.startsWith("URI:") ? [name.slice("URI:".length)] : []));
  if (!certifiesNode(uris, nodeId, clusterId)) {
    const found = uris.length === 0 ? "" : ` (it has ${uris.join(", ")})`;
    throw new ConfigError(
      `${cert.label} lacks the subject alternative name URI:${nodeUri(nodeId)}${found}; \`varve cert node ${nodeId}\` issues one`,
    );
  }
  // Deno lists the basic key usages here, by name, and does not expose the extended ones.
  const isExtended = keyUsage.every((usage) => /^\d/.test(usage));
  if (isExtended && !serverAndClientAuth.every((usage) => keyUsage.includes(usage))) {
    throw new ConfigError(
      `${cert.label} needs the extended key usages serverAuth and clientAuth, because nodes also dial each other`,
    );
  }
  const authorities = parseCertificates(ca);
  const isTrusted = chain.some((link) =>
    authorities.some((authority) => link.checkIssued(authority) && link.verify(authority.publicKey)),
  );
  if (!isTrusted) throw new ConfigError(`${cert.label} is not signed by a CA in ${ca.label}`);
  const problem = validityProblem(cert);
  if (problem !== undefined) throw new ConfigError(problem);
}
