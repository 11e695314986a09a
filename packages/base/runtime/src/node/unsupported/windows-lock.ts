// Locks a file on Windows by opening it without sharing, which needs no privilege. The open also fails
// while SQLite or LevelDB has the file open, and theirs fail while this lock is held.

import { closeSync, constants, openSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { DiskLock } from "../../disk.ts";
import { isNode } from "../engine.ts";
import { isDisabled } from "./switch.ts";

/** UV_FS_O_EXLOCK, which Node passes on but does not export. Source: libuv's include/uv/win.h. */
const withoutSharing = 0x1000_0000;
/**
 * How often opening the lock file is tried, since a virus scanner that has it open looks like a lock holder for a
 * moment.
 */
const attemptsMax = 10;
const backoffMs = 50;

/**
 * Locks the file at `path` by holding it open without sharing.
 * @returns undefined if this process or another one holds the lock; "unavailable" if the caller must use another lock.
 */
export async function lockByExclusiveOpen(path: string): Promise<DiskLock | "unavailable" | undefined> {
  // Bun and Deno might ignore libuv's flag.
  if (!isNode() || isDisabled("windows-lock")) return "unavailable";
  let descriptor = tryOpen(path);
  for (let attempts = 1; descriptor === undefined; attempts++) {
    if (attempts === attemptsMax) return undefined;
    await delay(backoffMs);
    descriptor = tryOpen(path);
  }
  // The probe: a second open succeeds only if Node ignores the flag.
  let second: number | undefined;
  try {
    second = tryOpen(path);
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
  if (second !== undefined) {
    closeSync(second);
    closeSync(descriptor);
    return "unavailable";
  }
  return {
    async release() {
      if (descriptor !== undefined) closeSync(descriptor);
      descriptor = undefined;
    },
  };
}

function tryOpen(path: string): number | undefined {
  try {
    return openSync(path, constants.O_RDWR | constants.O_CREAT | withoutSharing);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EBUSY") return undefined;
    throw error;
  }
}
