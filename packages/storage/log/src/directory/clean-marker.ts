// The clean-shutdown marker, which lets the next startup skip recovery. It is durably removed
// before the next journal write.

import { type Compression, encodeUtf8 } from "@varve/model";
import type { Disk } from "@varve/runtime";
import { unlinkIfExists } from "../io/files.ts";
import { isUnreadable } from "../io/read-retries.ts";
import { readTextFile, replaceTextFile } from "../io/text-file.ts";

export const cleanMarkerFile = ".varve_cleanshutdown";

export interface CleanMarker {
  readonly generation: number;
  readonly lastLsn: number;
  /** Whether an earlier crash has yet to be reported to the controller. See `LogStore.mayLackUnsynced`. */
  readonly mayLackUnsynced: boolean;
}

/** Writes the clean-shutdown marker. It is durable when this resolves. */
export async function writeCleanMarker(disk: Disk, marker: CleanMarker, compression: Compression): Promise<void> {
  const { generation, lastLsn, mayLackUnsynced } = marker;
  const body = `{"version":1,"generation":${generation},"lastLsn":${lastLsn},"mayLackUnsynced":${mayLackUnsynced}}`;
  await replaceTextFile(disk, cleanMarkerFile, `${body}\n${compression.crc32c(encodeUtf8(body))}\n`);
}

/**
 * Reads the clean-shutdown marker.
 * @returns undefined if it is missing, unreadable or corrupt; recovery then runs as after a crash.
 */
export async function readCleanMarker(disk: Disk, compression: Compression): Promise<CleanMarker | undefined> {
  const text = await readTextFile(disk, cleanMarkerFile).catch((error: unknown) => {
    if (isUnreadable(error)) return undefined;
    throw error;
  });
  if (text === undefined) return undefined;
  const [body, checksum] = text.split("\n");
  const match = /^\{"version":1,"generation":([0-9]+),"lastLsn":([0-9]+),"mayLackUnsynced":(true|false)\}$/.exec(body!);
  if (match === null || String(compression.crc32c(encodeUtf8(body!))) !== checksum) return undefined;
  return { generation: Number(match[1]), lastLsn: Number(match[2]), mayLackUnsynced: match[3] === "true" };
}

/** Removes the clean-shutdown marker. That is durable once the data directory is synced. */
export async function removeCleanMarker(disk: Disk): Promise<void> {
  await unlinkIfExists(disk, cleanMarkerFile);
}
