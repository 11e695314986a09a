// A directory of certificates and keys: `ca`, `node-ID` and `client-USER`, each as .crt and .key.

import { Buffer } from "node:buffer";
import { createHash, X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { CertificatePair, CertificateRequest, Validity } from "@varve/security/node";
import { CommandError } from "../../failures/failure.ts";
import { readPemFile } from "../../files/read-secret.ts";
import { writeFiles } from "../../files/write-files.ts";
import { shellWord } from "../../terminal/shell-word.ts";

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface WrittenPair extends PairFiles {
  readonly expires: Date;
  /** Whether the certificate's lifetime was shortened to end with that of the CA. */
  readonly isCapped: boolean;
}

export const dayMs = 86_400_000;
/** How far a new certificate's validity is backdated, so that it is valid on a machine whose clock is behind. */
const clockSkewMs = 300_000;
const fileNameCharactersMax = 100;

export function authorityFiles(directory: string): PairFiles {
  return pairFiles(directory, "ca");
}

export function nodeFiles(directory: string, nodeId: number): PairFiles {
  return pairFiles(directory, `node-${nodeId}`);
}

/**
 * Returns the paths of a user's certificate and key. The name is percent-encoded, so that it cannot leave the
 * directory or collide with another.
 */
export function clientFiles(directory: string, user: string): PairFiles {
  const name = user.replaceAll(/[^\w.@-]/gu, (character) =>
    Buffer.from(character).toString("hex").replaceAll(/../g, "%$&"),
  );
  if (name.length <= fileNameCharactersMax) return pairFiles(directory, `client-${name}`);
  const hash = createHash("sha256").update(user).digest("hex").slice(0, 16);
  return pairFiles(directory, `client-${name.slice(0, fileNameCharactersMax)}-${hash}`);
}

function pairFiles(directory: string, name: string): PairFiles {
  return { certFile: join(directory, `${name}.crt`), keyFile: join(directory, `${name}.key`) };
}

/**
 * Guards against overwriting a certificate or its key.
 * @throws {CommandError} if either file exists.
 */
export function rejectExisting({ certFile, keyFile }: PairFiles, help: string): void {
  const existing = [certFile, keyFile].find((path) => existsSync(path));
  if (existing !== undefined) throw new CommandError("failed", `${existing} already exists`, { help });
}

/** Creates a certificate authority in the directory, replacing any existing one. */
export async function writeAuthority(directory: string, days: number): Promise<WrittenPair> {
  const { createAuthority } = await import("@varve/security/node");
  const validity = validityOf(days);
  // A trust bundle with the old and the new CA is unambiguous only if their names differ.
  const pair = await createAuthority(`Varve CA ${crypto.randomUUID().slice(0, 8)}`, validity);
  return { ...(await writePair(authorityFiles(directory), pair)), expires: validity.notAfter, isCapped: false };
}

/**
 * Issues a certificate with a new key, replacing any existing pair.
 * @throws {CommandError} if the directory has no usable CA.
 */
export async function writeCertificate(
  directory: string,
  request: CertificateRequest,
  days: number,
  signal: AbortSignal,
): Promise<WrittenPair> {
  const { certFile, keyFile } = authorityFiles(directory);
  const init = `varve cert init --dir ${shellWord(directory)}`;
  if (!existsSync(certFile)) {
    throw new CommandError("notFound", `there is no CA in ${directory}`, {
      help: `\`${init}\` creates one; --dir names another directory.`,
    });
  }
  const authority = {
    cert: await readPemFile(certFile, "certificate", signal),
    key: await readPemFile(keyFile, "private key", signal),
  };
  const unusable = (reason: string) =>
    new CommandError("failed", `cannot sign with ${certFile}: ${reason}`, {
      help: `\`${init} --force\` replaces the CA.`,
    });
  const { issueCertificate } = await import("@varve/security/node");
  let pair: CertificatePair;
  const wanted = validityOf(days);
  let expires = wanted.notAfter;
  try {
    const caExpires = new Date(new X509Certificate(authority.cert).validTo);
    if (caExpires.getTime() <= Date.now()) throw new Error(`it expired on ${dateOf(caExpires)}`);
    if (caExpires < expires) expires = caExpires;
    pair = await issueCertificate(authority, request, { ...wanted, notAfter: expires });
  } catch (error) {
    throw unusable((error as Error).message);
  }
  const files = request.kind === "node" ? nodeFiles(directory, request.nodeId) : clientFiles(directory, request.user);
  return { ...(await writePair(files, pair)), expires, isCapped: expires < wanted.notAfter };
}

/** Formats a date in UTC, as in `2027-05-01`. */
export function dateOf(date: Date): string {
  return date.toISOString().slice(0, 10);
}

function validityOf(days: number): Validity {
  // X.509 times have no milliseconds.
  const nowMs = Math.floor(Date.now() / 1000) * 1000;
  return { notBefore: new Date(nowMs - clockSkewMs), notAfter: new Date(nowMs + days * dayMs) };
}

/**
 * Writes a key and its certificate. A server that reloads between the two renames sees a mismatched pair, and
 * keeps its current one.
 */
async function writePair(files: PairFiles, { cert, key }: CertificatePair): Promise<PairFiles> {
  await writeFiles([
    { path: files.keyFile, text: key, keepsReaders: true },
    { path: files.certFile, text: cert, isPublic: true, keepsReaders: true },
  ]);
  return files;
}
