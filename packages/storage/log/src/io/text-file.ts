// Reads and atomically replaces small text files. A crash leaves either the old or the new content.

import { decodeUtf8, encodeUtf8, withoutBom } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { readSmallFile, replaceFile } from "./files.ts";

/** The largest text file that is read. It is enough for a checkpoint of about 300,000 partitions. */
export const textFileBytesMax = 33_554_432;

/** Creates or replaces a text file, durably. Calls for the same path must not overlap. */
export async function replaceTextFile(disk: Disk, path: string, text: string): Promise<void> {
  await replaceFile(disk, path, encodeUtf8(text), true);
  await disk.syncDirectory(path.includes("/") ? path.slice(0, path.lastIndexOf("/")) : "");
}

/**
 * Reads a text file.
 * @returns undefined if the file is missing or exceeds `textFileBytesMax`.
 */
export async function readTextFile(disk: Disk, path: string): Promise<string | undefined> {
  const bytes = await readSmallFile(disk, path, textFileBytesMax);
  return bytes === undefined ? undefined : withoutBom(decodeUtf8(bytes));
}
