// Reads batches from the tail cache, a mapping or the disk. Disk reads verify header, CRC, offset and
// leader epoch. A corrupt range is reported and never served; the data after it stays readable.

import { CorruptionError, type Offset, type ReadMemory } from "@varve/model";
import { baseOffsetOf, lastOffsetOf } from "@varve/record";
import { DiskError, release, releaseAll, retain, slabs } from "@varve/runtime";
import { nothingRead, readUntilError, unlessUnreadable } from "../../io/partial-read.ts";
import { offsetFormat } from "../../layout/sparse-index.ts";
import type { ReadResult } from "../../log.ts";
import { auditEpochs, epochProblem } from "../scanning/epoch-audit.ts";
import { type IndexedBatch, indexedAtOrBelow } from "../scanning/index-lookup.ts";
import { rebuildIndex } from "../scanning/rebuild-indexes.ts";
import { findNextValid } from "../scanning/resync.ts";
import { inspectBatch } from "../scanning/scan.ts";
import { readBatchAt } from "../scanning/skip-corrupt.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { readMapped } from "./read-mapped.ts";

/** The largest size of one disk read, whatever was requested. */
export const readBytesMax = 8_388_608;
const readBytesMin = 4096;
/**
 * How many later segments are tried when the rest of a segment is unreadable, to tell a bad sector from a failing
 * disk.
 */
const segmentsProbedMax = 16;

/** Reads whole batches from the cache or the disk. Implements `PartitionLog.read`. */
export function readLog(
  state: LogState,
  from: Offset,
  bytesMax: number,
  below: Offset,
): ReadResult | Promise<ReadResult> {
  return readFromMemory(state, from, bytesMax, below) ?? readFromDisk(state, from, bytesMax, below);
}

/** Reads whole batches from memory, as `readLog` does. Undefined if the disk must be read. */
export function readFromMemory(
  state: LogState,
  from: Offset,
  bytesMax: number,
  below: Offset,
  memory: ReadMemory = "owned",
): ReadResult | undefined {
  const limit = Math.min(below, state.active.end);
  const cached = checkBounds(state, from, below) ?? state.tail.read(from, bytesMax, limit, memory);
  return cached ?? (memory === "mapped" ? readMapped(state, from, Math.min(bytesMax, readBytesMax), limit) : undefined);
}

/** Reads whole batches from the disk, bypassing the cache of recent batches. Implements `PartitionLog.readStored`. */
export async function readStored(
  state: LogState,
  from: Offset,
  bytesMax: number,
  below: Offset,
  memory: ReadMemory = "owned",
): Promise<ReadResult> {
  return checkBounds(state, from, below) ?? readFromDisk(state, from, bytesMax, below, memory);
}

/** Returns the result for a read that is out of range or has nothing to return. Undefined if the read must go ahead. */
function checkBounds({ logStart, active }: LogState, from: Offset, below: Offset): ReadResult | undefined {
  const logEnd = active.end;
  if (from < logStart || from > logEnd) return { kind: "out-of-range", logStart, logEnd };
  return from >= Math.min(below, logEnd) ? { kind: "batches", chunks: [], byteLength: 0, nextOffset: from } : undefined;
}

/** Whether the records at `from` are not cached. Implements `PartitionLog.isOnDiskOnly`. */
export function isOnDiskOnly({ logStart, active, tail }: LogState, from: Offset): boolean {
  return from >= logStart && from < Math.min(active.end, tail.start ?? active.end);
}

/**
 * Reads whole batches from the segment files, bypassing the cache of recent batches.
 * @param from in [logStart, logEnd).
 */
export async function readFromDisk(
  state: LogState,
  from: Offset,
  bytesMax: number,
  below: Offset,
  memory: ReadMemory = "owned",
): Promise<ReadResult> {
  const known = state.corruption.at(from);
  if (known !== undefined) return { kind: "damaged", error: known.error, from, resumeAt: known.resumeAt };
  const { generation } = state;
  try {
    const result = await new DiskRead(state, from, bytesMax, Math.min(below, state.active.end), memory).run();
    if (state.generation === generation) return result;
    if (result.kind === "batches") releaseAll(result.chunks);
  } catch (error) {
    if (state.generation === generation) throw error;
  }
  // A truncation or deletion raced with the read, so its result or error may be stale.
  return readLog(state, from, bytesMax, below);
}

/** One read from the disk, which scans a single segment from a position at or before the wanted offset. */
class DiskRead {
  readonly #state: LogState;
  readonly #from: Offset;
  readonly #bytesMax: number;
  readonly #limit: number;
  readonly #memory: ReadMemory;
  readonly #generation: number;
  /**
   * The byte position of the next batch in the segment. `#expected` is the base offset that it should have, which
   * is unknown after an index lookup.
   */
  #position = 0;
  #expected: number | undefined;
  #indexEntry: IndexedBatch | undefined;
  /** Whether an index entry did not match its batch during this read. */
  #indexIsSuspect = false;
  #sawCorruption = false;
  #bytesWanted: number;

