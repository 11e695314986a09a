// One compaction pass over one log: map the dirty keys, then rewrite and swap the segments, oldest
// first. Appends and reads continue throughout. Design: docs/decisions/0016-compaction.md.

import { CorruptionError, type Offset, queueHeaders, type Steps, type TopicId } from "@varve/model";
import {
  attributesOf,
  baseOffsetOf,
  batchSize,
  isControl,
  isTransactional,
  lastOffsetOf,
  producerEpochOf,
  producerIdOf,
  RecordReader,
  redriveMarkOf,
} from "@varve/record";
import { deletionTimeMs, runInSteps, TimeSlicer } from "@varve/runtime";
import { createOrEmpty, temporarySuffix, unlinkIfExists } from "../io/files.ts";
import { epochProblem } from "../segments/epoch-audit.ts";
import { readStored } from "../segments/read.ts";
import { newestSnapshot } from "../segments/restore-producers.ts";
import { type BatchVisitor, scanBatches } from "../segments/scan.ts";
import type { ActiveSegment, ClosedSegment } from "../segments/segment.ts";
import type { LogState, SegmentView } from "../segments/state.ts";
import { findAborted } from "../transactions/abort-index.ts";
import { AbortedBatches } from "../transactions/aborted-batches.ts";
import { BatchCleaner, type CleaningRules } from "./batch-cleaner.ts";
import type { KeyMap } from "./key-map.ts";
import { dueOffset, groupSegments, isCompacted, needsRoll } from "./plan.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { deleteObsolete, swapSegments } from "./swap.ts";

/** What the broker's cleaner lends to a pass. */
export interface PassResources {
  keyMap(): KeyMap;
  /** Disk space that a pass must leave free. */
  readonly freeBytesMin: number;
  /** This log's `CompactionGate`. */
  readonly limitOf?: ((wanted: Offset) => Offset | Promise<Offset>) | undefined;
}

/** What a pass needs from the journaled log. `pinned` and `exclusive` must not nest. */
export interface PassHost extends PassResources {
  highWatermark(): Offset;
  isOnline(): boolean;
  /** Runs `work` while closing and deleting the log wait. */
  pinned<Value>(work: () => Promise<Value>): Promise<Value>;
  /** Runs `work` while truncation and retention wait too. */
  exclusive(work: () => Promise<void>): Promise<void>;
  roll(): Promise<void>;
  /** Syncs the log and makes a recovery point at its end durable. Only within `exclusive`. */
  advanceRecoveryPoint(): Promise<void>;
}

export interface PassResult {
  readonly readBytes: number;
  readonly writtenBytes: number;
  readonly removedRecords: number;
}

/** The log was closed, reset or repaired, or lost the segments that the pass was working on. */
class PassAborted extends Error {}

/** See `SegmentedLog.compact`. */
export async function compactIfDue(state: LogState, host: PassHost): Promise<PassResult | undefined> {
  try {
    return await new Pass(state, host).run();
  } catch (error) {
    if (error instanceof PassAborted) return undefined;
    throw error;
  }
}

const markHeaders = [queueHeaders.onlyGroup, queueHeaders.onlyGroupScope];

/** A redrive repeats an old value for one reader. That copy must not supersede the key's latest value. */
function isRedriven(reader: RecordReader, topicId: TopicId | undefined): boolean {
  if (reader.headerCount < markHeaders.length || topicId === undefined) return false;
  const headers = reader.headers(markHeaders);
  if (headers.length === 0) return false;
  return redriveMarkOf({ key: reader.key, value: reader.value, headers }, topicId)?.isScoped === true;
}

class Pass {
  readonly #state: LogState;
  readonly #host: PassHost;
  readonly #aborts: number;
  #readBytes = 0;
  #writtenBytes = 0;

  constructor(state: LogState, host: PassHost) {
    this.#state = state;
    this.#host = host;
    this.#aborts = state.cleaner.aborts;
  }

