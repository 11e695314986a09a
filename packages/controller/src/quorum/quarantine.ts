// Quarantines corrupt stores in `damaged-<n>` directories until this node has caught up: if other
// nodes lose data too, any copy may be needed. The directories also record the loss across
// restarts.

import { CorruptionError } from "@varve/model";
import { type Disk, DiskError } from "@varve/runtime";
import type { QuorumStoreOptions } from "./recovery.ts";

/** After this many corruptions without a full recovery, the controller does not start. */
const quarantinedStoresMax = 10;

/** Lists the directories in which corrupt Raft stores have been set aside, unordered. */
export async function quarantinedStores(disk: Disk, directory: string): Promise<readonly string[]> {
  const names = await disk.list(directory);
  return names.filter((name) => /^damaged-[0-9]+$/.test(name)).map((name) => `${directory}/${name}`);
}

/**
 * Durably creates the directory in which a corrupt Raft store is to be set aside.
 * @returns its path.
 * @throws {CorruptionError} if there are too many.
 */
export async function createQuarantine(disk: Disk, { directory, advice }: QuorumStoreOptions): Promise<string> {
  const taken = await quarantinedStores(disk, directory);
  for (let number = 1; number <= quarantinedStoresMax; number += 1) {
    const path = `${directory}/damaged-${number}`;
    if (!taken.includes(path)) {
      await disk.makeDirectory(path);
      await disk.syncDirectory(directory);
      return path;
    }
    // Reuse a directory left empty by a crash before the move.
    if ((await disk.list(path)).length === 0) return path;
  }
  const what = `${quarantinedStoresMax} stores in a row were corrupt and are quarantined here: replace the disk`;
  throw new CorruptionError(directory, 0, `${what}. ${advice}`);
}

/** Moves a corrupt Raft store, which must be closed, to its quarantine directory. */
export async function moveStore(disk: Disk, directory: string, target: string): Promise<void> {
  await disk.rename(`${directory}/store`, `${target}/store`);
  await Promise.all([disk.syncDirectory(target), disk.syncDirectory(directory)]);
}

/** Deletes all quarantined Raft stores. Call only after this node has caught up. */
export async function removeQuarantined(disk: Disk, directory: string): Promise<void> {
  for (const path of await quarantinedStores(disk, directory)) {
    await removeStore(disk, `${path}/store`);
    await disk.removeDirectory(path);
  }
  await disk.syncDirectory(directory);
}

async function removeStore(disk: Disk, path: string): Promise<void> {
  try {
    for (const name of await disk.list(path)) await disk.unlink(`${path}/${name}`);
    await disk.removeDirectory(path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
  }
}
