// One partition's batches, from append to ack: decides what to send and when. It does no I/O.
// Failed sends are handled in batch-retries.ts, and the sequence rules are in idempotence.ts.

import type { Acks, ProduceResult, ProducerIdentity } from "@varve/api";
import type { Failure, TopicId } from "@varve/model";
import type { BatchBuilder } from "@varve/record";
import { silentMsMax } from "../../base/retries/retry-state.ts";
import { type BatchFormat, joinedFormat } from "./batch-format.ts";
import { endsTooSoon, intakeEndMs } from "./batch-intake.ts";
import { BatchRetries } from "./batch-retries.ts";
import { BatchSplitter } from "./batch-splitter.ts";
import { SequenceRun } from "./idempotence.ts";
import type { OutgoingRecord } from "./outgoing-record.ts";
import { type Attempt, PendingBatch } from "./pending-batch.ts";
import type { QueueOptions, QueueOwner } from "./queue-owner.ts";
import { noEpochFailure, timeoutFailure } from "./settlement.ts";
import { UnsettledBatches } from "./unsettled-batches.ts";
import type { WholeBatch } from "./whole-batch.ts";

/**
 * After this long without an ack for a partition, the producer keeps only one batch in flight there until the next
 * ack. The broker may have expired the producer's sequence state meanwhile.
 */
const quietMsMax = 60_000;

/** The part of an {@link OutgoingRecord} that goes into a batch. */
type AppendedRecord = Pick<OutgoingRecord, "timestamp" | "key" | "value" | "headers" | "settled" | "ticket" | "format">;

export class BatchQueue {
  readonly topic: string;
  readonly partition: number;
  readonly splitter: BatchSplitter;
  /**
   * Whether the topic has grown since records were placed here by key. The queue then only retries what it has sent,
   * and its other batches wait for `evictOutgrown`.
   */
  isOutgrown = false;
  readonly #options: QueueOptions;
  readonly #owner: QueueOwner;
  readonly #batches: UnsettledBatches;
  readonly #retries: BatchRetries;
  #ordinal = 0;
  /**
   * The total size of a group of records that must share one batch, while the first of them is being appended;
   * otherwise 0. A new batch is started if the group does not fit the current one.
   */
  #wholeBytes = 0;
  #confirmedMs = Number.NEGATIVE_INFINITY;
  /**
   * The monotonic time of the producer's last ack in any partition, from which this partition's delivery timeouts
   * are extended. It is not updated while this partition's own sends are failing.
   */
  #progressMs = Number.NEGATIVE_INFINITY;

  constructor(topic: string, partition: number, options: QueueOptions, owner: QueueOwner) {
    this.topic = topic;
    this.partition = partition;
    this.#options = options;
    this.#owner = owner;
    this.splitter = new BatchSplitter(options);
    this.#batches = new UnsettledBatches(this, options, owner);
    this.#retries = new BatchRetries(this, this.#batches, options, owner);
  }

  get lastFailure(): Failure | undefined {
    return this.#batches.lastFailure;
  }

  /** Whether this partition has a batch that has neither been acknowledged nor failed. */
  get isActive(): boolean {
    return this.#batches.isActive;
  }

  /**
   * Whether all further records for this partition fail, because a batch has failed and the producer has
   * `stopOnError`.
   */
  get isStopped(): boolean {
    return this.#batches.stoppedBy !== undefined;
  }

  /** What the partition's batches count in the producer's buffer. */
  get bytes(): number {
    return this.#batches.bytes;
  }

  /** Whether the partition has batches, and its last attempt has failed. */
  get isStuck(): boolean {
    return this.lastFailure !== undefined && this.isActive;
  }

  /** Whether an unsettled batch has a record that was placed by key. */
  get hasKeyedBatch(): boolean {
    return this.#batches.sent.some(isPlacedByKey) || this.#batches.waiting.some(isPlacedByKey);
  }

  get isDrained(): boolean {
    return this.#batches.bytes === 0;
  }

  /** Whether the partition has no batch, or only one that still accepts records. */
  get isFillingFirst(): boolean {
    const last = this.lastBatch;
    return this.#batches.bytes === (last?.builder === undefined ? 0 : last.chargedBytes);
  }

