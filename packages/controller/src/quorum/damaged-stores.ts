// Quarantines corrupt stores in `damaged-<n>` directories until this node has caught up: if other
// nodes lose data too, any copy may be needed. The directories also record the loss across
// restarts.

import { CorruptionError } from "@varve/model";
import { type Disk, DiskError } from "@varve/runtime";
import type { StorePlace } from "./recovery.ts";

/** After this many corruptions without a full recovery, the controller does not start. */
const damagedStoresMax = 10;

/** @returns the quarantine directories, unordered. */
export async function damagedStores(disk: Disk, folder: string): Promise<readonly string[]> {
  const names = await disk.list(folder);
  return names.filter((name) => /^damaged-[0-9]+$/.test(name)).map((name) => `${folder}/${name}`);
}

/**
 * Durably creates a quarantine directory.
 * @returns its path.
 * @throws {CorruptionError} if there are too many.
 */
export async function placeForDamaged(disk: Disk, { folder, advice }: StorePlace): Promise<string> {
  const taken = await damagedStores(disk, folder);
  for (let number = 1; number <= damagedStoresMax; number += 1) {
    const path = `${folder}/damaged-${number}`;
    if (!taken.includes(path)) {
      await disk.makeFolder(path);
      await disk.syncFolder(folder);
      return path;
    }
    // Reuse a directory left empty by a crash before the move.
    if ((await disk.list(path)).length === 0) return path;
  }
  const what = `${damagedStoresMax} stores were damaged one after the other, and all of them are still here: replace the disk`;
  throw new CorruptionError(folder, 0, `${what}. ${advice}`);
}

/** The store must be closed. */
export async function moveStore(disk: Disk, folder: string, target: string): Promise<void> {
  await disk.rename(`${folder}/store`, `${target}/store`);
  await Promise.all([disk.syncFolder(target), disk.syncFolder(folder)]);
}

/** Deletes all quarantined stores. Call only after catching up. */
export async function removeDamaged(disk: Disk, folder: string): Promise<void> {
  for (const path of await damagedStores(disk, folder)) {
    await removeStore(disk, `${path}/store`);
    await disk.removeFolder(path);
  }
  await disk.syncFolder(folder);
}

async function removeStore(disk: Disk, path: string): Promise<void> {
  try {
    for (const name of await disk.list(path)) await disk.unlink(`${path}/${name}`);
    await disk.removeFolder(path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
  }
}
