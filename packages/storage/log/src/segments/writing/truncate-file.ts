// Truncates the active segment's file without changing bytes that were handed out as a mapping.
//
// After sendfile, socket buffers refer to the file's pages until the peer has read them, and nothing
// tells when that is. Truncating in place would zero part of those pages, and appends would overwrite
// them. So the surviving bytes move to a new file instead. This is rare: only consumers get mappings,
// and they read only committed batches.

import { DiskError } from "@varve/runtime";
import { isTransient } from "../../io/disk-errors.ts";
import { createOrEmpty, openOrCreate, unlinkIfExists } from "../../io/files.ts";
import { truncationCopySuffix } from "../../layout/names.ts";
import type { LogState } from "../state/state.ts";

const copyStepBytes = 1_048_576;

/** Shortens the active segment's file to the segment's valid length. Safe to call again after it throws. */
export async function truncateActiveFile(state: LogState): Promise<void> {
  const { active, context } = state;
  if (!state.isFileReplaced && state.mappedEnd > active.end && state.file.size > active.bytes) {
    state.isFileReplaced = await replaceWithCopy(state);
    await context.files.forget(active.path);
  }
  if (state.isFileReplaced) {
    await context.ports.disk.syncDirectory(state.directory);
    const replaced = state.file;
    state.file = await context.writeFiles.open(active.path, openOrCreate);
    state.isFileReplaced = false;
    await replaced.close();
  }
  await state.file.truncate(active.bytes);
  state.mappedEnd = Math.min(state.mappedEnd, active.end);
}

/**
 * Replaces the active segment's file with a copy of its surviving bytes.
 * @returns false if no copy can be made. A full or failing disk must not prevent the truncation.
 */
async function replaceWithCopy(state: LogState): Promise<boolean> {
  const { path } = state.active;
  const { disk, logger } = state.context.ports;
  const temporary = path + truncationCopySuffix;
  let isCopied = false;
  try {
    await copyActive(state, temporary);
    isCopied = true;
    await disk.rename(temporary, path);
    return true;
  } catch (error) {
    // After any other error of the rename, it is unknown which file has the segment's name.
    if (!(error instanceof DiskError) || (isCopied && !isTransient(error))) throw error;
    logger.warn("truncating a segment in place; a fetch in flight may fail its checksum", { file: path, error });
    await unlinkIfExists(disk, temporary).catch((unlinkError: unknown) => {
      // The next startup deletes the leftover copy.
      if (!isTransient(unlinkError)) throw unlinkError;
    });
    return false;
  }
}

/** Writes the active segment's surviving bytes to a synced file, and reads them back. */
async function copyActive({ active, context }: LogState, target: string): Promise<void> {
  const { disk, compression } = context.ports;
  const copy = await createOrEmpty(disk, target);
  try {
    const buffer = new Uint8Array(Math.min(copyStepBytes, active.bytes));
    const steps: { readonly position: number; readonly length: number; readonly crc: number }[] = [];
    for (let position = 0; position < active.bytes; position += buffer.length) {
      const part = buffer.subarray(0, active.bytes - position);
      const read = part.subarray(0, await context.files.read(active.path, part, position));
      steps.push({ position, length: read.length, crc: compression.crc32c(read) });
      await copy.write(read, position);
    }
    await copy.sync();
    for (const { position, length, crc } of steps) {
      const read = buffer.subarray(0, await copy.read(buffer.subarray(0, length), position));
      if (compression.crc32c(read) !== crc)
        throw new DiskError("io", target, `the copy differs from the segment after byte ${position}`);
    }
  } finally {
    await copy.close();
  }
}
