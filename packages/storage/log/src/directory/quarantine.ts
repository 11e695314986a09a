// Keeps discarded files for inspection. `quarantine/<n>/` holds data that other brokers also have,
// and is pruned. `quarantine/kept-<n>/` may hold the only copy, and is never deleted automatically.

import { type Disk, DiskError } from "@varve/runtime";

export const quarantineDirectory = "quarantine";
/** How many `quarantine/<n>/` directories are kept. */
const quarantinedMax = 3;
/**
 * Files are deleted instead unless this multiple of their size is free, to leave space for the new
 * replica.
 */
const freeSpaceFactor = 2;
const keptPrefix = "kept-";

/**
 * Quarantines entries that other brokers also have, skipping missing ones. Durable when it
 * resolves.
 */
export async function quarantineReplicated(disk: Disk, names: readonly string[]): Promise<void> {
  const present = await filterExisting(disk, names);
  if (present.length === 0) return;
  const { freeBytes } = await disk.space();
  let bytes = 0;
  for (const name of present) await eachFile(disk, name, async (path) => (bytes += await bytesOf(disk, path)));
  if (freeBytes < freeSpaceFactor * bytes) {
    for (const name of present) await removeAll(disk, name);
    return disk.syncDirectory("");
  }
  const number = await move(disk, present, "");
  for (const old of await numbersOf(disk, ""))
    if (old <= number - quarantinedMax) await removeAll(disk, `${quarantineDirectory}/${old}`);
}

/** Like `quarantineReplicated`, for data that may exist nowhere else. */
export async function quarantinePermanently(disk: Disk, names: readonly string[]): Promise<void> {
  const present = await filterExisting(disk, names);
  if (present.length > 0) await move(disk, present, keptPrefix);
}

async function filterExisting(disk: Disk, names: readonly string[]): Promise<readonly string[]> {
  const root = new Set(await disk.list(""));
  return names.filter((name) => root.has(name));
}

/** @returns the number of the new quarantine directory. */
async function move(disk: Disk, names: readonly string[], prefix: string): Promise<number> {
  if (!(await disk.list("")).includes(quarantineDirectory)) await disk.makeDirectory(quarantineDirectory);
  const number = Math.max(0, ...(await numbersOf(disk, prefix))) + 1;
  const directory = `${quarantineDirectory}/${prefix}${number}`;
  await disk.makeDirectory(directory);
  for (const name of names) await disk.rename(name, `${directory}/${name}`);
  for (const path of [directory, quarantineDirectory, ""]) await disk.syncDirectory(path);
  return number;
}

async function numbersOf(disk: Disk, prefix: string): Promise<readonly number[]> {
  const names = await disk.list(quarantineDirectory);
  return names.filter((name) => name.startsWith(prefix)).flatMap((name) => Number(name.slice(prefix.length)) || []);
}

async function bytesOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, "read");
  const { size } = file;
  await file.close();
  return size;
}

/**
 * Walks `path` depth-first, calling `visit` for each file and `leave` after each directory's
 * content.
 */
async function eachFile(
  disk: Disk,
  path: string,
  visit: (path: string) => Promise<unknown>,
  leave: (path: string) => Promise<void> = async () => {},
): Promise<void> {
  let names: readonly string[];
  try {
    names = await disk.list(path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
    await visit(path);
    return;
  }
  for (const name of names) await eachFile(disk, `${path}/${name}`, visit, leave);
  await leave(path);
}

function removeAll(disk: Disk, path: string): Promise<void> {
  return eachFile(
    disk,
    path,
    (file) => disk.unlink(file),
    (directory) => disk.removeDirectory(directory),
  );
}
