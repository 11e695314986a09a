// Fsyncs a directory, on the platforms that allow it.

import { open } from "node:fs/promises";
import { syncError } from "./disk-error.ts";

/** Windows rejects an fsync of a directory with EPERM. */
export function canSyncDirectories(): boolean {
  return process.platform !== "win32";
}

/**
 * @param name how an error refers to the directory.
 * @throws {DiskError} io if the fsync fails; Node's error if the open does.
 */
export async function syncDirectory(path: string, name: string = path): Promise<void> {
  if (!canSyncDirectories()) return;
  await using handle = await open(path, "r");
  await handle.sync().catch((error: unknown) => {
    throw syncError(error, name);
  });
}