  async run(): Promise<PassResult | undefined> {
    const state = this.#state;
    const host = this.#host;
    const { clock, compression } = state.context.ports;
    const wallMs = clock.wallMs();
    const nowMs = deletionTimeMs(clock);
    // A new tombstone must still get its full time once deletions catch up with the wall clock.
    const delayMs = Math.max(0, wallMs - nowMs);
    if (needsRoll(state, nowMs, host.highWatermark())) await host.roll();
    const { generation } = state;
    const target = await this.#plan(nowMs);
    if (target === undefined) return undefined;
    await host.exclusive(() => this.#seal(target, generation));
    const rules: CleaningRules = {
      ...(await this.#pinned(() => this.#mapKeys(target))),
      carriesProducerState: await this.#pinned(() => this.#producerRule()),
      nowMs,
      deleteRetentionMs: state.config["delete.retention.ms"] + delayMs,
      expireBelow: isCompacted(state.config) ? state.cleaner.cleanedByAll : 0,
    };
    const batches = new BatchCleaner(rules, compression);
    for (const group of await this.#pinned(() => groupSegments(state, rules.endOffset)))
      await this.#replace(group, batches);
    await host.exclusive(() => {
      this.#check();
      return state.cleaner.save({ cleanedOffset: rules.endOffset as Offset, expiry: batches.expiry, merge: undefined });
    });
    return { readBytes: this.#readBytes, writtenBytes: this.#writtenBytes, removedRecords: batches.removedRecords };
  }

  /** @returns the offset to compact up to; undefined if no pass is due. */
  async #plan(nowMs: number): Promise<Offset | undefined> {
    const state = this.#state;
    const host = this.#host;
    const due = (limit?: Offset) => this.#pinned(() => dueOffset(state, nowMs, host.highWatermark(), limit));
    const wanted = await due();
    if (wanted === undefined || wanted <= state.cleaner.targetOffset) return wanted;
    // The gate may ask other brokers, so the log is not pinned meanwhile.
    const limit = (await host.limitOf?.(wanted)) ?? wanted;
    return limit < wanted ? due(limit) : wanted;
  }

  /** Takes the segments below `target` out of the reach of journal redo and truncation. */
  async #seal(target: Offset, plannedGeneration: number): Promise<void> {
    const state = this.#state;
    const { cleaner } = state;
    if (state.generation !== plannedGeneration) throw new PassAborted();
    // This also makes the renames of an interrupted pass durable.
    state.unsynced.directory = true;
    await this.#host.advanceRecoveryPoint();
    await deleteObsolete(state);
    cleaner.targetOffset = Math.max(cleaner.targetOffset, target) as Offset;
    cleaner.sealedOffset = Math.max(
      cleaner.sealedOffset,
      state.segments.find(({ base }) => base >= target)!.base,
    ) as Offset;
    await cleaner.save({ merge: undefined });
  }

  /** Maps the dirty keys below `target`, or as many as fit. */
  async #mapKeys(target: Offset): Promise<Pick<CleaningRules, "keys" | "endOffset">> {
    const state = this.#state;
    const from = Math.min(target, Math.max(state.cleaner.cleanedOffset, state.logStart));
    const reader = new RecordReader(state.context.ports.compression);
    const keys = this.#host.keyMap();
    keys.reset(from, target);
    const range = { from, below: target as number };
    function* mapBatch(batch: Uint8Array): Steps {
      if (!(yield* reader.tryOpen(batch))) return;
      yield* reader.scan(() => {
        const { key, offset } = reader;
        const isMapped = offset < range.below && offset >= from && key !== null;
        if (isMapped && !isRedriven(reader, state.topicId) && !keys.put(key, offset)) range.below = offset;
        return offset >= range.below;
      });
    }
    await this.#scan([...state.closed], range, (batch, isAborted) =>
      isAborted || isControl(attributesOf(batch, 0))
        ? undefined
        : runInSteps(state.context.ports.clock, mapBatch(batch)),
    );
    return { keys, endOffset: range.below };
  }

