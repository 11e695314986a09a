// Fsyncs a directory, so that the creations, renames and removals in it survive a power loss.

import { closeSync, fsync, fsyncSync, openSync, open as openWithCallback, unlinkSync } from "node:fs";
import { open, unlink } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { syncError } from "./disk-error.ts";
import { retryWhileHeld } from "./held-files.ts";

const openDescriptor = promisify(openWithCallback);
const syncDescriptor = promisify(fsync);

/**
 * Node's codes for a directory that Windows cannot flush: on a network share or a virtual drive that lacks
 * the call, or without the right to write to the directory, as for the root of a drive.
 */
const unflushableCodes: readonly string[] = ["EISDIR", "EINVAL", "ENOTSUP", "EPERM", "EACCES"];

/**
 * The flags with which to open a directory for fsync. Windows flushes only a handle with write access, which POSIX
 * forbids for a directory.
 */
const openFlags = (): string => (process.platform === "win32" ? "r+" : "r");

function isUnflushable(error: unknown): boolean {
  return process.platform === "win32" && unflushableCodes.includes((error as NodeJS.ErrnoException).code ?? "");
}

/** The prefix of the name of the empty file that `syncDirectory` may create. A crash can leave one behind. */
export const flushFilePrefix = ".varve-flush-";

/**
 * Fsyncs a directory. If Windows cannot flush it, this fsyncs a new file instead, since a volume with an
 * ordered metadata journal must commit all earlier changes with that file's creation.
 * @param name how an error refers to the directory.
 * @param scratch a directory on the same volume for that file.
 * @throws {DiskError} io if the fsync fails; Node's error if the open does.
 */
export async function syncDirectory(path: string, name: string = path, scratch: string = path): Promise<void> {
  if (process.platform !== "win32") return syncPosixDirectory(path, name);
  if (await tryFlush(path, openFlags(), name)) return;
  const file = join(scratch, flushFilePrefix + crypto.randomUUID());
  try {
    await tryFlush(file, "wx", name);
  } finally {
    await retryWhileHeld(() => unlink(file)).catch(() => {});
  }
}

/**
 * Fsyncs a directory on POSIX. It is closed without a trip through the thread pool, since only on Windows can that
 * block.
 */
async function syncPosixDirectory(path: string, name: string): Promise<void> {
  const descriptor = await openDescriptor(path, "r");
  try {
    await syncDescriptor(descriptor);
  } catch (error) {
    throw syncError(error, name);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Opens and fsyncs a file or directory.
 * @returns false if Windows cannot flush `path`.
 */
async function tryFlush(path: string, flags: string, name: string): Promise<boolean> {
  try {
    await using handle = await open(path, flags);
    await handle.sync().catch((error: unknown) => {
      throw isUnflushable(error) ? error : syncError(error, name);
    });
    return true;
  } catch (error) {
    if (isUnflushable(error)) return false;
    throw error;
  }
}

/** The blocking form of `syncDirectory`. @throws Node's errors. */
export function syncDirectorySync(path: string, scratch: string = path): void {
  if (tryFlushSync(path, openFlags())) return;
  const file = join(scratch, flushFilePrefix + crypto.randomUUID());
  tryFlushSync(file, "wx");
  try {
    unlinkSync(file);
  } catch {
    // Another program holds the empty file, which does no harm.
  }
}

function tryFlushSync(path: string, flags: string): boolean {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, flags);
    fsyncSync(descriptor);
    return true;
  } catch (error) {
    if (isUnflushable(error)) return false;
    throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
