// Reads a generation's frames in LSN order up to the first invalid one, and checks that nothing
// after it was ever synced. Rules: docs/formats/journal.md, "Recovery".

import { type Compression, CorruptionError, type Generation } from "@varve/model";
import { type Clock, type Disk, type DiskFile, stepBudgetMs, turn } from "@varve/runtime";
import { readUntilError } from "../io/partial-read.ts";
import {
  alignCommit,
  commitAlignmentBytes,
  decodeFrame,
  type Frame,
  type FrameHeader,
  frameHeaderBytes,
  hasValidChecksum,
  readFrameHeader,
} from "./frame.ts";
import { journalDirectory, listRing } from "./ring-files.ts";

const readBytes = 1_048_576;
/** A journal file that starts with this many zeros, two blocks, is taken to be unused. */
const unusedBytes = 2 * commitAlignmentBytes;

export interface ScanPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly compression: Compression;
}

/** The consecutive valid entries (frames) that recovery found in one journal file. */
export interface ScannedRun {
  readonly name: string;
  readonly firstLsn: number;
  /** The byte position in the journal file at which the last valid entry ends. */
  readonly endBytes: number;
}

export interface Scan {
  readonly runs: readonly ScannedRun[];
  /**
   * The sequence number (LSN) of the last journal entry before the first invalid one. If there is none, it is one
   * below the lowest LSN that recovery needs.
   */
  readonly lastLsn: number;
  /** The highest sequence number (LSN) found anywhere in the journal, including after a torn entry. */
  readonly newestLsn: number;
  /** Where the journal's last commit is stored. It may exist only in the page cache. */
  readonly lastCommit: { readonly name: string; readonly position: number; readonly endBytes: number } | undefined;
}

/**
 * Reads the journal's frames in LSN order, up to the first invalid one.
 * @param floorLsn frames below it are obsolete.
 * @param visit called with each frame in order; `batches` is valid only during the call.
 * @throws {CorruptionError} if a later commit follows the first invalid frame, or if the next frame's sector is
 * unreadable, since it may have been synced. Other unreadable sectors are skipped.
 */
export async function scanJournal(
  ports: ScanPorts,
  generation: Generation,
  floorLsn: number,
  visit: (frame: Frame) => void,
): Promise<Scan> {
  const files = await openRing(ports, generation, floorLsn);
  const walk = {
    runs: [] as ScannedRun[],
    lastLsn: floorLsn - 1,
    commit: 0,
    newestLsn: floorLsn - 1,
    latestCommit: 0,
    latestAt: "",
    lastCommit: undefined as Scan["lastCommit"],
  };
  try {
    for (const file of files) {
      let at = 0;
      const { name } = file;
      const firstLsn = walk.lastLsn + 1;
      for (;;) {
        const found = await nextFrame(file, at, walk.lastLsn + 1, walk.commit);
        if (found === undefined) break;
        if (found.header.commit !== walk.commit || found.at === 0)
          walk.lastCommit = { name, position: found.at, endBytes: 0 };
        walk.lastLsn = found.header.lsn;
        walk.commit = found.header.commit;
        at = found.at + found.header.length;
        walk.lastCommit = { ...walk.lastCommit!, endBytes: at };
        visit(found.frame);
      }
      if (at > 0) walk.runs.push({ name, firstLsn, endBytes: at });
      await findLaterFrames(file, at, (header, position) => {
        if (header.lsn < floorLsn) return;
        walk.newestLsn = Math.max(walk.newestLsn, header.lsn);
        if (header.commit <= walk.latestCommit) return;
        walk.latestCommit = header.commit;
        walk.latestAt = `${name} at byte ${position}`;
      });
    }
    if (walk.latestCommit > walk.lastLsn + 1) throwCorruption(walk, files[0]!.name);
  } finally {
    for (const { file } of files) await file.close();
  }
  return {
    runs: walk.runs,
    lastLsn: walk.lastLsn,
    newestLsn: Math.max(walk.newestLsn, walk.lastLsn),
    lastCommit: walk.lastCommit,
  };
}

