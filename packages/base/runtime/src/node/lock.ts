// The data directory lock: SQLite's RESERVED (fcntl) lock on an empty file, which the kernel
// releases on any process exit. Windows opens that file exclusively instead.
// See docs/decisions/0004-data-directory-lock.md.

import { access, constants, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { DiskError, type DiskLock } from "../disk.ts";
import { lockWithLevelDb } from "./leveldb-lock.ts";
import { lockByExclusiveOpen } from "./unsupported/windows-lock.ts";

/**
 * The name of the data directory's lock file, which `list` hides. No other code may open it: closing any
 * descriptor for it releases the lock.
 */
export const lockFileName = ".lock";

/** SQLite's result code SQLITE_BUSY. Source: sqlite.org/rescode.html. */
const busy = 5;
/**
 * The position of the byte that SQLite's RESERVED lock holds. Source: sqlite.org/fileformat2.html, 1.1 (the
 * lock-byte page).
 */
const reservedByte = 0x4000_0001;

// Prevents garbage collection, which would close the database and release its lock.
const held = new Set<DatabaseSync>();

/**
 * Takes the exclusive lock on a data directory.
 * @throws {DiskError} locked, when this process or another one holds it; io.
 */
export async function lockDirectory(root: string): Promise<DiskLock> {
  const lock = await tryLock(root);
  if (lock !== undefined) return lock;
  const holder = await lockHolder(root);
  const who = holder === undefined || holder === "hidden" ? "" : ` by process ${holder}`;
  throw new DiskError("locked", lockFileName, `the data directory ${root} is in use${who}`);
}

async function tryLock(root: string): Promise<DiskLock | undefined> {
  if (process.platform === "win32") {
    const lock = await lockByExclusiveOpen(join(root, lockFileName)).catch(cannotLock);
    if (lock !== "unavailable") return lock;
  }
  // Node 20 has no node:sqlite, and Node 22 prints a warning when it is loaded.
  const hasSqlite = Number.parseInt(process.versions.node, 10) >= 24;
  return hasSqlite ? lockWithSqlite(root) : lockWithLevelDb(root, lockFileName).catch(cannotLock);
}

function cannotLock(cause: unknown): never {
  throw new DiskError("io", lockFileName, `cannot lock the data directory: ${(cause as Error).message}`, {
    cause,
    isOfDirectory: true,
  });
}

/** Whether an SQLite error says that another connection holds the lock. Deno reports only SQLite's text, without its code. */
function isBusy(error: unknown): boolean {
  const { errcode, message } = error as Error & { errcode?: number };
  return errcode === undefined ? message === "database is locked" : errcode === busy;
}

async function lockWithSqlite(root: string): Promise<DiskLock | undefined> {
  const { DatabaseSync } = await import("node:sqlite");
  const path = join(root, lockFileName);
  let database: DatabaseSync;
  try {
    database = new DatabaseSync(path);
  } catch (error) {
    throw new DiskError("io", lockFileName, `cannot open the data directory's lock: ${(error as Error).message}`, {
      cause: error,
      isOfDirectory: true,
    });
  }
  try {
    // SQLite would open a read-only file and silently take no lock.
    await access(path, constants.W_OK);
    // An in-memory journal leaves no file for the next process to recover under further locks.
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE");
  } catch (error) {
    database.close();
    if (!isBusy(error)) cannotLock(error);
    return undefined;
  }
  held.add(database);
  return {
    async release() {
      if (held.delete(database)) database.close();
    },
  };
}

/**
 * Finds the process that holds a data directory's lock.
 * @returns its PID; undefined if none is visible (other containers are not); or "hidden" if the platform does not
 * list locks.
 */
export async function lockHolder(root: string): Promise<number | "hidden" | undefined> {
  if (process.platform !== "linux") return "hidden";
  let locks: string;
  try {
    locks = await readFile("/proc/locks", "utf8");
  } catch {
    return "hidden";
  }
  const found = await stat(join(root, lockFileName)).catch(() => undefined);
  for (const line of locks.split("\n")) {
    // 3: POSIX  ADVISORY  WRITE 4711 fe:00:1835122 1073741825 1073741825
    const [, , , access, pid, file, from] = line.split(/\s+/);
    if (access === "WRITE" && file?.endsWith(`:${found?.ino}`) && [reservedByte, 0].includes(Number(from)))
      return Number(pid);
  }
  return undefined;
}
