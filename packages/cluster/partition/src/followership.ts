// The follower role for one leader epoch: appends, truncates and tracks the high watermark.
// Each epoch gets a new instance. replication/replica-fetcher.ts talks to the leader.

import type { ReplicaCleaning } from "@varve/log";
import type { NodeId, Offset, PartitionId, TopicConfig } from "@varve/model";
import { invariant, partitionKey } from "@varve/model";
import { attributesOf, baseOffsetOf, batchHeaderBytes, batchSize, isControl } from "@varve/record";
import { type Divergence, type FollowerPosition, type Truncation, truncationFor } from "./divergence.ts";
import type { ReplicaEnds } from "./high-watermark.ts";
import type { Replica, RetryBackoff } from "./replica.ts";

export interface FollowerState {
  readonly leader: NodeId;
  readonly leaderEpoch: number;
}

export class Followership {
  readonly leader: NodeId;
  readonly leaderEpoch: number;
  readonly #replica: Replica;
  readonly #isInternal: boolean;
  #config: TopicConfig;
  /** The ends of the segments whose write times the leader has sent. */
  #segmentEnds: readonly number[] = [];
  #onSecured: (() => void) | undefined;
  #isEnded = false;
  #readableEnd: Offset | undefined;
  readonly #wakeReaders: () => void;

