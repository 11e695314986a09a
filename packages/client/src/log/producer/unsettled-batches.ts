// One partition's unsettled batches, and their moves between waiting, in flight and settled.
// batch-queue.ts decides which move to make.

import type { Codec, Failure, TopicId } from "@varve/model";
import type { DeliveryError, DeliveryOutcome } from "../../base/errors/errors.ts";
import { RetryState } from "../../base/retries/retry-state.ts";
import type { Wait } from "../../base/retries/wait-warnings.ts";
import type { SequenceRun } from "./idempotence.ts";
import type { Attempt, BatchSequence, PendingBatch } from "./pending-batch.ts";
import type { QueueOptions, QueueOwner } from "./queue-owner.ts";
import type { PartitionName } from "./settlement.ts";
import { type AppendResult, deliveryError, notifyStored, skippedError } from "./settlement.ts";

export class UnsettledBatches {
  /**
   * The partition's batches that have been sent with their current sequence numbers, and have neither been
   * acknowledged nor failed, in order. At most `inFlightMax`.
   */
  sent: PendingBatch[] = [];
  /**
   * The partition's batches that have yet to get a sequence number and be sent, in order. The last may still
   * accept records.
   */
  waiting: PendingBatch[] = [];
  run: SequenceRun | undefined;
  inFlight = 0;
  #bytes = 0;
  readonly retry: RetryState;
  #lastFailure: Failure | undefined;
  /**
   * Tracks how long this partition has been retrying, to warn the application if that lasts. Set at the first
   * retriable failure, and cleared when a batch is acknowledged or fails.
   */
  #wait: Wait | undefined;
  /**
   * The produce stream on which this partition's last ack arrived. That broker knows the producer's sequence
   * number, so several batches may be in flight on this stream.
   */
  confirmedOn: object | undefined;
  /** With `stopOnError`: the failure of the partition's first failed batch, because of which all later batches fail. */
  stoppedBy: Failure | undefined;
  readonly topic: string;
  readonly partition: number;
  readonly #options: QueueOptions;
  readonly #owner: QueueOwner;

  constructor({ topic, partition }: PartitionName, options: QueueOptions, owner: QueueOwner) {
    this.topic = topic;
    this.partition = partition;
    this.#options = options;
    this.#owner = owner;
    this.retry = new RetryState(options.backoff);
  }

  /** The last retriable failure. An ack clears it. While there is one, the partition is *stuck*. */
  get lastFailure(): Failure | undefined {
    return this.#lastFailure;
  }

