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
  /** Unsettled batches sent in the current sequence run, in order. At most `inFlightMax`. */
  sent: PendingBatch[] = [];
  /** Batches awaiting a sequence number, in order. The last may still be open. */
  waiting: PendingBatch[] = [];
  run: SequenceRun | undefined;
  inFlight = 0;
  readonly retry: RetryState;
  /** The last retriable failure. An ack clears it. */
  lastFailure: Failure | undefined;
  /** The wait that began with the first retriable failure. It ends when a batch settles. */
  #wait: Wait | undefined;
  /** The stream of the last ack. Its broker has this producer's state, so pipelining there is safe. */
  confirmedOn: object | undefined;
  /** With `stopOnError`: the first failure. */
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

  get isActive(): boolean {
    return this.sent.length > 0 || this.waiting.length > 0;
  }

  noteFailure(failure: Failure): void {
    this.lastFailure = failure;
    if (!this.isActive) return;
    this.#wait ??= this.#options.waits.track(`a producer is waiting to write to ${this.topic}`);
    this.#wait.retrying(failure);
  }

  seal(batch: PendingBatch, number: BatchSequence | undefined, codec: Codec = this.#options.codec): void {
    const { builders, compression } = this.#options;
    const builder = batch.seal(number, codec, compression, this.#options.isTransactional);
    if (builder === undefined) return;
    builders.put(builder);
    this.#owner.charged(batch.bytes!.length - batch.chargedBytes);
    batch.chargedBytes = batch.bytes!.length;
  }

  startAttempt(nowMs: number, batch: PendingBatch, attempt: Attempt): PendingBatch {
    batch.startAttempt(attempt, nowMs);
    this.inFlight += 1;
    return batch;
  }

  /**
   * Marks a batch's attempt as no longer in flight.
   * @returns false if the attempt is obsolete, because the batch was settled or resent.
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
   * Fails the batches that may be stored under the topic id `to`. That topic was wrongly thought deleted, and may
   * hold them under discarded sequence numbers.
   */
  failInDoubt(to: TopicId): void {
    const failure: Failure = {
      code: "UNKNOWN_TOPIC_ID",
      message: "stale metadata changed the topic id before the batch was acknowledged",
    };
    for (const batch of this.waiting.filter(({ inDoubtTopicIds }) => inDoubtTopicIds?.includes(to)))
      this.fail(batch, failure);
  }

  /** Requeues the batches after an abandoned one, unless a new sequence number could duplicate them. */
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

  removeSent(batch: PendingBatch): void {
    const at = this.sent.indexOf(batch);
    if (at >= 0) this.sent.splice(at, 1);
  }

  succeed(batch: PendingBatch, stored: AppendResult): void {
    const waiters = batch.waiters ?? [];
    if (this.#options.acks !== "none" && !batch.isBufferShared) this.#options.builders.recycle(batch.bytes!);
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
    batch.release();
    this.#owner.settled(batch, error);
  }
}