  /** @throws {PassAborted} if a truncation or deletion may have changed the result. */
  async #findAborted(from: number, below: number): Promise<AbortedBatches> {
    const state = this.#state;
    const { generation } = state;
    if (state.isRestoringProducers) throw new PassAborted();
    const ranges = await findAborted(state, from, below);
    if (state.generation !== generation) throw new PassAborted();
    return new AbortedBatches(ranges);
  }

  /** Goes by a committed snapshot: the batches in the live producer table may yet be truncated. */
  async #producerRule(): Promise<CleaningRules["carriesProducerState"]> {
    const state = this.#state;
    const snapshot = await newestSnapshot(state, state.cleaner.sealedOffset);
    const known = new Map(snapshot.producers.map((producer) => [producer.id, producer]));
    return (batch) => {
      const id = producerIdOf(batch, 0);
      if (!state.producers.has(id)) return false;
      const producer = known.get(id);
      // A marker that bumps the epoch leaves no batches to remember, and alone carries the state.
      if (producer?.lastOffsets.length === 0) return producerEpochOf(batch, 0) >= producer.epoch;
      return lastOffsetOf(batch, 0) >= (producer?.lastOffsets[0] ?? snapshot.offset);
    };
  }

  async #replace(group: readonly ClosedSegment[], batches: BatchCleaner): Promise<void> {
    const state = this.#state;
    const path = group[0]!.path + temporarySuffix;
    try {
      const copy = await this.#pinned(() => this.#copy(group, batches, path));
      await this.#host.exclusive(() => {
        this.#check(group[0]);
        return swapSegments(state, group, copy);
      });
      this.#writtenBytes += copy.bytes;
    } catch (error) {
      // If this fails too, the next pass or the next start removes the file.
      if (this.#host.isOnline())
        await this.#host.pinned(() => unlinkIfExists(state.context.ports.disk, path)).catch(() => {});
      throw error;
    }
  }

  async #copy(group: readonly ClosedSegment[], batches: BatchCleaner, path: string): Promise<ActiveSegment> {
    const { base } = group[0]!;
    const file = await createOrEmpty(this.#state.context.ports.disk, path);
    try {
      const writer = new SegmentWriter(this.#state, base, file, this.#host.freeBytesMin);
      await this.#scan(group, { from: base, below: group.at(-1)!.end }, (batch, isAborted) => {
        const write = (cleaned: Uint8Array | undefined) =>
          cleaned === undefined ? writer.remove(batch) : writer.keep(cleaned);
        const cleaned = runInSteps(this.#state.context.ports.clock, batches.clean(batch, isAborted));
        return cleaned instanceof Promise ? cleaned.then(write) : write(cleaned);
      });
      return await writer.finish();
    } finally {
      await file.close();
    }
  }

  /**
   * Visits the verified batches that overlap `range`, in steps. `visit` may lower `range.below`.
   * Its `isAborted` is final only below the last stable offset.
   * @throws {CorruptionError} if a batch is corrupt or missing: a gap batch would hide the loss.
   */
  async #scan(
    segments: readonly SegmentView[],
    range: { readonly from: number; readonly below: number },
    visit: (batch: Uint8Array, isAborted: boolean) => void | Promise<void>,
  ): Promise<void> {
    const state = this.#state;
    const { clock } = state.context.ports;
    const verify: BatchVisitor = (bytes, at) => {
      if (baseOffsetOf(bytes, at) >= range.below) return "stop-before";
      const problem = epochProblem(state, bytes, at);
      return problem === undefined ? "continue" : { problem };
    };
    for (const segment of segments) {
      const { base, end, path, bytes } = segment;
      if (end <= range.from || base >= range.below) continue;
      this.#check(segment);
      const done = await scanBatches(state.context, path, { bytes: 0, offset: base }, bytes, verify, async (run) => {
        const slicer = new TimeSlicer(clock);
        let aborted: AbortedBatches | undefined;
        for (let at = 0; at < run.length && baseOffsetOf(run, at) < range.below; at += batchSize(run, at)) {
          if (lastOffsetOf(run, at) < range.from) continue;
          if (isTransactional(attributesOf(run, at))) aborted ??= await this.#findAborted(baseOffsetOf(run, at), end);
          const pending = visit(run.subarray(at, at + batchSize(run, at)), aborted?.rangeOf(run, at) !== undefined);
          if (pending !== undefined) await pending;
          if (slicer.shouldYield) await slicer.yieldNow();
        }
        this.#readBytes += run.length;
        this.#check(segment);
      });
      const reached = done.offset as Offset;
      if (reached >= Math.min(end, range.below) && reached <= end) continue;
      this.#check(segment);
      // A regular read reports the corruption, which starts a repair from the other replicas.
      await readStored(state, reached, 1, end);
      throw (
        done.readError ??
        new CorruptionError(path, done.bytes, done.problem || `the segment ends at offset ${reached}, not at ${end}`)
      );
    }
  }

  #pinned<Value>(work: () => Promise<Value>): Promise<Value> {
    this.#check();
    return this.#host.pinned(work);
  }

  /** @throws {PassAborted} */
  #check(segment?: SegmentView): void {
    const { cleaner, logStart } = this.#state;
    const isDeleted = segment !== undefined && segment.end <= logStart;
    if (isDeleted || cleaner.aborts !== this.#aborts || !this.#host.isOnline()) throw new PassAborted();
  }
}