/**
 * Reads the valid journal entries (frames) that `scanJournal` has found a second time, so that recovery can replay
 * them.
 * @param visit called with each frame in order, and awaited if it returns a promise.
 */
export async function replayRuns(
  ports: ScanPorts,
  generation: Generation,
  scan: Scan,
  visit: (frame: Frame) => void | Promise<void>,
): Promise<void> {
  let lsn = scan.runs[0]?.firstLsn ?? 0;
  for (const { name, endBytes } of scan.runs) {
    const file = new RingReader(
      ports,
      generation,
      name,
      await ports.disk.open(`${journalDirectory}/${name}`, "read"),
      endBytes,
    );
    try {
      for (let at = 0; at < endBytes; lsn++) {
        const found = (await frameAt(file, at, lsn)) ?? (await frameAt(file, alignCommit(at), lsn));
        if (found === undefined)
          throw new CorruptionError(
            `${journalDirectory}/${name}`,
            at,
            `frame ${lsn} became invalid between scan and replay`,
          );
        const visited = visit(found.frame);
        if (visited !== undefined) await visited;
        at = found.at + found.header.length;
      }
    } finally {
      await file.file.close();
    }
  }
}

interface FoundFrame {
  readonly at: number;
  readonly header: FrameHeader;
  readonly frame: Frame;
}

/**
 * Reads the journal entry (frame) with sequence number `lsn`. It either lies at `at`, in the same commit, or
 * starts a new commit at the next 4 KiB boundary.
 */
async function nextFrame(file: RingReader, at: number, lsn: number, commit: number): Promise<FoundFrame | undefined> {
  const same = at === 0 ? undefined : await frameAt(file, at, lsn);
  if (same !== undefined && (same.header.commit === commit || (same.header.commit === lsn && at === alignCommit(at))))
    return same;
  const next = await frameAt(file, alignCommit(at), lsn);
  return next?.header.commit === lsn ? next : undefined;
}

async function frameAt(file: RingReader, at: number, lsn: number): Promise<FoundFrame | undefined> {
  const header = await file.header(at);
  if (header?.lsn !== lsn || !(await file.isValid(at, header))) {
    if (file.isUnreadable)
      throw new CorruptionError(
        `${journalDirectory}/${file.name}`,
        at,
        `the sector that would hold frame ${lsn} is unreadable. ${operatorAdvice}`,
      );
    return undefined;
  }
  const frame = decodeFrame(file.bytes, at - file.start, header);
  return frame === undefined ? undefined : { at, header, frame };
}

/**
 * Calls `found` for each valid journal entry (frame) from the position `from` on. It looks at every 4 KiB
 * boundary, where commits start, and directly after each frame that it finds.
 */
async function findLaterFrames(
  file: RingReader,
  from: number,
  found: (header: FrameHeader, position: number) => void,
): Promise<void> {
  for (let at = from; at + frameHeaderBytes <= file.sizeBytes;) {
    const header = await file.header(at);
    if (header !== undefined && (await file.isValid(at, header))) {
      found(header, at);
      at += header.length;
    } else at = alignCommit(at + 1);
  }
}

/**
 * Opens the journal files that hold entries of the broker process `generation`, oldest first, followed by the
 * files whose first entry is invalid.
 */
async function openRing(ports: ScanPorts, generation: Generation, floorLsn: number): Promise<readonly RingReader[]> {
  const used: { readonly file: RingReader; readonly firstLsn: number }[] = [];
  const unclear: RingReader[] = [];
  const names = await listRing(ports.disk);
  if (names.length === 0) {
    throw new CorruptionError(journalDirectory, 0, `the journal is missing; restore it. ${operatorAdvice}`);
  }
  for (const name of names) {
    const handle = await ports.disk.open(`${journalDirectory}/${name}`, "read");
    const file = new RingReader(ports, generation, name, handle, handle.size);
    const header = await file.header(0);
    const isValid = header !== undefined && (await file.isValid(0, header));
    if (isValid && header.lsn >= floorLsn) used.push({ file, firstLsn: header.lsn });
    else if (!isValid && !(await file.isUnused())) unclear.push(file);
    else await handle.close();
  }
  return [...used.sort((one, other) => one.firstLsn - other.firstLsn).map(({ file }) => file), ...unclear];
}

