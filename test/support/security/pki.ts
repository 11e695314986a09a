// A CA and a JWT issuer for tests, with their files in a temporary directory.

import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import {
  type CertificatePair,
  type CertificateRequest,
  createAuthority,
  issueCertificate,
  type Validity,
} from "@varve/security/node";
import { type CryptoKey, exportJWK, generateKeyPair, type JWTPayload, SignJWT } from "jose";

const hourMs = 3_600_000;
export const current = (): Validity => ({
  notBefore: new Date(Date.now() - hourMs),
  notAfter: new Date(Date.now() + 24 * hourMs),
});
export const expired = (): Validity => ({
  notBefore: new Date(Date.now() - 2 * hourMs),
  notAfter: new Date(Date.now() - hourMs),
});

export const issuer = "https://issuer.test";
export const audience = "varve";

export interface IssuedCertificate extends CertificatePair {
  readonly certFile: string;
  readonly keyFile: string;
}

export class Pki {
  readonly directory = mkdtempSync(join(tmpdir(), "varve-pki-"));
  authority!: IssuedCertificate;
  jwksUrl!: string;
  #signingKey!: CryptoKey;

  static async create(name = "Test CA"): Promise<Pki> {
    const pki = new Pki();
    pki.authority = pki.#save("ca", await createAuthority(name, current()));
    const { publicKey, privateKey } = await generateKeyPair("ES256");
    pki.#signingKey = privateKey;
    pki.jwksUrl = pathToFileURL(pki.write("jwks.json", JSON.stringify({ keys: [await exportJWK(publicKey)] }))).href;
    return pki;
  }

  /** Replaces the node's files, if it has any. */
  node(nodeId: number, { hosts = ["localhost", "127.0.0.1"], validity = current() } = {}): Promise<IssuedCertificate> {
    return this.#issue(`node-${nodeId}`, { kind: "node", nodeId, hosts }, validity);
  }

  client(user: string, validity = current()): Promise<IssuedCertificate> {
    return this.#issue(`client-${user}`, { kind: "client", user }, validity);
  }

  /** A JWT that is valid for an hour, unless `claims` says otherwise. */
  token(user: string, claims: JWTPayload = {}): Promise<string> {
    const payload = { sub: user, iss: issuer, aud: audience, exp: Math.floor(Date.now() / 1000) + 3600, ...claims };
    return new SignJWT(payload).setProtectedHeader({ alg: "ES256" }).sign(this.#signingKey);
  }

  /** Replaces the file atomically. @returns its path. */
  write(name: string, text: string): string {
    const path = join(this.directory, name);
    writeFileSync(`${path}.new`, text, { mode: 0o600 });
    renameSync(`${path}.new`, path);
    return path;
  }

  [Symbol.dispose](): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #issue(name: string, request: CertificateRequest, validity: Validity): Promise<IssuedCertificate> {
    return this.#save(name, await issueCertificate(this.authority, request, validity));
  }

  #save(name: string, pair: CertificatePair): IssuedCertificate {
    return { ...pair, certFile: this.write(`${name}.crt`, pair.cert), keyFile: this.write(`${name}.key`, pair.key) };
  }
}
