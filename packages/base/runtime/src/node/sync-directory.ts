// Fsyncs a directory, so that the creations, renames and removals in it survive a power loss.

import { closeSync, fsyncSync, openSync } from "node:fs";
import { open } from "node:fs/promises";
import { syncError } from "./disk-error.ts";

/**
 * Node's codes for a directory that Windows cannot flush: on a network share or a virtual drive that lacks
 * the call, or without the right to write to the directory, as for the root of a drive.
 */
const unflushableCodes: readonly string[] = ["EISDIR", "EINVAL", "ENOTSUP", "EPERM", "EACCES"];

/** Windows flushes only a handle with write access, which POSIX forbids for a directory. */
const openFlags = (): string => (process.platform === "win32" ? "r+" : "r");

function isUnflushable(error: unknown): boolean {
  return process.platform === "win32" && unflushableCodes.includes((error as NodeJS.ErrnoException).code ?? "");
}

/**
 * Fsyncs a directory. It does nothing for a directory that Windows cannot flush.
 * @param name how an error refers to the directory.
 * @throws {DiskError} io if the fsync fails; Node's error if the open does.
 */
export async function syncDirectory(path: string, name: string = path): Promise<void> {
  await using handle = await open(path, openFlags()).catch((error: unknown) => {
    if (!isUnflushable(error)) throw error;
    return undefined;
  });
  await handle?.sync().catch((error: unknown) => {
    if (!isUnflushable(error)) throw syncError(error, name);
  });
}

/** The blocking form of `syncDirectory`. @throws Node's errors. */
export function syncDirectorySync(path: string): void {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, openFlags());
    fsyncSync(descriptor);
  } catch (error) {
    if (!isUnflushable(error)) throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
