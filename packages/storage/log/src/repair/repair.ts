// One attempt to repair a log: each segment with a corrupt range is replaced by a verified copy, in
// one rename. Appends and reads continue throughout. Rules: docs/internals/repair.md.

import type { Offset } from "@varve/model";
import { baseOffsetOf } from "@varve/record";
import { DiskError } from "@varve/runtime";
import type { PassHost } from "../compaction/pass.ts";
import { replaceSegmentFile } from "../compaction/swap.ts";
import { createOrEmpty, unlinkIfExists } from "../io/files.ts";
import { unlessUnreadable } from "../io/partial-read.ts";
import { repairCopySuffix, segmentPath } from "../layout/names.ts";
import type { ReadResult } from "../log.ts";
import type { OffsetRange, RepairSource } from "../log-repair.ts";
import { readStored } from "../segments/reading/read.ts";
import { rebuildsDone } from "../segments/scanning/rebuild-indexes.ts";
import { scanBytes } from "../segments/scanning/scan.ts";
import { dropCachedAborts } from "../segments/snapshots/abort-index.ts";
import type { ActiveSegment, ClosedSegment } from "../segments/state/segment.ts";
import type { LogState, SegmentView } from "../segments/state/state.ts";
import { dropSnapshots } from "../segments/syncing/side-files.ts";
import { fetchRange, type WantedRange } from "./fetch-range.ts";
import { isProducerStateStale, rebuildProducerState } from "./producer-state.ts";
import { SegmentCopy } from "./segment-copy.ts";

/**
 * The locks and operations that a repair needs from the log that it repairs. `pinned` must not nest with the calls
 * that take a lock.
 */
export interface RepairHost extends Pick<PassHost, "freeBytesMin" | "isOnline" | "pinned" | "exclusive" | "roll"> {
  readonly sources: readonly RepairSource[];
  /** Runs `work` while appends, truncation and retention wait. */
  withoutAppends(work: () => Promise<void>): Promise<void>;
  /**
   * Durably moves the log's recovery point into a segment at or above `end`, a segment's base, so that the earlier
   * segments can be replaced.
   */
  moveRecoveryPoint(end: Offset): Promise<void>;
}

/** Ends a repair whose segment was deleted, truncated or compacted meanwhile, or whose log went offline. */
class RepairAborted extends Error {}

/** Makes one attempt to replace a log's corrupt ranges with intact batches. Implements `SegmentedLog.repair`. */
export async function repairLog(state: LogState, host: RepairHost): Promise<void> {
  const errors: unknown[] = [];
  await locateLoss(state, host);
  for (let range = nextCorrupt(state, 0); range !== undefined && host.isOnline();) {
    let reached = range.below;
    try {
      reached = await new SegmentRepair(state, host).run(range);
    } catch (error) {
      // One segment that cannot be repaired must not hold up the others.
      if (error instanceof DiskError && error.kind === "unreadable") errors.push(error);
      else if (!(error instanceof RepairAborted)) throw error;
    }
    range = nextCorrupt(state, reached);
  }
  if (errors.length > 0) throw errors[0];
}

/** The ranges that reads have found corrupt, in offset order. Implements `PartitionLog.corruptOffsets`. */
export function corruptOffsets({ corruption, logStart, active }: LogState): readonly OffsetRange[] {
  const ranges = corruption.ranges.map(({ from, resumeAt }) => ({ from, below: resumeAt }));
  const unreadable = corruption.unreadableEnd.persistentFrom;
  if (unreadable !== undefined) ranges.push({ from: unreadable as Offset, below: active.end });
  return ranges
    .map(({ from, below }) => ({ from: Math.max(from, logStart) as Offset, below }))
    .filter(({ from, below }) => from < below)
    .sort((one, other) => one.from - other.from);
}

function nextCorrupt(state: LogState, offset: number): OffsetRange | undefined {
  const range = corruptOffsets(state).find(({ below }) => below > offset);
  return range && { from: Math.max(range.from, offset) as Offset, below: range.below };
}

/**
 * Finds the offset ranges that a log has lost, by reading from the first offset that was found missing to the log
 * end. Opening the log finds only that first offset.
 */
async function locateLoss(state: LogState, host: RepairHost): Promise<void> {
  while (state.lostFrom !== undefined && host.isOnline()) {
    const { generation } = state;
    const read = await unlessUnreadable(host.pinned(() => readAt(state, state.lostFrom!, scanBytes)));
    if (read instanceof DiskError) return;
    if (state.generation !== generation || read.kind === "out-of-range") continue;
    const next = read.kind === "damaged" ? read.resumeAt : read.nextOffset;
    state.lostFrom = next < state.active.end ? next : undefined;
  }
}

function readAt(state: LogState, offset: Offset, bytesMax: number): Promise<ReadResult> {
  const from = Math.min(Math.max(offset, state.logStart), state.active.end) as Offset;
  return state.swapLock.read(() => readStored(state, from, bytesMax, state.active.end));
}

class SegmentRepair {
  readonly #state: LogState;
  readonly #host: RepairHost;
  /**
   * The existing segment that holds the corrupt range or precedes it, or else the one that follows it. The repair
   * is aborted if this segment is replaced meanwhile.
   */
  #neighbour: SegmentView | undefined;

  constructor(state: LogState, host: RepairHost) {
    this.#state = state;
    this.#host = host;
  }

