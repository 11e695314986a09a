// Protects a LevelDB store from a power loss on macOS, where LevelDB's fsync stops at the drive's cache.
//
// When LevelDB opens or compacts a store, it writes new files and deletes the old ones. The drive may
// persist the deletion first, which loses acknowledged writes. So the store is copied before each such
// rewrite, and the copy is dropped only after an fsync by Node, which flushes the drive (F_FULLFSYNC).

import { existsSync } from "node:fs";
import { constants, copyFile, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncDirectory } from "./sync-directory.ts";

/**
 * Matches the files that hold a LevelDB store's content. Its LOCK file must not be opened, since closing that
 * releases the lock.
 */
const contentFile = /^(?:CURRENT|MANIFEST-\d+|\d+\.(?:log|ldb|sst))$/;

/** Returns the directory for a complete, durable copy of a store. */
const copyOf = (store: string): string => `${store}.undo`;
/** Returns the directory for a copy of a store that is being made or removed. */
const partialCopyOf = (store: string): string => `${store}.undo.tmp`;
const removeTree = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/**
 * Runs `rewrite`, and flushes its result to the drive. Until then, a crash leaves a copy of the store for `undoRewrite`.
 * @param store the store's directory, which must get no writes meanwhile.
 */
export async function withUndoCopy(store: string, rewrite: () => Promise<void>): Promise<void> {
  await makeCopy(store).catch(async (error: unknown) => {
    await removeTree(partialCopyOf(store));
    throw error;
  });
  try {
    await rewrite();
  } finally {
    await syncDirectory(store);
    await dropCopy(store);
  }
}

/** Puts back the copy that an interrupted `withUndoCopy` has left, if any. The store must be closed. */
export async function undoRewrite(store: string): Promise<void> {
  if (!existsSync(copyOf(store))) return;
  if (await wasUsedAfterCopy(store)) return renameDurably(copyOf(store), `${copyOf(store)}.kept-${Date.now()}`);
  await removeTree(store);
  await renameDurably(copyOf(store), store);
}

/**
 * Removes LevelDB's diagnostic logs before an open. Each open renames LOG to LOG.old, so that file then
 * proves a second open, which `undoRewrite` must not undo.
 */
export async function forgetOpens(store: string): Promise<void> {
  for (const name of ["LOG.old", "LOG"]) await rm(join(store, name), { force: true });
  await syncDirectory(store);
}

/**
 * Whether an older release, which ignores the undo copy, has used the LevelDB store since that copy was made. A
 * rewrite adds only empty logs.
 */
async function wasUsedAfterCopy(store: string): Promise<boolean> {
  if (existsSync(join(store, "LOG.old"))) return true;
  const copied = await readdir(copyOf(store));
  for (const name of await readdir(store))
    if (name.endsWith(".log") && !copied.includes(name) && (await stat(join(store, name))).size > 0) return true;
  return false;
}

async function makeCopy(store: string): Promise<void> {
  const partial = partialCopyOf(store);
  await removeTree(partial);
  await mkdir(partial, { mode: 0o700 });
  for (const name of await readdir(store)) {
    if (!contentFile.test(name)) continue;
    await copyFile(join(store, name), join(partial, name), constants.COPYFILE_FICLONE);
    await using file = await open(join(partial, name), "r+");
    await file.sync();
  }
  await syncDirectory(partial);
  await renameDurably(partial, copyOf(store));
}

async function dropCopy(store: string): Promise<void> {
  await renameDurably(copyOf(store), partialCopyOf(store));
  await removeTree(partialCopyOf(store));
}

async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncDirectory(dirname(to));
}