  constructor(state: LogState, from: Offset, bytesMax: number, limit: number, memory: ReadMemory) {
    this.#state = state;
    this.#from = from;
    this.#bytesMax = bytesMax;
    this.#limit = limit;
    this.#memory = memory;
    this.#generation = state.generation;
    this.#bytesWanted = Math.max(readBytesMin, Math.min(bytesMax, readBytesMax));
  }

  async run(): Promise<ReadResult> {
    const segment = this.#state.segmentOf(this.#from);
    if (segment === undefined) {
      const first = this.#state.segments[0]!;
      return this.#reportCorruption(
        first.path,
        0,
        `the segment before it, with offset ${this.#from}, is missing`,
        this.#from,
        first.base,
      );
    }
    if (this.#memory === "mapped") this.#state.context.files.verified?.track(segment.path);
    await this.#seekToStart(segment);
    for (;;) {
      const result = await this.#step(segment);
      if (result === undefined) continue;
      if (this.#indexIsSuspect && !this.#sawCorruption) {
        await rebuildIndex(this.#state, segment, offsetFormat, "an entry does not match its batch");
      }
      return result;
    }
  }

  async #seekToStart(segment: SegmentView): Promise<void> {
    const hint = this.#from === segment.base ? 0 : this.#state.hints.at(this.#from);
    if (hint !== undefined) {
      // A read that ends inside a batch wastes that part, since the next read starts with the whole batch.
      if (this.#memory === "pooled") {
        const { verified } = this.#state.context.files;
        this.#bytesWanted = verified?.wholeBatchBytes(segment.path, hint, this.#bytesWanted) ?? this.#bytesWanted;
      }
      return this.#seek(hint, this.#from);
    }
    const found = indexedAtOrBelow(this.#state, segment, this.#from);
    this.#startAt(segment, found instanceof Promise ? await found : found);
    // The index entry may precede the first wanted batch by up to one interval.
    this.#bytesWanted += this.#state.config["index.interval.bytes"] + readBytesMin;
  }

  #startAt(segment: SegmentView, indexed: IndexedBatch | undefined): void {
    this.#seek(indexed?.bytes ?? 0, indexed === undefined ? segment.base : undefined);
    this.#indexEntry = indexed;
  }

