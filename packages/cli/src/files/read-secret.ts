// Reads passwords, tokens and PEM files. No error quotes their content.

import { Buffer } from "node:buffer";
import { createReadStream } from "node:fs";
import { addAbortSignal, type Readable } from "node:stream";
import { tryDecodeFile } from "@varve/model";
import { UsageError } from "../definition/command.ts";
import { rejectDirectory } from "../failures/failure.ts";

const secretFileBytesMax = 1_048_576;

/**
 * Reads a password or token, without its byte order mark and one trailing line ending.
 * @param source names the input in messages.
 * @throws {UsageError} if it is empty, too large or not text.
 */
export async function readSecret(source: string, stream: Readable, signal: AbortSignal): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of addAbortSignal(signal, stream) as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > secretFileBytesMax) throw new UsageError([`${source} is larger than 1 MiB; is it the right file?`]);
    chunks.push(chunk);
  }
  const text = tryDecodeFile(Buffer.concat(chunks))?.replace(/(?:\r\n|\n|\r)$/, "");
  if (text === undefined || text.includes("\0")) throw new UsageError([`${source} is not UTF-8 text`]);
  if (text === "") throw new UsageError([`${source} is empty`]);
  return text;
}

export async function readSecretFile(path: string, signal: AbortSignal): Promise<string> {
  await rejectDirectory(path);
  return readSecret(path, createReadStream(path), signal);
}

/**
 * Reads a certificate or private key in PEM form.
 * @throws {UsageError} if the file holds no PEM block of that kind, or an encrypted key.
 */
export async function readPemFile(
  path: string,
  kind: "certificate" | "private key",
  signal: AbortSignal,
): Promise<string> {
  const text = await readSecretFile(path, signal).catch((error: unknown) => {
    if (error instanceof UsageError) return "";
    throw error;
  });
  if (!text.includes(`${kind.toUpperCase()}-----`)) throw new UsageError([`${path} holds no ${kind} in PEM format`]);
  if (kind === "private key" && /ENCRYPTED(?: PRIVATE|\r?\n)/.test(text))
    throw new UsageError([`${path} is encrypted; decrypt it with \`openssl pkey\``]);
  return `${text}\n`;
}
