// Decides what becomes of a batch whose send has failed: retry, resequence, split or fail.

import { errorTable, type Failure } from "@varve/model";
import { isStaleMetadataError } from "../../connection/metadata/stale-metadata.ts";
import type { BatchSplitter } from "./batch-splitter.ts";
import { isNotAppended, isSequenceGap } from "./idempotence.ts";
import type { PendingBatch } from "./pending-batch.ts";
import type { QueueOptions, QueueOwner } from "./queue-owner.ts";
import { blamesRecords, sizeLimitOf } from "./rejections.ts";
import type { UnsettledBatches } from "./unsettled-batches.ts";

/**
 * The parts of a partition's queue of batches (`BatchQueue`) that are needed to retry, split or fail a batch after
 * a failed send.
 */
interface RetryingQueue {
  readonly splitter: BatchSplitter;
  readonly isOutgrown: boolean;
  expire(nowMs: number): void;
  suspectLeader(sinceMs: number): void;
}

/**
 * Decides whether a batch whose send has failed is retried, renumbered, split or failed. It serves one partition,
 * and has no state of its own.
 */
export class BatchRetries {
  readonly #queue: RetryingQueue;
  readonly #batches: UnsettledBatches;
  readonly #options: QueueOptions;
  readonly #owner: QueueOwner;

  constructor(queue: RetryingQueue, batches: UnsettledBatches, options: QueueOptions, owner: QueueOwner) {
    this.#queue = queue;
    this.#batches = batches;
    this.#options = options;
    this.#owner = owner;
  }

  /** Retries, splits or fails a batch that the broker has rejected. */
  onError(nowMs: number, batch: PendingBatch, failure: Failure): void {
    const { code } = failure;
    const isDiskFull = failure.details?.reason === "disk-full";
    if (!isNotAppended(code) && !isDiskFull) batch.doubt();
    // A growth ends within moments, so the backoff must not lengthen.
    if (failure.details?.reason === "topic-growing") this.#batches.retry.reset();
    // Until a lookup shows the new partitions, the batch is retried like any other after stale metadata.
    if (failure.details?.reason === "topic-grown" && this.#queue.isOutgrown) this.#onOutgrown(batch);
    else if (isSequenceGap(code)) this.#onSequenceGap(nowMs, batch, failure);
    else if (code === "INVALID_PRODUCER_EPOCH") this.#owner.failed(failure);
    else if (isDiskFull && nowMs - batch.createdMs >= this.#options.fullDiskTimeoutMs)
      this.#batches.fail(batch, failure);
    else if (errorTable[code].retriable) {
      this.#batches.retry.backOff(nowMs);
      if (isStaleMetadataError(code)) this.#queue.suspectLeader(nowMs);
      this.retry(nowMs, batch, failure);
    } else if (blamesRecords(failure)) this.#onRecordsRejected(batch, failure);
    else this.#batches.fail(batch, failure);
  }

  /** Frees the sequence numbers of a batch that was placed under a former partition count, and of those behind it. */
  #onOutgrown(batch: PendingBatch): void {
    for (const later of this.#batches.sent.slice(this.#batches.sent.indexOf(batch))) {
      if (!later.isInDoubt) continue;
      // Without a sequence number, the leader cannot tell whether an earlier attempt was stored.
      if (later.number === undefined) later.inDoubtTopicIds ??= [];
      // The leader rejects these attempts if they still arrive, so they need no epoch bump, which would abort a
      // transaction.
      if (later.isPlacedByKey || later.doubtEpoch < batch.leaderEpoch!) later.isInDoubt = false;
    }
    this.#batches.confirmedOn = undefined;
    this.#batches.requeue(batch);
    this.#batches.requeueAfterBreak();
  }

  #onRecordsRejected(batch: PendingBatch, failure: Failure): void {
    this.#queue.splitter.setLimit(sizeLimitOf(failure), batch.sentMs);
    // An attempt with an unknown outcome may have been stored under other topic settings.
    const mayBeStored = batch.isInDoubt && this.#batches.run!.retryAction(batch) === "resend";
    const isFinal = batch.isWhole || batch.recordCount === 1;
    if (mayBeStored || isFinal) return this.#batches.fail(batch, this.#queue.splitter.explain(batch, failure));
    batch.rejection = failure;
    this.#batches.confirmedOn = undefined;
    this.#batches.requeue(batch);
    this.#batches.requeueAfterBreak();
  }

  /** Handles a broker's report of a sequence gap before this batch. */
  #onSequenceGap(nowMs: number, batch: PendingBatch, failure: Failure): void {
    const run = this.#batches.run!;
    const isFirst = this.#batches.sent[0] === batch;
    const reportsLoss = this.#options.reportLoss ?? (run.storedAcks ?? batch.format.acks) === "all";
    // A broker that evicted this producer's state has lost no records.
    const showsLoss = reportsLoss && !run.followsDoubt && failure.code !== "UNKNOWN_PRODUCER_ID";
    if (!isFirst || batch.isOvertaken || run.retryAction(batch) === "resequence") {
      // An earlier batch explains the gap. Either it is being retried, or it failed and this one is
      // resequenced.
      this.retry(nowMs, batch, failure);
    } else if (run.isAfterBreak(batch) || batch.isInDoubt || showsLoss) {
      // Either this batch is in doubt, or the log lost acked records. Only the application may
      // decide to resend.
      run.requireEpochBump(batch);
      this.#batches.fail(batch, failure);
    } else {
      // An abandoned batch never arrived, or the log lost its tail and the caller accepts that.
      // Continue in a new epoch.
      run.requireEpochBump(batch);
      this.#batches.confirmedOn = undefined;
      this.#batches.requeue(batch);
      this.#batches.requeueAfterBreak();
    }
  }

  /** Has a batch sent again, or fails it if its deadline has passed. */
  retry(nowMs: number, batch: PendingBatch, failure: Failure): void {
    this.#batches.noteFailure(failure);
    this.#batches.confirmedOn = undefined;
    for (const other of this.#batches.sent) other.isOvertaken ||= other.ordinal > batch.ordinal;
    this.#batches.requeueAfterBreak();
    if (batch.deadlineMs <= nowMs) this.#queue.expire(nowMs);
  }
}