  set lastFailure(failure: Failure | undefined) {
    if ((failure === undefined) !== (this.#lastFailure === undefined))
      this.#owner.stuckBytes += failure === undefined ? -this.#bytes : this.#bytes;
    this.#lastFailure = failure;
  }

  /** What the partition's batches count in the producer's buffer. */
  get bytes(): number {
    return this.#bytes;
  }

  set bytes(bytes: number) {
    if (this.#lastFailure !== undefined) this.#owner.stuckBytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }

  get isActive(): boolean {
    return this.sent.length > 0 || this.waiting.length > 0;
  }

  noteFailure(failure: Failure): void {
    this.lastFailure = failure;
    if (!this.isActive) return;
    this.#wait ??= this.#options.waits.track(`a producer is waiting to write to ${this.topic}`);
    this.#wait.retrying(failure);
  }

  seal(batch: PendingBatch, number: BatchSequence | undefined, codec: Codec = batch.format.codec): void {
    const { builders, compression } = this.#options;
    const builder = batch.seal(number, codec, compression, this.#options);
    if (builder === undefined) return;
    builders.put(builder);
    this.charge(batch, batch.bytes!.length);
  }

  /** Sets what a batch counts in the producer's buffer. */
  charge(batch: PendingBatch, bytes: number): void {
    const addedBytes = bytes - batch.chargedBytes;
    batch.chargedBytes = bytes;
    this.bytes += addedBytes;
    this.#owner.charged(addedBytes);
  }

  startAttempt(nowMs: number, batch: PendingBatch, attempt: Attempt): PendingBatch {
    batch.startAttempt(attempt, nowMs);
    this.inFlight += 1;
    return batch;
  }

  /**
   * Marks an attempt to send a batch as no longer in flight.
   * @returns false if the attempt is obsolete, because the batch has since been acknowledged, failed or resent.
   */
  endAttempt(batch: PendingBatch, attempt: Attempt | undefined): boolean {
    if (batch.state !== "in-flight" || batch.attempt !== attempt) return false;
    batch.state = "resend";
    this.inFlight -= 1;
    return true;
  }

  /** Moves the unacked batches to a recreated topic, even if the old topic stored them. */
  changeTopicId(from: TopicId, to: TopicId): void {
    for (const batch of this.sent.filter(({ state }) => state === "resend")) {
      if (batch.isInDoubt) batch.inDoubtTopicIds = [...(batch.inDoubtTopicIds ?? []), from];
      this.requeue(batch);
    }
    this.failInDoubt(to);
  }

  /**
   * Fails the batches that had an unknown outcome under the topic id `to`, when metadata switches back to that id.
   * The topic was wrongly thought deleted and may already hold them, so sending them with new sequence numbers
   * could duplicate them.
   */
  failInDoubt(to: TopicId): void {
    const failure: Failure = {
      code: "UNKNOWN_TOPIC_ID",
      message: "stale metadata changed the topic id before the batch was acknowledged",
    };
    for (const batch of this.waiting.filter(({ inDoubtTopicIds }) => inDoubtTopicIds?.includes(to)))
      this.fail(batch, failure);
  }

  /**
   * Queues batches for new sequence numbers, after an earlier batch has left a gap in the sequence. A batch that
   * may already be stored keeps its number, since a new one could duplicate it.
   */
  requeueAfterBreak(): void {
    const run = this.run!;
    for (const batch of this.sent.filter(({ state }) => state === "resend"))
      if (run.retryAction(batch) === "resequence") this.requeue(batch);
  }

  requeue(batch: PendingBatch): void {
    this.run!.requeue(batch);
    this.removeSent(batch);
    batch.state = "waiting";
    let at = 0;
    while (at < this.waiting.length && this.waiting[at]!.ordinal < batch.ordinal) at += 1;
    this.waiting.splice(at, 0, batch);
  }

  /** Removes the waiting batches that are not stopped, and returns them encoded and in order. */
  evictWaiting(): readonly PendingBatch[] {
    const evicted = this.waiting.filter(({ stoppedBy }) => stoppedBy === undefined);
    this.waiting = this.waiting.filter(({ stoppedBy }) => stoppedBy !== undefined);
    for (const batch of evicted) {
      this.seal(batch, undefined, "none");
      this.bytes -= batch.chargedBytes;
    }
    if (this.isActive) return evicted;
    // With nothing left to send, no ack would ever clear the retry state.
    this.retry.reset();
    this.lastFailure = this.#wait = undefined;
    return evicted;
  }

  removeSent(batch: PendingBatch): void {
    const at = this.sent.indexOf(batch);
    if (at >= 0) this.sent.splice(at, 1);
  }

  succeed(batch: PendingBatch, stored: AppendResult): void {
    const waiters = batch.waiters ?? [];
    if (batch.format.acks !== "none" && !batch.isBufferShared) this.#options.builders.recycle(batch.bytes!);
    this.retry.reset();
    this.lastFailure = undefined;
    this.#release(batch, undefined);
    notifyStored(waiters, this, stored, batch.leaderEpoch);
  }

  fail(batch: PendingBatch, failure: Failure): void {
    if (batch.state === "settled") return;
    if (this.#options.stopOnError && batch.stoppedBy === undefined) {
      this.stoppedBy ??= failure;
      for (const other of [...this.sent, ...this.waiting])
        if (other.ordinal > batch.ordinal) other.stoppedBy ??= failure;
    }
    const isInFlight = batch.state === "in-flight";
    const wasNumbered = this.sent.includes(batch);
    const outcome: DeliveryOutcome =
      batch.isInDoubt || isInFlight || batch.inDoubtTopicIds !== undefined ? "unknown" : "refused";
    if (isInFlight) this.inFlight -= 1;
    if (wasNumbered) {
      this.run!.abandon(batch, outcome === "refused");
      this.removeSent(batch);
      this.confirmedOn = undefined;
      this.requeueAfterBreak();
    } else {
      const at = this.waiting.indexOf(batch);
      if (at >= 0) this.waiting.splice(at, 1);
    }
    // With nothing left to send, no ack would ever clear the retry state.
    if (!this.isActive) this.retry.reset();
    const error =
      batch.stoppedBy !== undefined && outcome === "refused"
        ? skippedError(this.topic, this.partition, batch.stoppedBy)
        : deliveryError(this, failure, outcome, this.lastFailure);
    const waiters = batch.waiters ?? [];
    this.#release(batch, error);
    for (const { settled } of waiters) settled(error, undefined);
  }

  #release(batch: PendingBatch, error: DeliveryError | undefined): void {
    this.#wait = undefined;
    if (batch.builder !== undefined) this.#options.builders.put(batch.builder);
    this.bytes -= batch.chargedBytes;
    batch.release();
    this.#owner.settled(batch, error);
  }
}