  /**
   * Repairs the segment that holds a corrupt range.
   * @returns the offset below which nothing more can be repaired now.
   */
  async run(range: OffsetRange): Promise<Offset> {
    const state = this.#state;
    const holder = state.segmentOf(range.from);
    const known = state.corruption.at(range.from);
    const place = holder && known && { segment: holder, bytes: known.error.position };
    // A batch may begin below the log start, or below an offset whose read failed.
    const from = holder === undefined ? 0 : (known?.from ?? holder.base);
    const wanted =
      known === undefined ? { from, below: holder?.end ?? range.below } : { from, below: range.below, place };
    // Nothing is written unless a source has something to offer.
    const [first] = await this.#pinned(() => this.#fetch(wanted as WantedRange));
    if (first === undefined) return range.below;
    if (holder === state.active) await this.#host.roll();
    const original = state.closed.find(({ base }) => base === holder?.base);
    if (holder !== undefined && (original?.bytes !== holder.bytes || original.end !== holder.end))
      throw new RepairAborted();
    this.#neighbour = original ?? state.segments[0]!;
    const base = baseOffsetOf(first, 0) as Offset;
    const isMissing = original === undefined || (base > original.base && (place?.bytes ?? -1) >= original.bytes);
    if (!isMissing) return this.#replace(original, original);
    const end = original?.end ?? this.#neighbour.base;
    if (base >= end) throw new RepairAborted();
    const reached = await this.#replace(
      { base, end, bytes: 0, path: segmentPath(state.directory, base, "log") },
      original,
    );
    if (base > range.from) await this.#pinned(() => readAt(state, range.from, 1));
    return reached;
  }

  /**
   * Writes a repaired copy of a segment, and puts it in place.
   * @param original the segment that covers these offsets now: the segment itself, or its predecessor if it is
   * missing.
   */
  async #replace(segment: SegmentView, original: ClosedSegment | undefined): Promise<Offset> {
    const state = this.#state;
    const host = this.#host;
    const { disk, logger } = state.context.ports;
    const temporary = segment.path + repairCopySuffix;
    try {
      const { copy, written } = await this.#pinned(() => this.#write(segment, temporary));
      if (copy.fetchedBytes === 0 && copy.holes.length > 0) return segment.end;
      const repaired = { base: segment.base, end: segment.end, bytes: written.bytes, path: temporary };
      const isComplete = copy.holes.length === 0;
      if (isComplete && (await this.#pinned(() => state.swapLock.read(() => isProducerStateStale(state, repaired)))))
        await host.withoutAppends(() => {
          this.#check();
          return rebuildProducerState(state, repaired);
        });
      await host.moveRecoveryPoint(segment.end);
      await host.exclusive(() => this.#install(repaired, original, copy, written));
      const { base: from, end: below, path: file } = segment;
      logger.warn("repaired a segment from other replicas", { file, from, below, fetchedBytes: copy.fetchedBytes });
      // Reading registers the ranges that are still corrupt.
      for (const hole of copy.holes) await this.#pinned(() => readAt(state, hole, 1));
      return Math.max(written.end, copy.holes.at(-1) ?? 0) as Offset;
    } finally {
      // If this fails, the next repair or the next start removes the file.
      if (host.isOnline())
        await host
          .pinned(() => state.context.files.forget(temporary).then(() => unlinkIfExists(disk, temporary)))
          .catch(() => {});
    }
  }

  async #write(segment: SegmentView, path: string): Promise<{ copy: SegmentCopy; written: ActiveSegment }> {
    const file = await createOrEmpty(this.#state.context.ports.disk, path);
    try {
      const copy = new SegmentCopy(this.#state, segment, file, {
        fetch: (range) => this.#fetch(range),
        check: () => this.#check(),
        freeBytesMin: this.#host.freeBytesMin,
      });
      return { copy, written: await copy.write() };
    } finally {
      await file.close();
    }
  }

  async #install(
    { base, end, bytes, path }: SegmentView,
    original: ClosedSegment | undefined,
    copy: SegmentCopy,
    written: ActiveSegment,
  ): Promise<void> {
    const state = this.#state;
    this.#check();
    // The restart points of these snapshots hold byte positions in the original segment.
    await dropSnapshots(state, (offset) => offset > base && offset < end);
    await rebuildsDone(state);
    await state.context.files.forget(path);
    await replaceSegmentFile(state, written, path, () => {
      const repaired: ClosedSegment = { ...written.closed(), end, reachesEnd: false };
      const kept = original !== undefined && original.base < base ? [{ ...original, end: base }] : [];
      if (original === undefined) state.closed.unshift(repaired);
      else state.closed.splice(state.closed.indexOf(original), 1, ...kept, repaired);
      state.closedBytes += bytes - (original?.base === base ? original.bytes : 0);
      for (const segment of kept) dropCachedAborts(state, segment.base);
      for (const { epoch, from, below } of copy.epochFixes) state.epochs.assign(epoch, from, below);
      state.unsynced.epochs ||= copy.epochFixes.length > 0;
      state.corruption.forget(base, end);
      state.generation += 1;
      // A running pass has not seen the fetched records, which may be less compacted than its result.
      state.cleaner.abortPass();
      this.#neighbour = undefined;
    });
  }

  #fetch(range: WantedRange): Promise<readonly Uint8Array[]> {
    return fetchRange(this.#state, this.#host.sources, range);
  }

  #pinned<Value>(work: () => Promise<Value>): Promise<Value> {
    this.#check();
    return this.#host.pinned(work);
  }

  /**
   * Checks that the log is online and the segment unchanged. Whatever changes a closed segment also replaces its
   * object.
   * @throws {RepairAborted}
   */
  #check(): void {
    const isReplaced = this.#neighbour !== undefined && !this.#state.segments.includes(this.#neighbour);
    if (isReplaced || !this.#host.isOnline()) throw new RepairAborted();
  }
}
