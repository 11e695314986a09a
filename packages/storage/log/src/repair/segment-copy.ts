// Writes the repaired copy of one segment to a temporary file: its intact batches, and those of other
// replicas in place of the corrupt ones. Bytes that no replica can replace are carried over.

import type { Offset } from "@varve/model";
import { baseOffsetOf, batchSize, lastOffsetOf, leaderEpochOf } from "@varve/record";
import { DiskError, type DiskFile } from "@varve/runtime";
import { SegmentWriter } from "../compaction/segment-writer.ts";
import { unlessUnreadable } from "../io/partial-read.ts";
import { epochProblem } from "../segments/scanning/epoch-audit.ts";
import { findNextValid } from "../segments/scanning/resync.ts";
import { type BatchVisitor, batchProblem, scanBatches, scanBytes } from "../segments/scanning/scan.ts";
import { readBatchAt, type ValidBatch } from "../segments/scanning/skip-corrupt.ts";
import type { ActiveSegment } from "../segments/state/segment.ts";
import type { LogState, SegmentView } from "../segments/state/state.ts";
import type { WantedRange } from "./fetch-range.ts";

/**
 * The most bytes that one repaired segment takes from other replicas. Index positions are int32, so a longer run
 * of missing segments is restored as several.
 */
const fetchedBytesMax = 1_073_741_824;

export interface CopyOptions {
  readonly fetch: (range: WantedRange) => Promise<readonly Uint8Array[]>;
  /** Throws if the repair must stop. */
  readonly check: () => void;
  readonly freeBytesMin: number;
}

export class SegmentCopy {
  /** The first offset of each range that is still corrupt in the segment's repaired copy, because no replica had it. */
  readonly holes: Offset[] = [];
  /**
   * The offset ranges of fetched batches whose leader epoch differs from the log's epoch cache, which must be
   * corrected.
   */
  readonly epochFixes: { readonly epoch: number; readonly from: Offset; readonly below: Offset }[] = [];
  fetchedBytes = 0;
  readonly #state: LogState;
  readonly #segment: SegmentView;
  readonly #options: CopyOptions;
  readonly #writer: SegmentWriter;
  /** The next offset to write to the repaired copy. `#position` is its byte position in the original segment. */
  #next: Offset;
  #position = 0;

  /**
   * Prepares the repaired copy of a segment.
   * @param segment has 0 bytes if it is missing.
   * @param file must be empty.
   */
  constructor(state: LogState, segment: SegmentView, file: DiskFile, options: CopyOptions) {
    this.#state = state;
    this.#segment = segment;
    this.#options = options;
    this.#writer = new SegmentWriter(state, segment.base, file, options.freeBytesMin);
    this.#next = segment.base;
  }

  /**
   * Writes the repaired copy, and resolves when it is durable and has been read back.
   * @throws {DiskError} also if bytes that no replica can replace are unreadable: they may recover.
   */
  async write(): Promise<ActiveSegment> {
    await this.#copyIntact();
    while (this.#next < this.#segment.end && (await this.#replaceCorrupt())) await this.#copyIntact();
    return this.#writer.finish();
  }

  async #copyIntact(): Promise<void> {
    const state = this.#state;
    const { path, bytes, end } = this.#segment;
    const verify: BatchVisitor = (batches, at) => {
      const problem = epochProblem(state, batches, at);
      if (problem !== undefined) return { problem };
      return lastOffsetOf(batches, at) < end ? "continue" : "stop-before";
    };
    const from = { bytes: this.#position, offset: this.#next };
    await scanBatches(state.context, path, from, bytes, verify, async (run) => {
      this.#options.check();
      for (let at = 0; at < run.length; at += batchSize(run, at)) {
        const pending = this.#keep(run.subarray(at, at + batchSize(run, at)));
        if (pending !== undefined) await pending;
      }
    });
  }

  /**
   * Writes batches from other replicas in place of the start of the corrupt range at the current position. If no
   * replica has them, it copies the corrupt bytes unchanged.
   * @returns false if the segment's copy ends here.
   */
  async #replaceCorrupt(): Promise<boolean> {
    const segment = this.#segment;
    const valid = await this.#findNextValid();
    const below = (valid?.baseOffset ?? segment.end) as Offset;
    const resumeBytes = valid?.bytes ?? segment.bytes;
    const isExhausted = this.#position >= segment.bytes;
    const batches =
      isExhausted && this.fetchedBytes >= fetchedBytesMax
        ? []
        : await this.#options.fetch({ from: this.#next, below, place: { segment, bytes: this.#position } });
    this.#options.check();
    const start = batches.length === 0 ? below : (baseOffsetOf(batches[0]!, 0) as Offset);
    if (start > this.#next) {
      this.holes.push(this.#next);
      // What follows a missing range goes into a segment of its own.
      if (isExhausted) return false;
      await this.#carryOver(resumeBytes);
      this.#next = start;
    }
    for (const batch of batches) {
      const epoch = leaderEpochOf(batch, 0);
      const from = this.#next;
      await this.#keep(batch);
      if (this.#state.epochs.at(this.#next - 1) !== epoch) this.epochFixes.push({ epoch, from, below: this.#next });
      this.fetchedBytes += batch.length;
    }
    // Otherwise the fetched sizes lead on, perhaps to intact batches that the index does not reach.
    if (this.#next === below) this.#position = resumeBytes;
    else this.#position = Math.min(this.#position, valid === undefined ? resumeBytes : resumeBytes - 1);
    return true;
  }

  /**
   * Finds the next intact batch after the corrupt bytes. A base offset is outside the CRC, so a batch counts only
   * if its successor does not contradict it.
   */
  #findNextValid(): Promise<ValidBatch | undefined> {
    const state = this.#state;
    const segment = this.#segment;
    const batchAt = async (position: number) => {
      const batch = await unlessUnreadable(readBatchAt(state, segment, position));
      if (batch === undefined || batch instanceof DiskError) return undefined;
      return batchProblem(batch, 0, undefined, state.context.ports.compression) === undefined ? batch : undefined;
    };
    return state.swapLock.read(async () => {
      this.#options.check();
      for (let position = this.#position; position < segment.bytes;) {
        const valid = await findNextValid(state, segment, position, this.#next);
        const batch = valid && (await batchAt(valid.bytes));
        if (valid === undefined || batch === undefined) return valid;
        const successor = await batchAt(valid.bytes + batch.length);
        if (successor === undefined || baseOffsetOf(successor, 0) === lastOffsetOf(batch, 0) + 1) return valid;
        position = valid.bytes;
      }
      return undefined;
    });
  }

  async #carryOver(endBytes: number): Promise<void> {
    const { files } = this.#state.context;
    while (this.#position < endBytes) {
      const bytes = new Uint8Array(Math.min(scanBytes, endBytes - this.#position));
      await files.read(this.#segment.path, bytes, this.#position);
      await this.#writer.keepCorrupt(bytes);
      this.#position += bytes.length;
    }
  }

  #keep(batch: Uint8Array): Promise<void> | undefined {
    this.#next = (lastOffsetOf(batch, 0) + 1) as Offset;
    this.#position += batch.length;
    return this.#writer.keep(batch);
  }
}