function throwCorruption(
  walk: {
    readonly runs: readonly ScannedRun[];
    readonly lastLsn: number;
    readonly latestAt: string;
    readonly latestCommit: number;
  },
  firstName: string,
): never {
  const last = walk.runs.at(-1);
  throw new CorruptionError(
    `${journalDirectory}/${last?.name ?? firstName}`,
    last?.endBytes ?? 0,
    `frame ${walk.lastLsn + 1} of the journal is corrupt, and a later commit (${walk.latestCommit}, in ${walk.latestAt}) proves that it was synced; ` +
      `nothing was changed, and records acked since the last recovery point may be corrupt too. ${operatorAdvice}`,
  );
}

/**
 * The advice in the error for a corrupt journal. Discarding data is the operator's decision, so recovery only
 * suggests it.
 */
const operatorAdvice =
  "To start from the segments alone and lose data held only in the journal, replace it with one empty file 0000.journal";

/** Reads one journal file through a sliding window. */
class RingReader {
  readonly name: string;
  readonly file: DiskFile;
  readonly sizeBytes: number;
  readonly #ports: ScanPorts;
  readonly #generation: Generation;
  /** The part of the journal file that is in memory: `bytes[0]` is at file position `start`. */
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  /** Whether the last attempt to load a range of the journal file failed on an unreadable sector. */
  isUnreadable = false;
  #buffer: Uint8Array = new Uint8Array(0);
  #budgetEndsMs: number;

  constructor(ports: ScanPorts, generation: Generation, name: string, file: DiskFile, sizeBytes: number) {
    this.#ports = ports;
    this.#generation = generation;
    this.name = name;
    this.file = file;
    this.sizeBytes = sizeBytes;
    this.#budgetEndsMs = ports.clock.monotonicMs() + stepBudgetMs;
  }

  async header(at: number): Promise<FrameHeader | undefined> {
    if (at + frameHeaderBytes > this.sizeBytes || !(await this.#ensureLoaded(at, frameHeaderBytes))) return undefined;
    return readFrameHeader(this.bytes, at - this.start, this.#generation, this.sizeBytes - at);
  }

  async isValid(at: number, { length }: FrameHeader): Promise<boolean> {
    return (
      (await this.#ensureLoaded(at, length)) &&
      hasValidChecksum(this.bytes, at - this.start, length, this.#ports.compression)
    );
  }

  async isUnused(): Promise<boolean> {
    const length = Math.min(unusedBytes, this.sizeBytes);
    return (await this.#ensureLoaded(0, length)) && this.bytes.subarray(0, length).every((byte) => byte === 0);
  }

  /**
   * Loads a range of the journal file into memory, unless it is there already.
   * @returns whether the whole range is now in memory.
   */
  async #ensureLoaded(at: number, length: number): Promise<boolean> {
    const isCutShort = !this.#holds(at, length) && (await this.#load(at, length));
    const isHeld = this.#holds(at, length);
    this.isUnreadable = isCutShort && !isHeld;
    return isHeld;
  }

  #holds(at: number, length: number): boolean {
    return at >= this.start && at + length <= this.start + this.bytes.length;
  }

  /**
   * Reads the next part of the journal file into memory, from the position `at`.
   * @returns whether the read stopped at an unreadable sector.
   */
  async #load(at: number, length: number): Promise<boolean> {
    const { clock } = this.#ports;
    if (clock.monotonicMs() >= this.#budgetEndsMs) await turn(clock);
    const wanted = Math.min(Math.max(length, readBytes), this.sizeBytes - at);
    if (this.#buffer.length < wanted) this.#buffer = new Uint8Array(wanted);
    const { bytes, readError } = await readUntilError(
      (into, position) => this.file.read(into, position),
      this.#buffer.subarray(0, wanted),
      at,
    );
    this.start = at;
    this.bytes = this.#buffer.subarray(0, bytes);
    this.#budgetEndsMs = clock.monotonicMs() + stepBudgetMs;
    return readError !== undefined;
  }
}
