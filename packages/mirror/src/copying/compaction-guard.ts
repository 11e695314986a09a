// Keeps a mirrored partition correct when its source compacts records before they are copied. The mirror may then
// miss a tombstone. And until it has the records that replace the missing ones, it holds a state that the source
// never had; that range of offsets is called torn.

import type { LogCopy } from "@varve/broker";
import { isStale, staleNotePrefix, type TornRange, tornRangeOf } from "@varve/metadata";
import { ClusterError, type Failure, failureOf, type Offset, offsetZero } from "@varve/model";
import { type Partition, type Truncation, truncationFor } from "@varve/partition";
import { baseOffsetOf, lastOffsetOf, maxTimestampOf, recordCountOf, walkBatches } from "@varve/record";
import { alterMirror, type MirrorContext } from "../context.ts";
import { pipelineOf } from "../stages.ts";
import { compareKeys } from "./compare-keys.ts";
import type { SourceLog } from "./source-log.ts";

/**
 * How many times per `delete.retention.ms` an idle mirror of a compacted topic asks for the source's
 * end offset. Being caught up that recently proves that it has missed no tombstone.
 */
const probesPerRetention = 8;
const probeIntervalMsMin = 500;
/**
 * How far a changelog record's timestamp is assumed to be ahead of the real time, at most. A mirror
 * subtracts this when it estimates how long ago its last copied record was written.
 */
const clockSkewMsMax = 3_600_000;

interface Freshness {
  /**
   * The latest wall time at which a mirrored partition is known to have had all of the source's
   * tombstones. The source keeps each newer tombstone for `delete.retention.ms`, so the mirror misses
   * none if it catches up within that long after this time.
   */
  currentAtMs: number;
  /**
   * The source partition's end offset (`end`) at the wall time `askedMs`. Once the mirror has copied
   * up to that offset, it has every tombstone that was written before that time.
   */
  goal?: { readonly end: Offset; readonly askedMs: number } | undefined;
}

/**
 * When each mirrored partition was last known to have all of the source's tombstones. It is keyed by
 * the partition object, so that it outlives the copying state, which is replaced in each leader epoch.
 */
const freshness = new WeakMap<Partition, Freshness>();

/**
 * The progress of a background check for missed tombstones, which compares a mirrored partition's keys
 * with the source's.
 */
type Comparison =
  | { readonly kind: "running" }
  | { readonly kind: "failed"; readonly failure: Failure }
  | { readonly kind: "done"; readonly currentAtMs: number };

/**
 * For each broker, the last queued comparison of a partition's keys with the source's. The next
 * comparison waits for it, since each holds a partition's keys in memory.
 */
const lastComparisons = new WeakMap<MirrorContext["host"], Promise<void>>();

export class CompactionGuard {
  readonly #context: MirrorContext;
  readonly #copy: LogCopy;
  readonly #freshness: Freshness;
  #probedMs = 0;
  #comparison: Comparison | undefined;

