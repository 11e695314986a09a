// The leader's send state for one partition and one follower. Appends notify it synchronously;
// leader-stream.ts schedules the messages.

import type { LeaderEntry, ReplicationSubject } from "@varve/api";
import type { ReadResult, ReplicaCleaning } from "@varve/log";
import type { Failure, NodeId, Offset, PartitionId } from "@varve/model";
import { keep } from "@varve/runtime";
import type { Leadership, LeadershipListener } from "../leadership.ts";
import type { Partition } from "../partition.ts";
import type { Copy, CopyRates } from "./copy-throttle.ts";

/** What the leader side of one partition's replication needs from the stream that it shares with other partitions. */
export interface SenderStream {
  readonly follower: NodeId;
  /** The throttle that the metadata sets for this follower's replica, if any. */
  ratesOf(id: PartitionId): CopyRates | undefined;
  /** Whether batches may go straight into the pending message, without queueing. */
  readonly acceptsBatches: boolean;
  /** Adds batches to the pending message, and releases them once that is sent. */
  put(sender: ReplicaSender, chunks: readonly Uint8Array[], byteLength: number): void;
  /** Queues a partition whose follower is behind, to be sent its next batches from the log. */
  enqueue(sender: ReplicaSender): void;
  /**
   * Schedules a message that tells the follower the partition's new high watermark, log start or compaction
   * progress.
   */
  watermarksMoved(sender: ReplicaSender): void;
  /** Called when the partition's leadership is over. */
  ended(sender: ReplicaSender): void;
}

/** The result of a disk read for a follower that is behind. It is kept until that partition may send again. */
export type Fetched = ReadResult | { readonly kind: "failed"; readonly failure: Failure };

export class ReplicaSender implements LeadershipListener, Copy {
  readonly subject: ReplicationSubject;
  readonly partition: Partition;
  readonly leadership: Leadership;
  /** The next offset to send. */
  next: Offset;
  /** This partition's batches in the pending message. */
  chunks: Uint8Array[] = [];
  byteLength = 0;
  isInMessage = false;
  isReading = false;
  /** Whether this partition waits for the replication throttle before it may send more to the follower. */
  isHeld = false;
  appendedBytes = 0;
  fetched: Fetched | undefined;
  /** The write times that the next entry carries. */
  writeTimes: Uint8Array | undefined;
  /** Whether a check has found the follower without the current high watermark, and no entry was sent since. */
  isStale = false;
  isEnded = false;
  readonly #stream: SenderStream;
  readonly #stopListening: () => void;
  #sentHighWatermark = -1;
  #sentLogStart = -1;
  #sentCleaning: ReplicaCleaning | undefined;

  /**
   * Starts sending one partition to one follower.
   * @param next the follower's log end. Its log matches the leader's up to there.
   */
  constructor(
    stream: SenderStream,
    subject: ReplicationSubject,
    partition: Partition,
    leadership: Leadership,
    next: Offset,
  ) {
    this.#stream = stream;
    this.subject = subject;
    this.partition = partition;
    this.leadership = leadership;
    this.next = next;
    this.#stopListening = leadership.listen(this);
  }

  appended(batch: Uint8Array, baseOffset: Offset, end: Offset): void {
    this.appendedBytes += batch.length;
    // A caught-up follower gets the appended buffer directly. Others are served from the log.
    if (this.next !== baseOffset || this.isReading || !this.#stream.acceptsBatches) return this.#stream.enqueue(this);
    this.next = end;
    this.#stream.put(this, [keep(batch)], batch.length);
  }

  watermarksMoved(): void {
    this.#stream.watermarksMoved(this);
  }

  ended(): void {
    this.#stream.ended(this);
  }

  get follower(): NodeId {
    return this.#stream.follower;
  }

  /**
   * Whether a write's commit may depend on this follower. A follower that lacks a committed record is not in the
   * ISR and cannot join it. Below min ISR, writes wait for any follower.
   */
  get isAwaited(): boolean {
    return this.next >= this.leadership.highWatermark || this.leadership.tooFewInSync !== undefined;
  }

  get rates(): CopyRates | undefined {
    return this.isAwaited ? undefined : this.#stream.ratesOf(this.subject.id);
  }

  resume(): void {
    this.isHeld = false;
    this.#stream.enqueue(this);
  }

  /** Whether the log start or the replicas' compaction progress has changed since it was last sent. */
  get hasUnsentDeletions(): boolean {
    return this.#sentCleaning !== this.leadership.cleaning || this.#sentLogStart !== this.partition.log.logStart;
  }

  /** Whether the current watermarks have been sent. */
  get isUpToDate(): boolean {
    return this.#sentHighWatermark === this.leadership.highWatermark && !this.hasUnsentDeletions;
  }

  /**
   * Builds this partition's entry for the next replication message, from its pending batches, which it clears, and
   * its current watermarks.
   */
  takeEntry(): LeaderEntry & { readonly kind: "batches" } {
    const { chunks, byteLength, writeTimes } = this;
    const { highWatermark, cleaning } = this.leadership;
    const { logStart } = this.partition.log;
    this.chunks = [];
    this.byteLength = 0;
    this.writeTimes = undefined;
    this.isInMessage = false;
    this.isStale = false;
    this.#sentHighWatermark = highWatermark;
    this.#sentLogStart = logStart;
    this.#sentCleaning = cleaning;
    const { id, leaderEpoch, generation } = this.subject;
    const entry = {
      kind: "batches",
      id,
      leaderEpoch,
      generation,
      highWatermark,
      logStart,
      chunks,
      byteLength,
    } as const;
    const whole = cleaning === undefined ? entry : { ...entry, cleaning };
    return writeTimes === undefined ? whole : { ...whole, writeTimes };
  }

  end(): void {
    this.isEnded = true;
    this.#stopListening();
  }
}
