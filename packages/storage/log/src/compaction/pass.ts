// One compaction pass over one log: find the superseded records, then rewrite and swap the segments that
// change, oldest first. Appends and reads continue throughout. Design: docs/decisions/0016-compaction.md.

import type { Offset } from "@varve/model";
import { lastOffsetOf, producerEpochOf, producerIdOf } from "@varve/record";
import { deletionTimeMs } from "@varve/runtime";
import { temporarySuffix, unlinkIfExists } from "../io/files.ts";
import { newestSnapshot } from "../segments/snapshots/restore-producers.ts";
import type { ClosedSegment } from "../segments/state/segment.ts";
import type { LogState } from "../segments/state/state.ts";
import { BatchCleaner, type CleaningRules } from "./batch-cleaner.ts";
import { type Cleaning, cleanSegments } from "./clean-segments.ts";
import type { KeyMap } from "./key-map.ts";
import { KeySearch } from "./key-search.ts";
import { PassAborted, PassReader } from "./pass-reader.ts";
import { dueOffset, groupSegments, isCompacted, needsRoll } from "./plan.ts";
import { deleteObsolete, swapSegments } from "./swap.ts";

/** The memory and limits that the broker's log cleaner lends to one compaction pass. */
export interface PassResources {
  keyMap(): KeyMap;
  /**
   * The disk space that a segment's compacted copy must leave free: half of the free space below which the broker
   * rejects appends.
   */
  readonly freeBytesMin: number;
  /** Returns how far this log may be compacted, at most up to `wanted`. See `CompactionGate`. */
  readonly limitOf?: ((wanted: Offset) => Offset | Promise<Offset>) | undefined;
}

/**
 * The locks and operations that a compaction pass needs from the log that it compacts. Calls of `pinned` and
 * `exclusive` must not nest.
 */
export interface PassHost extends PassResources {
  highWatermark(): Offset;
  isOnline(): boolean;
  /** Runs `work`, and makes any attempt to close or delete the log wait until it has finished. */
  pinned<Value>(work: () => Promise<Value>): Promise<Value>;
  /** Runs `work`, and makes truncation, retention, closing and deleting of the log wait until it has finished. */
  exclusive(work: () => Promise<void>): Promise<void>;
  roll(): Promise<void>;
  /** Syncs the log and makes a recovery point at its end durable. Call it only within `exclusive`. */
  advanceRecoveryPoint(): Promise<void>;
}

export interface PassResult {
  readonly readBytes: number;
  readonly writtenBytes: number;
  readonly removedRecords: number;
}

/** Runs one compaction pass if one is due. Implements `SegmentedLog.compact`. */
export async function compactIfDue(state: LogState, host: PassHost): Promise<PassResult | undefined> {
  try {
    return await new Pass(state, host).run();
  } catch (error) {
    if (error instanceof PassAborted) return undefined;
    throw error;
  }
}

class Pass {
  readonly #state: LogState;
  readonly #host: PassHost;
  readonly #log: PassReader;
  #writtenBytes = 0;

  constructor(state: LogState, host: PassHost) {
    this.#state = state;
    this.#host = host;
    this.#log = new PassReader(state, () => host.isOnline());
  }

  async run(): Promise<PassResult | undefined> {
    const state = this.#state;
    const host = this.#host;
    const { clock } = state.context.ports;
    const wallMs = clock.wallMs();
    const nowMs = deletionTimeMs(clock);
    // A new tombstone must still get its full time once deletions catch up with the wall clock.
    const delayMs = Math.max(0, wallMs - nowMs);
    if (state.cleaner.shouldCompact?.()) state.cleaner.advisedOffset = host.highWatermark();
    if (needsRoll(state, nowMs, host.highWatermark())) await host.roll();
    const { generation } = state;
    const target = await this.#plan(nowMs);
    if (target === undefined) return undefined;
    await host.exclusive(() => this.#seal(target, generation));
    const search = new KeySearch(state, this.#log, host.keyMap());
    try {
      const removedRecords = await this.#clean({
        ...(await this.#pinned(() => search.run(target, 2 * host.freeBytesMin))),
        carriesProducerState: await this.#pinned(() => this.#producerRule()),
        nowMs,
        deleteRetentionMs: state.config["delete.retention.ms"] + delayMs,
        expireBelow: isCompacted(state.config) ? state.cleaner.cleanedByAll : 0,
      });
      const writtenBytes = this.#writtenBytes + (search.spill?.writtenBytes ?? 0);
      return { readBytes: this.#log.readBytes, writtenBytes, removedRecords };
    } finally {
      const { spill } = search;
      if (spill !== undefined) await this.#discard(() => spill.delete());
    }
  }

  /**
   * Rewrites the segments without their superseded records.
   * @returns the number of removed records.
   */
  async #clean(rules: CleaningRules): Promise<number> {
    const state = this.#state;
    const { freeBytesMin } = this.#host;
    const batches = new BatchCleaner(rules, state.context.ports.compression);
    const cleaning = { state, log: this.#log, batches, superseded: rules.superseded, freeBytesMin };
    for (const group of await this.#pinned(() => groupSegments(state, rules.endOffset))) {
      while (group.length > 0 && !(await this.#replace(group, cleaning))) group.shift();
    }
    await this.#host.exclusive(() => {
      this.#log.check();
      return state.cleaner.save({ cleanedOffset: rules.endOffset as Offset, expiry: batches.expiry, merge: undefined });
    });
    return batches.removedRecords;
  }

  /** Returns the offset to compact up to, or undefined if no pass is due. */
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

  /**
   * Makes sure that neither a replay of the journal nor a truncation can change the segments below `target`, so
   * that compaction may rewrite them.
   */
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

  /**
   * Returns a function that tells whether compaction must keep a batch's header, because a replica rebuilds a
   * producer's state from it. The function goes by a committed producer snapshot, since the batches in the live
   * producer table may yet be truncated.
   */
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

  /**
   * Replaces a group of segments with their compacted copy.
   * @returns false if the first segment stays as it is. The others then remain to be cleaned.
   */
  async #replace(group: readonly ClosedSegment[], cleaning: Cleaning): Promise<boolean> {
    const state = this.#state;
    const path = group[0]!.path + temporarySuffix;
    try {
      const copy = await this.#pinned(() => cleanSegments(cleaning, group, path));
      if (copy === undefined) return false;
      await this.#host.exclusive(() => {
        this.#log.check(group[0]);
        return swapSegments(state, group, copy);
      });
      this.#writtenBytes += copy.bytes;
      return true;
    } catch (error) {
      await this.#discard(() => unlinkIfExists(state.context.ports.disk, path));
      throw error;
    }
  }

  /** Deletes temporary files. If that fails, a later pass or the next start removes them. */
  async #discard(unlink: () => Promise<unknown>): Promise<void> {
    if (this.#host.isOnline()) await this.#host.pinned(unlink).catch(() => {});
  }

  #pinned<Value>(work: () => Promise<Value>): Promise<Value> {
    this.#log.check();
    return this.#host.pinned(work);
  }
}
