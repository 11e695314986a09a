// A root with two issuing CAs: which certificates a server and a client accept for each trust anchor.

import "reflect-metadata";
import { KeyObject, webcrypto } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { BasicConstraintsExtension, X509CertificateGenerator } from "@peculiar/x509";
import type { TlsMaterial } from "@varve/runtime";
import { isInternalDisabled, startTls, tlsAcceptor } from "@varve/runtime/node";
import { type CertificatePair, type CertificateRequest, issueCertificate } from "@varve/security/node";
import { expect, onTestFinished, test } from "vitest";

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const validity = { notBefore: new Date(Date.now() - 3_600_000), notAfter: new Date(Date.now() + 3_600_000) };
const generateKeys = () => webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
const rootKeys = await generateKeys();

async function authority(name: string, keys: webcrypto.CryptoKeyPair): Promise<CertificatePair> {
  const certificate = await X509CertificateGenerator.create({
    ...validity,
    subject: `CN=${name}`,
    issuer: "CN=Root",
    publicKey: keys.publicKey,
    signingKey: rootKeys.privateKey,
    signingAlgorithm: algorithm,
    extensions: [new BasicConstraintsExtension(true, undefined, true)],
  });
  return {
    cert: `${certificate.toString("pem")}\n`,
    key: String(KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" })),
  };
}

const cas = {
  root: await authority("Root", rootKeys),
  a: await authority("A", await generateKeys()),
  b: await authority("B", await generateKeys()),
};
type Ca = keyof typeof cas;

/** The peer presents its whole chain, up to the root. */
async function issue(by: Ca, request: CertificateRequest): Promise<CertificatePair> {
  const { cert, key } = await issueCertificate(cas[by], request, validity);
  return { cert: cert + cas[by].cert + cas.root.cert, key };
}

const node = (by: Ca) => issue(by, { kind: "node", nodeId: 1, hosts: ["127.0.0.1"] });
const user = (by: Ca) => issue(by, { kind: "client", user: "admin" });

/** Resolves with the client's user name, or with why either side rejected the other. */
async function handshake(server: TlsMaterial, client: TlsMaterial): Promise<string | undefined> {
  const outcome = Promise.withResolvers<string | undefined>();
  const rejected = (_: string, cause: string) => outcome.resolve(cause);
  const tls = { material: () => server, clientCertificate: "required", allowPlaintext: false, rejected } as const;
  const acceptor = tlsAcceptor(tls, { alpn: ["h2"] }, (socket, { certificate }) => {
    onTestFinished(() => void socket.destroy());
    outcome.resolve(certificate?.commonName);
  });
  const listener = createServer((raw) => acceptor.handle(raw)).listen(0, "127.0.0.1");
  onTestFinished(() => void listener.close());
  await once(listener, "listening");
  const raw = connect((listener.address() as AddressInfo).port, "127.0.0.1");
  onTestFinished(() => void raw.destroy());
  const options = { host: "127.0.0.1", protocol: "h2", signal: new AbortController().signal };
  return startTls(raw, { material: () => client }, options).then(
    () => outcome.promise,
    (error: Error) => error.message,
  );
}

test.each<[Ca, Ca, string]>([
  ["a", "a", "admin"],
  ["a", "b", "the client's certificate is not signed by a trusted CA"],
  ["root", "b", "admin"],
])("a server that trusts %s, and a client from %s: %s", async (trusted, issuer, expected) => {
  expect(
    await handshake({ ...(await node("a")), ca: cas[trusted].cert }, { ...(await user(issuer)), ca: cas.root.cert }),
  ).toBe(expected);
});

test.each<[Ca, Ca, string]>([
  ["a", "a", "admin"],
  ["a", "b", "the server's certificate is not signed by a trusted CA"],
  ["root", "b", "admin"],
])("a client that trusts %s, and a server from %s: %s", async (trusted, issuer, expected) => {
  expect(
    await handshake({ ...(await node(issuer)), ca: cas.root.cert }, { ...(await user("a")), ca: cas[trusted].cert }),
  ).toBe(expected);
});

test("a server can trust one client's own certificate, unless Node's internals are off", async () => {
  const pair = await issueCertificate(cas.a, { kind: "client", user: "admin" }, validity);
  expect(await handshake({ ...(await node("a")), ca: pair.cert }, { ...pair, ca: cas.root.cert })).toBe(
    isInternalDisabled("partial-trust") ? "the client's certificate is not signed by a trusted CA" : "admin",
  );
});
