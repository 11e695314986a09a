// Maps LevelDB's errors to those of the store port. LevelDB reports an I/O error only as the system's
// text, which Windows translates. On Windows the cause is therefore read from the file system.

import { existsSync, readdirSync, readFileSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { CorruptionError } from "@varve/model";
import { DiskError } from "../disk.ts";
import { diskError } from "./disk-error.ts";

/** The English texts of ENOSPC, EDQUOT, ERROR_DISK_FULL and ERROR_HANDLE_DISK_FULL. */
const noSpace = /(?:no space left on device|quota exceeded|not enough space on the disk|the disk is full)\.?\s*$/i;
/** On Windows, an I/O error counts as a full disk below this much free space. LevelDB removes a table that did not fit. */
const fullBelowBytes = 8_388_608;

/** The directory of a LevelDB store. */
export interface StoreLocation {
  /** The path below the data directory, which errors name. */
  readonly directory: string;
  /** The absolute path of the store's directory. */
  readonly path: string;
}

/**
 * Translates an error of LevelDB or of node:fs.
 * @param action completes "cannot <action>".
 */
export function storeError(
  error: unknown,
  { directory, path }: StoreLocation,
  action: string,
): DiskError | CorruptionError {
  if (error instanceof DiskError || error instanceof CorruptionError) return error;
  // abstract-level wraps the real error in a generic one.
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const { code, message } = cause as NodeJS.ErrnoException;
  if (code === "LEVEL_LOCKED")
    return new DiskError("locked", directory, "the store is open in this process or another one", { cause });
  if (code === "LEVEL_IO_ERROR" && isDiskFull(message, path))
    return new DiskError("no-space", directory, `cannot ${action}: ${message.trimEnd()}`, { cause });
  if (code === "LEVEL_CORRUPTION" || (code === "LEVEL_IO_ERROR" && isFileMissing(message, path)))
    return new CorruptionError(directory, 0, `cannot ${action}: ${message.trimEnd()}`, { cause });
  return diskError(cause, directory, action);
}

function isDiskFull(message: string, store: string): boolean {
  if (noSpace.test(message)) return true;
  if (process.platform !== "win32" || !existsSync(store)) return false;
  const { bsize, bavail } = statfsSync(store);
  return bsize * bavail < fullBelowBytes;
}

function isFileMissing(message: string, store: string): boolean {
  return process.platform === "win32" ? isManifestMissing(store) : message.includes("No such file");
}

/** Whether the manifest that CURRENT names is gone. LevelDB itself reports a missing table as corruption when it opens. */
function isManifestMissing(store: string): boolean {
  try {
    return !readdirSync(store).includes(readFileSync(join(store, "CURRENT"), "latin1").trimEnd());
  } catch {
    return false;
  }
}
