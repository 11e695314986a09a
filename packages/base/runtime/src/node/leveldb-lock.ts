// Locks a file where node:sqlite is missing or experimental. LevelDB takes an fcntl write lock on
// its whole LOCK file. With LOCK as a symlink to our file, that also excludes SQLite's lock.

import { mkdtemp, realpath, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DiskLock } from "../disk.ts";
import { loadLevel } from "./level.ts";

/**
 * The locks that this thread holds, by real path. They are tracked since fcntl does not exclude the holder's own
 * process, and a garbage-collected database unlocks.
 */
const held = new Map<string, object | undefined>();

/**
 * Locks a file by way of LevelDB's lock.
 * @returns undefined if this thread or another process holds the lock.
 */
export async function lockWithLevelDb(directory: string, fileName: string): Promise<DiskLock | undefined> {
  const Level = await loadLevel();
  const path = join(await realpath(directory), fileName);
  if (held.has(path)) return undefined;
  held.set(path, undefined);
  let scratch: string | undefined;
  try {
    scratch = await mkdtemp(join(tmpdir(), "varve-lock-"));
    await symlink(path, join(scratch, "LOCK"));
    const database = new Level(scratch);
    await database.open();
    held.set(path, database);
    return {
      async release() {
        await database.close();
        if (held.get(path) === database) held.delete(path);
      },
    };
  } catch (error) {
    held.delete(path);
    const { cause } = error as { cause?: NodeJS.ErrnoException };
    if (cause?.code === "LEVEL_LOCKED") return undefined;
    throw cause ?? error;
  } finally {
    // The open descriptor keeps the lock, so a killed holder leaves nothing behind.
    if (scratch !== undefined) await rm(scratch, { recursive: true }).catch(() => {});
  }
}