  /**
   * The acks of the next batch that will be sent. One without acks has no sequence number, so it could overtake a
   * resent batch. It therefore gets acks "leader" while others are unacknowledged.
   */
  get nextAcks(): Acks | undefined {
    const { sent, waiting } = this.#batches;
    const acks = (sent.find(isResend) ?? waiting[0])?.format.acks;
    return acks === "none" && sent.length > 0 ? "leader" : acks;
  }

  get sequenceRun(): SequenceRun | undefined {
    return this.#batches.run;
  }

  get isLeaderSuspect(): boolean {
    return this.#batches.retry.suspectSinceMs !== undefined;
  }

  /** When the oldest batch in flight was sent. */
  get inFlightSinceMs(): number | undefined {
    const first = this.#batches.sent[0];
    return first?.state === "in-flight" ? first.sentMs : undefined;
  }

  /**
   * Appends a record to the partition's last batch, or to a new one.
   * @param deadlineMs the record's delivery deadline, if it has already waited elsewhere.
   * @throws {ClusterError} MESSAGE_TOO_LARGE, INVALID_TIMESTAMP. The record is then not appended.
   */
  append(record: AppendedRecord, generation: number, deadlineMs?: number): void {
    const { timestamp, key, value, headers, format } = record;
    let batch = this.#batches.waiting.at(-1);
    let builder = batch?.builder;
    const needsNewBatch =
      batch === undefined || batch.generation < generation || endsTooSoon(batch, deadlineMs, this.#options);
    if (
      batch === undefined ||
      builder === undefined ||
      needsNewBatch ||
      (this.#wholeBytes > 0 && !this.#options.builders.fits(this.#wholeBytes, builder.sizeBytes)) ||
      !builder.append(timestamp, key, value, headers)
    ) {
      batch = this.#open(generation, deadlineMs, builder, format);
      builder = batch.builder!;
      try {
        builder.append(timestamp, key, value, headers);
      } catch (error) {
        this.#options.builders.put(builder);
        throw error;
      }
      this.#ordinal += 1;
      batch.stoppedBy = this.#batches.stoppedBy;
      this.#batches.waiting.push(batch);
    }
    const neededBytes = this.#options.builders.heldBytes(builder);
    if (neededBytes > batch.chargedBytes) this.#batches.charge(batch, neededBytes);
    if (batch.format !== format) batch.format = joinedFormat(batch.format, format);
    batch.trackRecord(timestamp, record.settled, record.ticket, key !== null);
    this.#wholeBytes = 0;
  }

  /**
   * Appends records so that they share a batch, and are never split apart.
   * @param entry has their timestamp, format and ticket. Its callback gets the first record's result.
   */
  appendWhole(entry: AppendedRecord, { records, bytes }: WholeBatch, generation: number, deadlineMs?: number): void {
    const { timestamp, format, ticket } = entry;
    this.#wholeBytes = bytes;
    for (const [at, { key, value, headers }] of records.entries()) {
      // Without a callback, the other records would fail the next `flush`.
      const settled = at === 0 ? entry.settled : entry.settled && ignoreOutcome;
      this.append({ timestamp, key, value, headers, settled, ticket, format }, generation, deadlineMs);
    }
    this.lastBatch!.joinLast(records.length);
    if (!this.#options.builders.fits(bytes)) this.#batches.seal(this.lastBatch!, undefined);
  }

  /** The last batch, which holds the most recently appended record. */
  get lastBatch(): PendingBatch | undefined {
    return this.#batches.waiting.at(-1);
  }

  /** An upper bound on the size of the next batch that will be sent for this partition. */
  get nextBytes(): number {
    let bytes = this.#batches.waiting[0]?.sizeBytes ?? 0;
    for (const batch of this.#batches.sent) if (batch.state === "resend") bytes = Math.max(bytes, batch.sizeBytes);
    return bytes;
  }

  get firstWaiting(): PendingBatch | undefined {
    return this.#batches.waiting[0];
  }

  /**
   * Returns the next sendable batch, if any, and marks it in flight.
   * @param topicId the topic's current id.
   * @param attempt identifies this send in `onResponse` and `lost`.
   * @param producer undefined if the producer is not idempotent.
   */
  next(
    nowMs: number,
    topicId: TopicId,
    attempt: Attempt,
    producer: ProducerIdentity | undefined,
  ): PendingBatch | undefined {
    if (nowMs < this.#batches.retry.retryAtMs) return undefined;
    if (this.#options.isTransactional && this.#batches.run?.isOutdated(producer!))
      this.#batches.run = this.#batches.confirmedOn = undefined;
    if (this.#batches.run !== undefined && this.#batches.run.topicId !== topicId)
      this.#batches.changeTopicId(this.#batches.run.topicId, topicId);
    const acks = this.nextAcks;
    if (acks === undefined) return undefined;
    if (acks !== "none" && this.#batches.inFlight >= this.#window(nowMs, attempt.stream, producer !== undefined))
      return undefined;
    const resend = this.#batches.sent.find(isResend);
    if (resend !== undefined) return this.#batches.startAttempt(nowMs, resend, attempt);
    if (this.isOutgrown) return undefined;
    if (acks !== "none" && !this.#ensureRun(topicId, producer)) return undefined;
    const batch = this.#batches.waiting[0];
    if (batch === undefined || isDoomed(batch) || !this.#isDue(batch, nowMs)) return undefined;
    if (this.splitter.mustRebuild(batch)) {
      this.#rebuildFirst(batch);
      return this.next(nowMs, topicId, attempt, producer);
    }
    // The broker deduplicates only its latest batches. The oldest unacked one must stay among them,
    // even if later ones are acked.
    if (batch.ordinal - (this.#batches.sent[0]?.ordinal ?? batch.ordinal) >= this.#options.inFlightMax)
      return undefined;
    this.#batches.waiting.shift();
    if (acks !== batch.format.acks) batch.format = { ...batch.format, acks };
    if (acks === "none") this.#batches.seal(batch, undefined);
    else {
      this.#batches.seal(batch, this.#batches.run!.allocate(batch.builder?.recordCount ?? batch.recordCount));
      this.#batches.sent.push(batch);
    }
    return this.#batches.startAttempt(nowMs, batch, attempt);
  }

  /**
   * Returns the monotonic time at which this partition next needs attention, as when a linger, a backoff or a
   * delivery timeout ends. Undefined if it has no batches.
   */
  wakeMs(nowMs: number): number | undefined {
    const first = this.#batches.sent[0] ?? this.#batches.waiting[0];
    if (first === undefined) return undefined;
    const open = this.#batches.waiting[0];
    const { retryAtMs } = this.#batches.retry;
    const sentMs = this.inFlightSinceMs;
    if (open !== undefined && isDoomed(open)) return nowMs;
    let wakeMs = Math.min(
      this.extended(first.deadlineMs),
      this.extended((open ?? first).deadlineMs),
      intakeEndMs(this.lastBatch, this.#options),
    );
    if (retryAtMs > nowMs) wakeMs = Math.min(wakeMs, retryAtMs);
    if (sentMs !== undefined) wakeMs = Math.min(wakeMs, (sentMs + silentMsMax > nowMs ? sentMs : nowMs) + silentMsMax);
    if (open !== undefined && !this.#isDue(open, nowMs))
      wakeMs = Math.min(wakeMs, open.createdMs + this.#options.lingerMs);
    return wakeMs;
  }

  /** Since when the leader has been stale, unreachable or silent. Undefined if it is healthy. */
  suspectSinceMs(nowMs: number): number | undefined {
    const sentMs = this.inFlightSinceMs;
    if (sentMs !== undefined && nowMs - sentMs >= silentMsMax) this.suspectLeader(sentMs);
    return this.#batches.retry.suspectSinceMs;
  }

  onResponse(nowMs: number, batch: PendingBatch, result: ProduceResult, attempt: Attempt): void {
    if (!this.#batches.endAttempt(batch, attempt)) return;
    if (result.kind === "failed" && result.failure.code !== "DUPLICATE_SEQUENCE_NUMBER") {
      this.#retries.onError(nowMs, batch, result.failure);
      return;
    }
    this.#batches.confirmedOn = attempt.stream;
    this.#confirmedMs = nowMs;
    this.#batches.run?.stored(batch);
    this.#batches.removeSent(batch);
    this.#batches.succeed(batch, result.kind === "stored" ? result : undefined);
  }

  /** Handles an attempt whose stream closed or whose request timed out before a response arrived. */
  lost(nowMs: number, batch: PendingBatch, failure: Failure, attempt: Attempt): void {
    if (!this.#batches.endAttempt(batch, attempt)) return;
    batch.doubt();
    this.suspectLeader(nowMs);
    this.#retries.retry(nowMs, batch, failure);
  }

  /** Handles an attempt that the broker did not execute, because it rejected the stream. */
  notExecuted(batch: PendingBatch, attempt: Attempt): void {
    if (this.#batches.endAttempt(batch, attempt)) this.#batches.confirmedOn = undefined;
  }

  /**
   * Fails all of this partition's batches because the client was denied access, with `failure` as the cause. Later
   * records are accepted, in case access is granted.
   */
  deny(failure: Failure): void {
    this.#batches.lastFailure = failure;
    this.failAll(failure);
    this.#batches.lastFailure = undefined;
  }

  /** Marks a batch as succeeded once the transport has taken it. Only for acks "none". */
  handedOver(batch: PendingBatch): void {
    this.#batches.inFlight -= 1;
    this.#batches.succeed(batch, undefined);
  }

  /**
   * Handles a change of leader or leader epoch. Resends in-flight batches, since the old leader may never respond,
   * and ignores its late responses.
   */
  leaderChanged(nowMs: number): void {
    this.#batches.retry.reset();
    this.#batches.confirmedOn = undefined;
    const failure: Failure = {
      code: "NOT_LEADER_OR_FOLLOWER",
      message: "the leader changed before the batch was acknowledged",
    };
    for (const batch of this.#batches.sent.filter(({ state }) => state === "in-flight")) {
      // The batch may have failed along with an earlier one in this loop.
      if (!this.#batches.endAttempt(batch, batch.attempt)) continue;
      batch.doubt();
      batch.isBufferShared = true;
      this.#retries.retry(nowMs, batch, failure);
    }
  }

  /**
   * Notes that this partition's leader is unknown or cannot be reached, and keeps `failure` as the cause for a
   * later timeout.
   * @returns true if the leader was considered healthy until now.
   */
  unreachable(nowMs: number, failure: Failure): boolean {
    const isNew = !this.isLeaderSuspect;
    this.#batches.noteFailure(failure);
    this.suspectLeader(nowMs);
    return isNew;
  }

  /**
   * Fails the batches that have timed out, or that are marked to fail instead of being sent. Also closes the last
   * batch to new records if it has been open too long.
   */
  expire(nowMs: number): void {
    if (intakeEndMs(this.lastBatch, this.#options) <= nowMs) this.#batches.seal(this.lastBatch!, undefined);
    for (let first = this.#batches.waiting[0]; first !== undefined && isDoomed(first); first = this.#batches.waiting[0])
      this.#batches.fail(first, first.failure ?? first.stoppedBy!);
    const isLate = (batch: PendingBatch) => this.extended(batch.deadlineMs) <= nowMs;
    const late = [...this.#batches.sent.filter(isLate), ...this.#batches.waiting.filter(isLate)];
    if (late.length === 0) return;
    const failure = timeoutFailure(this.#options.deliveryTimeoutMs, this.#batches.lastFailure);
    for (const batch of late) this.#batches.fail(batch, failure);
  }

  failAll(failure: Failure): void {
    for (const batch of [...this.#batches.sent, ...this.#batches.waiting]) this.#batches.fail(batch, failure);
  }

  /**
   * Removes this partition's unacknowledged batches, after the topic was recreated with another partition count.
   * @returns those batches, encoded and in order. The caller must assign their records to partitions again.
   */
  evict(nowMs: number, topicId: TopicId): readonly PendingBatch[] {
    this.isOutgrown = false;
    this.leaderChanged(nowMs);
    if (this.#batches.run !== undefined && this.#batches.run.topicId !== topicId)
      this.#batches.changeTopicId(this.#batches.run.topicId, topicId);
    this.#batches.failInDoubt(topicId);
    return this.#batches.evictWaiting();
  }

  /**
   * Removes the unsent batches of a queue that `isOutgrown`, as `evict` does.
   * @returns undefined while a batch with keyed records may yet be stored, since they must not overtake it.
   */
  evictOutgrown(): readonly PendingBatch[] | undefined {
    if (this.#batches.sent.some(isPlacedByKey)) return undefined;
    this.isOutgrown = false;
    return this.#batches.evictWaiting();
  }

  /**
   * Returns the monotonic time at which a record of this partition times out. Acks in other partitions extend its
   * own deadline, but only while this partition's sends are not failing.
   */
  extended(deadlineMs: number): number {
    if (this.#batches.lastFailure === undefined) this.#progressMs = this.#options.progressMs();
    return Math.max(deadlineMs, this.#progressMs + this.#options.deliveryTimeoutMs);
  }

  #rebuildFirst(batch: PendingBatch): void {
    this.#batches.seal(batch, undefined, "none");
    const parts = this.splitter.rebuild(batch);
    this.#batches.waiting = parts.concat(this.#batches.waiting.slice(1));
    this.#ordinal = batch.ordinal;
    for (const waiting of this.#batches.waiting) waiting.ordinal = this.#ordinal++;
    this.#batches.bytes += parts.reduce((sum, part) => sum + part.chargedBytes, -batch.chargedBytes);
    batch.release();
    this.#owner.split(batch, parts);
  }

  /** Makes the sender refresh the partition's metadata. */
  suspectLeader(sinceMs: number): void {
    if (this.isLeaderSuspect) return;
    this.#batches.retry.suspectLeader(sinceMs);
    this.#owner.leaderSuspected(this);
  }

  #open(
    generation: number,
    deadlineMs: number | undefined,
    previous: BatchBuilder | undefined,
    format: BatchFormat,
  ): PendingBatch {
    const { builders, deliveryTimeoutMs, now } = this.#options;
    const nowMs = now();
    const builder = this.#wholeBytes > 0 ? builders.takeWhole(this.#wholeBytes) : builders.take(previous?.sizeBytes);
    const dueMs = deadlineMs ?? nowMs + deliveryTimeoutMs;
    return new PendingBatch(this.#ordinal, nowMs, dueMs, builder, 0, generation, format);
  }

  /**
   * Returns how many of this partition's batches may be in flight. An idempotent producer sends one at a time,
   * until a recent ack on this stream shows that the broker knows its sequence number.
   */
  #window(nowMs: number, stream: object, isIdempotent: boolean): number {
    const isConfirmed = this.#batches.confirmedOn === stream && nowMs - this.#confirmedMs <= quietMsMax;
    return isIdempotent && isConfirmed ? this.#options.inFlightMax : 1;
  }

  #isDue(batch: PendingBatch, nowMs: number): boolean {
    const isClosed = batch.builder === undefined || this.#batches.waiting.length > 1;
    return (
      isClosed || batch.generation < this.#options.generation() || nowMs >= batch.createdMs + this.#options.lingerMs
    );
  }

  /**
   * Makes sure that the partition's next batch can get a valid sequence number. After a gap in the sequence, or a
   * new topic id or producer id, it restarts the numbering, if needed in a new producer epoch.
   * @returns false while batches with the old numbering await their outcome, or if the producer epochs are used
   * up.
   */
  #ensureRun(topicId: TopicId, producer: ProducerIdentity | undefined): boolean {
    this.#batches.run ??= new SequenceRun(
      topicId,
      producer?.producerId,
      Math.max(producer?.producerEpoch ?? 0, this.#owner.firstEpoch),
      0,
    );
    if (!this.#batches.run.isBroken && this.#batches.run.matches(topicId, producer?.producerId)) return true;
    if (this.#batches.sent.length > 0) return false;
    const next = this.#batches.run.successor(topicId, producer?.producerId);
    if (next === undefined || (this.#options.isTransactional && next.isOutdated(producer!))) {
      this.#owner.failed(noEpochFailure(this, this.#options.isTransactional));
      return false;
    }
    this.#batches.run = next;
    this.#batches.confirmedOn = undefined;
    return true;
  }
}

function isResend({ state }: PendingBatch): boolean {
  return state === "resend";
}

function isPlacedByKey(batch: PendingBatch): boolean {
  return batch.isPlacedByKey;
}

function ignoreOutcome(): void {}

function isDoomed(batch: PendingBatch): boolean {
  return batch.failure !== undefined || batch.stoppedBy !== undefined;
}
