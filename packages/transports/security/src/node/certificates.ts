// Creates a CA and the certificates of nodes and clients, all with ECDSA P-256 keys.

import { createPrivateKey, KeyObject, randomBytes, webcrypto, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { nodeUri } from "@varve/model";

/** A certificate and its private key, as PEM text. The key is unencrypted PKCS #8. */
export interface CertificatePair {
  readonly cert: string;
  readonly key: string;
}

export interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

export type CertificateRequest =
  /** A request for a node's certificate. `hosts` are the names and IP addresses by which clients reach the node. */
  | {
      readonly kind: "node";
      readonly nodeId: number;
      readonly hosts: readonly string[];
      readonly clusterId?: string | undefined;
    }
  | { readonly kind: "client"; readonly user: string };

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

async function loadLibrary(): Promise<typeof import("@peculiar/x509")> {
  // The library's dependency injection needs this polyfill, and does not load it.
  await import("reflect-metadata");
  return import("@peculiar/x509");
}

export async function createAuthority(name: string, validity: Validity): Promise<CertificatePair> {
  const x509 = await loadLibrary();
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...validity,
    serialNumber: serialNumber(),
    name: new x509.Name([{ CN: [{ utf8String: name }] }]),
    keys,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return toPair(certificate.toString("pem"), keys.privateKey);
}

/**
 * Issues a certificate. A node's serves both ends of a connection, and a client's only the client's.
 * @throws {Error} if `authority` is not a CA with a matching P-256 key.
 */
export async function issueCertificate(
  authority: CertificatePair,
  request: CertificateRequest,
  validity: Validity,
): Promise<CertificatePair> {
  const x509 = await loadLibrary();
  const signingKey = await signingKeyOf(authority);
  const issuer = new x509.X509Certificate(authority.cert);
  const keys = await generateKeys();
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const extensions = [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(request.kind === "node" ? [serverAuth, clientAuth] : [clientAuth]),
    await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
  ];
  const names =
    request.kind === "client"
      ? []
      : [
          new x509.SubjectAlternativeNameExtension([
            ...request.hosts.map((value) => ({ type: isIP(value) === 0 ? ("dns" as const) : ("ip" as const), value })),
            { type: "url", value: nodeUri(request.nodeId, request.clusterId) },
          ]),
        ];
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity,
    serialNumber: serialNumber(),
    subject: new x509.Name([
      { CN: [{ utf8String: request.kind === "node" ? `varve-node-${request.nodeId}` : request.user }] },
    ]),
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey,
    signingAlgorithm: algorithm,
    extensions: [...extensions, ...names],
  });
  return toPair(certificate.toString("pem"), keys.privateKey);
}

function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
}

function signingKeyOf({ cert, key }: CertificatePair): Promise<webcrypto.CryptoKey> {
  const certificate = new X509Certificate(cert);
  const privateKey = createPrivateKey(key);
  if (!certificate.ca) throw new Error("the CA certificate is not marked as a CA");
  if (!certificate.checkPrivateKey(privateKey)) throw new Error("the CA key does not belong to the CA certificate");
  if (privateKey.asymmetricKeyDetails?.namedCurve !== "prime256v1")
    throw new Error("the CA key must be an ECDSA P-256 key");
  return webcrypto.subtle.importKey("pkcs8", privateKey.export({ type: "pkcs8", format: "der" }), algorithm, false, [
    "sign",
  ]);
}

/** Generates a certificate's serial number, which is positive and has no leading zero (RFC 5280, 4.1.2.2). */
function serialNumber(): string {
  return `01${randomBytes(15).toString("hex")}`;
}

function toPair(cert: string, key: webcrypto.CryptoKey): CertificatePair {
  return { cert: `${cert.trimEnd()}\n`, key: KeyObject.from(key).export({ type: "pkcs8", format: "pem" }).toString() };
}
