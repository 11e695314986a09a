// A scratch file over node:fs. It is unlinked as soon as it is open, so the kernel frees it on any process exit.

import { close, openSync, readSync, unlink, unlinkSync, writeSync } from "node:fs";
import { join } from "node:path";
import { DiskError, type ScratchFile } from "../disk.ts";
import { diskError, readError } from "./disk-error.ts";

/** Starts the name that a scratch file has for a moment. A crash in that moment leaves an empty file. */
export const scratchFilePrefix = ".varve-scratch-";

/** @throws {DiskError} */
export function openScratchFile(directory: string, mode: number): ScratchFile {
  const name = scratchFilePrefix + crypto.randomUUID();
  const path = join(directory, name);
  let descriptor: number;
  try {
    descriptor = openSync(path, "wx+", mode);
  } catch (error) {
    throw diskError(error, name, "create a scratch file");
  }
  try {
    unlinkSync(path);
    return scratchFileOf(name, descriptor, () => {});
  } catch {
    // On Windows, a virus scanner may hold the new file.
    return scratchFileOf(name, descriptor, () => unlink(path, () => {}));
  }
}

function scratchFileOf(name: string, descriptor: number, onClosed: () => void): ScratchFile {
  return {
    readSync(into, position) {
      let count: number;
      try {
        count = readSync(descriptor, into, 0, into.length, position);
      } catch (error) {
        throw readError(error, name, position);
      }
      if (count < into.length) throw new DiskError("unreadable", name, `it ends at byte ${position + count}`);
    },
    writeSync(bytes, position) {
      try {
        for (let at = 0; at < bytes.length;) at += writeSync(descriptor, bytes, at, bytes.length - at, position + at);
      } catch (error) {
        throw diskError(error, name, "write to a scratch file");
      }
    },
    // Freeing a large file takes long, and its errors concern only content that is no longer needed.
    close: () => close(descriptor, onClosed),
  };
}
