// File operations: bounded whole-file reads, atomic replacement, and calls that tolerate a missing
// file.

import { type Disk, DiskError, type DiskFile, ignoreMissingFile } from "@varve/runtime";
import { unlessUnreadable } from "./partial-read.ts";

/** The suffix of a replacement file that is still being written. Such files are deleted after a crash. */
export const temporarySuffix = ".tmp";
/**
 * A temporary file is synced each time it has grown by this much, so that one large writeback does not delay the
 * journal's group commits.
 */
export const unsyncedTemporaryBytesMax = 16_777_216;

/**
 * Syncs a temporary file. An fsync that fails for lack of space is transient here, since the caller discards the
 * file.
 */
export async function syncTemporary(file: DiskFile): Promise<void> {
  try {
    await file.sync();
  } catch (error) {
    if (error instanceof DiskError && error.wantsRoom)
      throw new DiskError("no-space", file.path, error.message, { cause: error });
    throw error;
  }
}

/**
 * Reads a whole file.
 * @returns undefined if the file is missing or exceeds `bytesMax`.
 */
export async function readSmallFile(disk: Disk, path: string, bytesMax: number): Promise<Uint8Array | undefined> {
  const file = await unlessMissing(disk.open(path, "read"));
  if (file === undefined) return undefined;
  try {
    if (file.size > bytesMax) return undefined;
    const bytes = new Uint8Array(file.size);
    return bytes.subarray(0, await file.read(bytes, 0));
  } finally {
    await file.close();
  }
}

/**
 * Reads a whole file that can be rebuilt, such as an index. Returns undefined if it is missing, unreadable or
 * larger than `bytesMax`.
 */
export async function readSideFile(disk: Disk, path: string, bytesMax: number): Promise<Uint8Array | undefined> {
  const bytes = await unlessUnreadable(readSmallFile(disk, path, bytesMax));
  return bytes instanceof DiskError ? undefined : bytes;
}

/**
 * Creates or replaces a file by rename; the caller syncs the directory. With `sync`, power loss
 * leaves the old or the new content. Without it, the reader must be able to detect garbage.
 */
export async function replaceFile(disk: Disk, path: string, bytes: Uint8Array, sync: boolean): Promise<void> {
  const temporary = path + temporarySuffix;
  const file = await disk.open(temporary, "create").catch(async (error: unknown) => {
    if (!(error instanceof DiskError) || error.kind !== "exists") throw error;
    await disk.unlink(temporary);
    return disk.open(temporary, "create");
  });
  try {
    if (bytes.length > 0) await file.write(bytes, 0);
    if (sync) await file.sync();
  } catch (error) {
    // Even a failed fsync is transient here, because a retry rewrites the whole temporary file.
    if (error instanceof DiskError && error.wantsRoom)
      throw new DiskError("no-space", path, error.message, { cause: error });
    throw error;
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
}

/**
 * Overwrites the start of a file and fsyncs it. A power loss may leave a mix of both contents.
 * @returns false if the file is missing.
 */
export async function overwriteFile(disk: Disk, path: string, bytes: Uint8Array): Promise<boolean> {
  const file = await unlessMissing(disk.open(path, "write"));
  if (file === undefined) return false;
  try {
    await file.write(bytes, 0);
    await file.sync();
    return true;
  } finally {
    await file.close();
  }
}

/**
 * Deletes a file unless it is missing.
 * @returns whether the file existed.
 */
export async function unlinkIfExists(disk: Disk, path: string): Promise<boolean> {
  return (await unlessMissing(disk.unlink(path).then(() => true))) ?? false;
}

export async function syncIfExists(disk: Disk, path: string): Promise<void> {
  const file = await unlessMissing(disk.open(path, "write"));
  if (file === undefined) return;
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

function unlessMissing<Value>(call: Promise<Value>): Promise<Value | undefined> {
  return call.catch(ignoreMissingFile);
}

/** Opens a file for writing, creating or emptying it. */
export async function createOrEmpty(disk: Disk, path: string): Promise<DiskFile> {
  const file = await openOrCreate(disk, path);
  try {
    if (file.size > 0) await file.truncate(0);
  } catch (error) {
    await file.close();
    throw error;
  }
  return file;
}

/** Opens a file for writing, keeping any content. */
export async function openOrCreate(disk: Disk, path: string): Promise<DiskFile> {
  return (await unlessMissing(disk.open(path, "write"))) ?? disk.open(path, "create");
}