  constructor(context: MirrorContext, copy: LogCopy) {
    this.#context = context;
    this.#copy = copy;
    this.#freshness = freshness.get(copy.partition) ?? { currentAtMs: 0 };
    freshness.set(copy.partition, this.#freshness);
  }

  /**
   * Whether the mirrored partition's keys are being compared with the source's, to detect missed tombstones.
   * Nothing may be appended meanwhile.
   */
  get isComparing(): boolean {
    return this.#comparison?.kind === "running";
  }

  /**
   * The range of offsets that the source compacted before the mirror could copy them, if any. Until
   * the mirror reaches the range's end, some keys may have neither their old nor their new value.
   */
  get tornRange(): TornRange | undefined {
    return tornRangeOf(this.#context.host.metadata.image, this.#copy.partition.id);
  }

  /**
   * The truncation that a mirrored log needs before it becomes writable, or undefined if it needs
   * none. If the source compacted a range before it was copied, a key's old value is gone, and its new
   * value comes later. A copy that ends inside the range may have neither, so it is truncated to the
   * range's start.
   */
  get rollback(): Truncation | undefined {
    const { log, config } = this.#copy.partition;
    const [range, epoch] = [this.tornRange, log.latestEpoch?.epoch ?? 0];
    // The promotion's own records follow the rollback.
    if (range === undefined || log.logEnd >= range.endOffset || epoch >= config["mirror.promoted.epoch"])
      return undefined;
    return truncationFor(log, { epoch, endOffset: range.startOffset });
  }

  /**
   * Whether it is time to ask for the end offset of a compacted source partition; if so, restarts the
   * interval. The mirror must know that it was caught up within `delete.retention.ms`, or it may have
   * missed a tombstone. While it sends no fetches for the partition, only these requests tell it so.
   */
  startProbeIfDue(nowMs: number): boolean {
    const { config } = this.#copy.partition;
    const intervalMs = Math.max(probeIntervalMsMin, config["delete.retention.ms"] / probesPerRetention);
    const isDue = config["cleanup.policy"].includes("compact") && Math.abs(nowMs - this.#probedMs) >= intervalMs;
    if (isDue) this.#probedMs = nowMs;
    return isDue;
  }

  /**
   * Records that the source's log ended at `end` at the wall time `askedMs`. Once the mirror has copied up to that
   * offset, it has every tombstone that was written before that time.
   */
  noteSourceEnd(end: Offset, askedMs: number): void {
    this.#reachGoal();
    if (this.#freshness.goal === undefined || this.#copy.partition.log.logEnd >= end)
      this.#freshness.goal = { end, askedMs };
    this.#reachGoal();
  }

  /**
   * If the mirrored log is empty, notes that it has missed no tombstone as of the fetch at `askedMs`:
   * it holds no value that an earlier tombstone could have deleted.
   */
  noteFetch(askedMs: number): void {
    if (this.#copy.partition.log.logEnd <= this.#copy.partition.log.logStart) this.noteSourceEnd(offsetZero, askedMs);
  }

  /**
   * Checks whether the source may have compacted away a tombstone before it was mirrored. If so, flags
   * the topic for the mirror's status and health checks, but keeps its records. Call it before
   * appending compacted batches.
   * @throws {ClusterError} also while the keys of both logs are being compared; the caller then
   * fetches again later.
   */
  async checkTombstones(sourceStart: Offset, source: SourceLog): Promise<void> {
    const { host, mirror, ports } = this.#context;
    const { id, log, config, topicName } = this.#copy.partition;
    const nowMs = ports.clock.wallMs();
    const keptFromMs = nowMs - config["delete.retention.ms"];
    this.#reachGoal();
    if (log.logEnd <= Math.max(log.logStart, sourceStart)) return this.noteSourceEnd(offsetZero, nowMs);
    if (this.#freshness.currentAtMs > keptFromMs || isStale(host.metadata.image, mirror.name, id.topicId)) return;
    // A new leader knows only that the missing records were written after its last one, whose timestamp may be ahead.
    const aheadMsMax = pipelineOf(topicName) === undefined ? config["message.timestamp.after.max.ms"] : clockSkewMsMax;
    const batch = await this.#copy.lastBatch();
    const writtenMs = batch === undefined ? -1 : maxTimestampOf(batch, 0) - aheadMsMax;
    if (writtenMs > keptFromMs && writtenMs <= nowMs) return this.noteSourceEnd(offsetZero, writtenMs);
    this.#copy.check();
    const comparedMs = this.#takeComparison(source);
    if (comparedMs > keptFromMs) return this.noteSourceEnd(offsetZero, comparedMs);
    await alterMirror(this.#context, { notes: [staleNotePrefix + id.topicId] });
    ports.logger.warn("a copy may hold keys that its source has deleted", { topic: topicName });
  }

  /**
   * Marks the mirrored log as inconsistent until it reaches `sourceEnd`. Call it before appending
   * batches that the source has compacted: they lack old values whose replacements are not copied yet.
   * @param sourceEnd the source's end offset, read after fetching the batches.
   * @throws {ClusterError}
   */
  async openTornRange(sourceEnd: Offset): Promise<void> {
    const logEnd = await this.#copy.commit();
    const range = this.tornRange;
    const isOpen = range !== undefined && range.startOffset <= logEnd && logEnd < range.endOffset;
    if (isOpen && range.endOffset === sourceEnd) return;
    await this.#store({ startOffset: isOpen ? range.startOffset : logEnd, endOffset: sourceEnd });
  }

  /**
   * Marks a mirrored log as consistent again, once it has been copied past the offsets that the source
   * had already compacted. Until then some keys may lack a value, and local compaction is suspended.
   * @throws {ClusterError}
   */
  async closeTornRange(): Promise<void> {
    if (this.#copy.leadership.highWatermark >= (this.tornRange?.endOffset ?? Number.POSITIVE_INFINITY))
      await this.#store({ startOffset: offsetZero, endOffset: offsetZero });
  }

  /**
   * Polls a background comparison of this partition's keys with the source's, and starts one if there
   * is no result.
   * @returns a wall time up to which the mirror has missed no tombstone, or 0 if that cannot be shown.
   * @throws {ClusterError} until there is a result.
   */
  #takeComparison(source: SourceLog): number {
    const comparison = this.#comparison;
    this.#comparison = undefined;
    if (comparison?.kind === "done") return comparison.currentAtMs;
    if (comparison?.kind === "failed") {
      const { code, message } = comparison.failure;
      // Corruption lasts, and must not keep the copy from the source's newer records.
      if (code === "CORRUPT_MESSAGE" || code === "KAFKA_STORAGE_ERROR") return 0;
      throw new ClusterError(code, `comparing its keys with the source's: ${message}`);
    }
    this.#comparison = { kind: "running" };
    const { host } = this.#context;
    lastComparisons.set(host, this.#compare(source, lastComparisons.get(host)));
    throw new ClusterError("OFFSET_NOT_AVAILABLE", "it waits while its keys are compared with the source's");
  }

  async #compare(source: SourceLog, previous: Promise<void> | undefined): Promise<void> {
    await previous;
    try {
      this.#copy.check();
      this.#comparison = { kind: "done", currentAtMs: await compareKeys(this.#context, this.#copy, source) };
    } catch (error) {
      this.#comparison = { kind: "failed", failure: failureOf(error) };
    }
  }

  #reachGoal(): void {
    const { goal } = this.#freshness;
    if (goal === undefined || this.#copy.partition.log.logEnd < goal.end) return;
    this.#freshness.currentAtMs = goal.askedMs;
    this.#freshness.goal = undefined;
  }

  async #store(range: TornRange): Promise<void> {
    const { partition, leadership } = this.#copy;
    await alterMirror(this.#context, {
      tornRanges: [{ id: partition.id, leaderEpoch: leadership.leaderEpoch, ...range }],
    });
  }
}

/** Whether the fetched batches skip any offset from `from` to below `below`, as they do after compaction. */
export function lacksRecords(chunks: readonly Uint8Array[], from: number, below: number): boolean {
  let [next, isLacking] = [from, false];
  for (const chunk of chunks) {
    walkBatches(chunk, (at) => {
      const [base, end] = [baseOffsetOf(chunk, at), lastOffsetOf(chunk, at) + 1];
      if (end <= next || base >= below) return;
      isLacking ||= base > next || recordCountOf(chunk, at) < end - base;
      next = end;
    });
  }
  return isLacking;
}
