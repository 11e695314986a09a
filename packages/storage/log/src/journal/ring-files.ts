// Lists, creates and zero-fills the journal's files. ring.ts decides how commits use them.

import { type Clock, type Disk, DiskError, type DiskFile, type Logger, sleep, syncWriteBytesMax } from "@varve/runtime";
import type { JournalPartition } from "./journal-partition.ts";

export const journalDirectory = "journal";

export interface RingFile {
  readonly name: string;
  readonly file: DiskFile;
  sizeBytes: number;
  /** The bytes used in this journal file, which is the position of the next commit. */
  usedBytes: number;
  firstLsn: number;
  /** For each partition that keeps this journal file in use, the sequence number (LSN) of its newest entry here. */
  readonly newest: Map<JournalPartition, number>;
  /**
   * How many periodic erasures of the journal had begun when this file was first written after it was last zeroed.
   * Undefined if it is all zeros.
   */
  writtenInSweep: number | undefined;
  /**
   * Whether the journal file is waiting to be overwritten with zeros. It then takes no more commits, and must be
   * freed even if the journal has space.
   */
  isRetired: boolean;
}

export interface RingPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The names of the journal's files, sorted. Creates their directory if it is missing. */
export async function listRing(disk: Disk): Promise<readonly string[]> {
  try {
    return (await disk.list(journalDirectory)).filter((name) => /^[0-9]{4}\.journal$/.test(name));
  } catch (error) {
    if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
    await disk.makeDirectory(journalDirectory);
    await disk.syncDirectory("");
    return [];
  }
}

export function ringName(number: number): string {
  return `${String(number).padStart(4, "0")}.journal`;
}

export function ringFile(name: string, file: DiskFile, sizeBytes: number): RingFile {
  return {
    name,
    file,
    sizeBytes,
    usedBytes: 0,
    firstLsn: 0,
    newest: new Map(),
    writtenInSweep: undefined,
    isRetired: false,
  };
}

/** Returns a buffer of zeros, to be written repeatedly to fill a journal file of `sizeBytes`. */
export function zeros(sizeBytes: number): Uint8Array {
  return new Uint8Array(Math.min(sizeBytes, syncWriteBytesMax));
}

/** Creates a zero-filled file, or completes a partial one. Durable when it resolves. */
export async function createFile(
  { disk, clock }: RingPorts,
  name: string,
  sizeBytes: number,
  blank: Uint8Array,
  pace: "unthrottled" | "throttled",
): Promise<RingFile> {
  const path = `${journalDirectory}/${name}`;
  const file = await disk.open(path, (await disk.list(journalDirectory)).includes(name) ? "write" : "create");
  try {
    await zeroFill(clock, file, sizeBytes, blank, pace);
    await disk.syncDirectory(journalDirectory);
  } catch (error) {
    await file.close();
    throw error;
  }
  return ringFile(name, file, sizeBytes);
}

/** Appends zeros up to `sizeBytes` and syncs them. */
export async function zeroFill(
  clock: Clock,
  file: DiskFile,
  sizeBytes: number,
  blank: Uint8Array,
  pace: "unthrottled" | "throttled",
): Promise<void> {
  for (let at = file.size; at < sizeBytes; at += blank.length) {
    const startedMs = clock.monotonicMs();
    await file.write(blank.subarray(0, Math.min(blank.length, sizeBytes - at)), at);
    if (pace === "unthrottled") continue;
    // Leave the disk to commits at least half of the time.
    await file.sync();
    await sleep(clock, clock.monotonicMs() - startedMs);
  }
  await file.sync();
}