  /**
   * Starts following a leader in one epoch.
   * @param wakeReaders called when `readableEnd` changes.
   */
  constructor(
    replica: Replica,
    state: FollowerState,
    config: TopicConfig,
    isInternal: boolean,
    wakeReaders: () => void,
  ) {
    this.#wakeReaders = wakeReaders;
    this.#isInternal = isInternal;
    this.#replica = replica;
    this.leader = state.leader;
    this.leaderEpoch = state.leaderEpoch;
    this.#config = config;
    replica.log.onDurable(() => this.#onSecured?.());
  }

  get id(): PartitionId {
    return this.#replica.log.id;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** The truncation in progress, if any. `position` is not valid until it resolves. */
  get pendingTruncation(): Promise<void> | undefined {
    return this.#replica.pendingTruncation;
  }

  get highWatermark(): Offset {
    return this.#replica.highWatermark;
  }

  /**
   * The high watermark that this epoch's leader last announced, capped at the log end. Defined only
   * while the log matches the leader's and receives its appends.
   */
  get readableEnd(): Offset | undefined {
    return this.#readableEnd;
  }

  get position(): FollowerPosition & ReplicaEnds & { readonly logStart: Offset; readonly cleanedOffset?: Offset } {
    const { latestEpoch, logStart, logEnd, durableEnd, cleaning } = this.#replica.log;
    const position = { lastEpoch: logEnd === logStart ? undefined : latestEpoch?.epoch, logEnd, durableEnd, logStart };
    return cleaning.cleanedOffset === 0 ? position : { ...position, cleanedOffset: cleaning.cleanedOffset };
  }

  /**
   * Starts to restore the producer state of a tiered follower whose empty log starts where the remote segments
   * end. Call it before any append.
   * @returns undefined if nothing is missing. The promise gives the leader's log start, if the log must first be
   * reset to it.
   */
  restoreProducers(): Promise<Offset | undefined> | undefined {
    const { log, restoreProducers } = this.#replica;
    return restoreProducers !== undefined && log.tiering.lacksProducerState ? restoreProducers(this) : undefined;
  }

  configure(config: TopicConfig): void {
    this.#config = config;
  }

  /**
   * Sets the listener that is called when the log start rises, or the end offset that counts toward commits (the
   * fsynced end under `durability=fsync`, otherwise the log end). After a group commit it runs synchronously, once
   * all partitions in the commit are updated.
   */
  onSecured(secured: () => void): void {
    this.#onSecured = secured;
  }

  /** Backpressure: true if an append may proceed now, otherwise a promise to await before retrying. */
  capacity(bytes: number): true | Promise<void> {
    return this.#replica.pendingTruncation ?? this.#replica.log.checkCapacity(bytes);
  }

  /**
   * Returns the reset of the log that must precede the append of these batches, if any. If the log start lies
   * inside a batch, an empty log must restart at that batch's base offset.
   */
  resetNeededFor(batches: Uint8Array): Truncation | undefined {
    const { logStart, logEnd } = this.#replica.log;
    const start = baseOffsetOf(batches, 0) as Offset;
    return logStart === logEnd && start < logEnd ? { kind: "reset", start } : undefined;
  }

  /** Appends the leader's batches. The caller must have just checked for capacity. */
  append(batches: Uint8Array): void {
    invariant(!this.#isEnded, () => `${partitionKey(this.id)}: an append of epoch ${this.leaderEpoch} after it ended`);
    this.#replica.log.appendAsFollower(batches, this.#isInternal || areMarkers(batches) ? "state" : "overflow");
    if (this.#config.durability === "replicated") this.#onSecured?.();
  }

  /** Adopts the times at which the leader's records were first written. See `PartitionLog.importWriteTimes`. */
  importWriteTimes(bytes: Uint8Array): void {
    this.#segmentEnds = this.#replica.log.importWriteTimes(bytes);
  }

  /** Splits received batches where the leader's older segments end, so that the local log can roll there too. */
  splitAtSegmentEnds(chunks: readonly Uint8Array[]): readonly Uint8Array[] {
    const ends = this.#segmentEnds;
    if (this.#replica.log.logEnd >= (ends.at(-1) ?? 0)) return chunks;
    return chunks.flatMap((chunk) => {
      const starts = [0];
      // The append checks the batches, so a malformed size must only not stall this loop.
      for (let at = 0; at + batchHeaderBytes <= chunk.length; at += Math.max(batchHeaderBytes, batchSize(chunk, at)))
        if (at > 0 && ends.includes(baseOffsetOf(chunk, at))) starts.push(at);
      return starts.map((start, at) => chunk.subarray(start, starts[at + 1]));
    });
  }

  /** Tells the local log how far all replicas are compacted. See `PartitionLog.noteReplicaCleaning`. */
  updateCleaning(replicas: ReplicaCleaning | undefined): void {
    this.#replica.log.noteReplicaCleaning(replicas);
  }

  /** Adopts the leader's high watermark and log start, capped at the local log end. */
  updateWatermarks(highWatermark: Offset, logStart: Offset, backoff: RetryBackoff): void {
    const committedEnd = Math.min(highWatermark, this.#replica.log.logEnd) as Offset;
    this.#replica.raiseHighWatermark(committedEnd);
    void this.#replica.deleteBelow(logStart, backoff)?.then(() => this.#onSecured?.());
    this.#setReadableEnd(committedEnd);
  }

  /** Stops serving clients' reads, because replication has stopped. The next `updateWatermarks` allows them again. */
  suspendReads(): void {
    this.#setReadableEnd(undefined);
  }

  /**
   * Returns the truncation for a divergence, or undefined if the response is inconsistent. Batches
   * of the current epoch are never truncated: a leader that had lost them would have a new epoch.
   * Only an unclean election can cause truncation below the high watermark.
   */
  truncationFor(divergence: Divergence): Truncation | undefined {
    const { log } = this.#replica;
    if (log.latestEpoch !== undefined && log.latestEpoch.epoch >= this.leaderEpoch) return undefined;
    return truncationFor(log, divergence);
  }

  /** Truncates or resets the local log, and resolves when that is durable or the log is offline. */
  truncate(truncation: Truncation, backoff: RetryBackoff): Promise<void> {
    return this.#replica.truncate(truncation, this.leaderEpoch, backoff);
  }

  end(): void {
    this.#isEnded = true;
    this.#replica.log.onDurable(undefined);
    this.#onSecured = undefined;
    this.#readableEnd = undefined;
  }

  #setReadableEnd(end: Offset | undefined): void {
    if (end === this.#readableEnd) return;
    this.#readableEnd = end;
    this.#wakeReaders();
  }
}

/** Whether all the batches are transaction markers. They need not be validated yet. */
function areMarkers(batches: Uint8Array): boolean {
  for (let at = 0; at + batchHeaderBytes <= batches.length; at += Math.max(batchHeaderBytes, batchSize(batches, at))) {
    if (!isControl(attributesOf(batches, at))) return false;
  }
  return true;
}
