// Reads a whole input file of bounded size.

import { Buffer } from "node:buffer";
import { createReadStream } from "node:fs";
import process from "node:process";
import { addAbortSignal } from "node:stream";
import { rejectDirectory } from "../failures/failure.ts";

export function inputName(path: string): string {
  return path === "-" ? "standard input" : path;
}

/**
 * Reads a whole input file.
 * @param path `-` reads standard input.
 * @returns undefined if it has more than `bytesMax`.
 */
export async function readInput(path: string, bytesMax: number, signal: AbortSignal): Promise<Uint8Array | undefined> {
  if (path !== "-") await rejectDirectory(path);
  const chunks: Buffer[] = [];
  let byteLength = 0;
  for await (const chunk of addAbortSignal(signal, path === "-" ? process.stdin : createReadStream(path))) {
    byteLength += chunk.length;
    if (byteLength > bytesMax) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