  #seek(position: number, expected: number | undefined): void {
    this.#position = position;
    this.#expected = expected;
    this.#indexEntry = undefined;
  }

  /**
   * Reads the next buffer of the segment, and verifies its batches.
   * @returns the read's result, or undefined if another buffer must be read.
   */
  async #step(segment: SegmentView): Promise<ReadResult | undefined> {
    const { disk } = this.#state.context.ports;
    const length = Math.max(0, Math.min(this.#bytesWanted, segment.bytes - this.#position));
    const buffer =
      this.#memory === "owned" ? (disk.readBuffer?.(length) ?? new Uint8Array(length)) : slabs.take(length);
    try {
      return await this.#readInto(buffer, segment);
    } finally {
      release(buffer);
    }
  }

  async #readInto(buffer: Uint8Array, segment: SegmentView): Promise<ReadResult | undefined> {
    const { compression } = this.#state.context.ports;
    const left = segment.bytes - this.#position;
    const { files } = this.#state.context;
    const { bytes: bytesRead, readError } =
      left > 0
        ? await readUntilError((into, position) => files.read(segment.path, into, position), buffer, this.#position)
        : nothingRead;
    let at = 0;
    let first = -1;
    let nextOffset: number = this.#from;
    while (at < bytesRead) {
      const checked = inspectBatch(buffer, at, bytesRead, left - at, this.#expected, compression);
      if (checked.kind !== "valid") {
        if (first >= 0) break;
        this.#position += at;
        if (checked.kind === "bad") return this.#handleBadBatch(segment, checked.problem);
        if (readError !== undefined) return this.#handleBadBatch(segment, readError.message, readError);
        if (bytesRead < buffer.length)
          return this.#handleBadBatch(segment, `the file ends ${left - bytesRead} bytes earlier than expected`);
        this.#bytesWanted = Math.max(this.#bytesWanted, checked.kind === "more" ? checked.bytesWanted : 0);
        return undefined;
      }
      let problem = epochProblem(this.#state, buffer, at) ?? this.#indexProblem(buffer, at);
      // The epoch checkpoint may be at fault rather than the batch.
      if (problem !== undefined && (await auditEpochs(this.#state)))
        problem = epochProblem(this.#state, buffer, at) ?? this.#indexProblem(buffer, at);
      if (problem !== undefined) {
        if (first >= 0) break;
        this.#position += at;
        return this.#handleBadBatch(segment, problem);
      }
      const lastOffset = lastOffsetOf(buffer, at);
      this.#indexEntry = undefined;
      this.#expected = lastOffset + 1;
      if (lastOffset >= this.#from) {
        const tooMuch = first >= 0 && at + checked.sizeBytes - first > this.#bytesMax;
        if (lastOffset >= this.#limit || tooMuch) break;
        if (first < 0) first = at;
        nextOffset = lastOffset + 1;
      }
      at += checked.sizeBytes;
      if (first >= 0 && lastOffset + 1 >= this.#limit) break;
    }
    if (first >= 0) return this.#batchesResult(segment, buffer, first, at, nextOffset as Offset);
    if (at < bytesRead) return this.#batchesResult(segment, buffer, 0, 0, this.#from);
    this.#position += at;
    if (this.#position < segment.bytes && bytesRead === buffer.length) return undefined;
    if (readError !== undefined) return this.#handleBadBatch(segment, readError.message, readError);
    return this.#handleBadBatch(segment, `the segment ends here, before offset ${this.#from}`);
  }

  #batchesResult(segment: SegmentView, buffer: Uint8Array, first: number, end: number, nextOffset: Offset): ReadResult {
    const byteLength = end - first;
    if (byteLength === 0) return { kind: "batches", chunks: [], byteLength, nextOffset };
    const whole = buffer.subarray(first, end);
    if (!this.#isStale) {
      if (this.#memory === "mapped")
        this.#state.context.files.noteVerified(segment.path, this.#position + first, whole);
      this.#state.hints.note(this.#from, nextOffset, this.#position + end);
      this.#state.corruption.unreadableEnd.forget(baseOffsetOf(buffer, first), nextOffset);
    }
    // A small result must not keep a large buffer alive.
    const chunk = byteLength * 2 < buffer.length ? whole.slice() : whole;
    retain(chunk);
    return { kind: "batches", chunks: [chunk], byteLength, nextOffset };
  }

  /** Whether a truncation or deletion raced with this read. Its findings must then not be recorded. */
  get #isStale(): boolean {
    return this.#state.generation !== this.#generation;
  }

  #indexProblem(bytes: Uint8Array, at: number): string | undefined {
    if (this.#indexEntry === undefined || lastOffsetOf(bytes, at) === this.#indexEntry.lastOffset) return undefined;
    return `the batch ends at offset ${lastOffsetOf(bytes, at)}, the index says ${this.#indexEntry.lastOffset}`;
  }

  /**
   * Handles a corrupt or unreadable batch at the current position.
   * @returns undefined if the scan continues at another position.
   * @throws {DiskError} `readError`, if nothing after it is readable.
   */
  async #handleBadBatch(segment: SegmentView, problem: string, readError?: DiskError): Promise<ReadResult | undefined> {
    const entry = this.#indexEntry;
    if (entry !== undefined) {
      // The index entry may be at fault, so retry from an earlier one.
      const isFirstMismatch = !this.#indexIsSuspect;
      this.#indexIsSuspect = true;
      const before = isFirstMismatch
        ? entry.lastOffset - 1
        : segment.base + Math.floor((entry.lastOffset - segment.base) / 2);
      this.#startAt(segment, await indexedAtOrBelow(this.#state, segment, before));
      return undefined;
    }
    this.#sawCorruption = true;
    const expected = (this.#expected ?? segment.base) as Offset;
    const next = await findNextValid(this.#state, segment, this.#position, expected);
    if (readError !== undefined && next === undefined && !(await this.#isReadableAfter(segment, expected))) {
      this.#noteUnreadable(readError);
      throw readError;
    }
    const tailStart = this.#state.tail.start ?? segment.end;
    const resumeAt = Math.min(
      next?.baseOffset ?? segment.end,
      tailStart > expected ? tailStart : segment.end,
    ) as Offset;
    const result = this.#reportCorruption(segment.path, this.#position, problem, expected, resumeAt);
    if (next === undefined || resumeAt > this.#from) return result;
    this.#seek(next.bytes, next.baseOffset);
    return undefined;
  }

  /**
   * Whether any later data is readable. If none is, the disk may be failing temporarily, and the
   * range must not be recorded as corrupt, which is permanent.
   */
  async #isReadableAfter(segment: SegmentView, expected: Offset): Promise<boolean> {
    if ((this.#state.tail.start ?? 0) > expected) return true;
    const later = this.#state.segments.filter(({ base }) => base >= segment.end);
    // Bad sectors cluster, so probe more than one segment.
    for (const next of later.slice(0, segmentsProbedMax)) {
      const batch = await unlessUnreadable(readBatchAt(this.#state, next, 0));
      if (!(batch instanceof DiskError)) return batch !== undefined;
    }
    return false;
  }

  #noteUnreadable(error: DiskError): void {
    const { corruption, context, directory } = this.#state;
    if (this.#isStale || !corruption.unreadableEnd.failed(this.#from, context.ports.clock.monotonicMs())) return;
    context.ports.logger.warn("the end of a log cannot be read", { folder: directory, from: this.#from, error });
    context.onCorruption(directory);
  }

  #reportCorruption(file: string, position: number, problem: string, from: Offset, resumeAt: Offset): ReadResult {
    const error = new CorruptionError(file, position, `${problem}; offsets ${from} to ${resumeAt - 1} are offline`);
    this.#state.context.files.verified?.forget(file);
    const isNew = !this.#isStale && this.#state.corruption.add({ from, resumeAt, error });
    if (isNew) {
      this.#state.context.ports.logger.error("a log is corrupt", { file, position, from, resumeAt, error });
      this.#state.context.onCorruption(this.#state.directory);
    }
    return { kind: "damaged", error, from: Math.max(from, this.#from) as Offset, resumeAt };
  }
}
