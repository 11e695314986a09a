// The idempotent producer's sequence and epoch rules, applied by batch-queue.ts. The safety
// argument is in docs/decisions/0008-idempotent-producer.md.

import type { Acks, ProducerIdentity } from "@varve/api";
import type { ErrorCode, TopicId } from "@varve/model";
import { sequencePlus } from "@varve/record";
import type { BatchSequence, PendingBatch } from "./pending-batch.ts";

/** The highest producer epoch, which is an int16. */
export const producerEpochMax = 32_767;
/**
 * The producer epoch from which the producer saves epochs. Below it, giving up on a batch that may be stored
 * always bumps the epoch. From here on, that happens only if the broker reports a sequence gap, or a long outage
 * would exhaust the epochs.
 */
export const conservingEpochMin = 1_024;
/**
 * The highest sequence number at which a producer may continue in the same epoch after giving up on batches that
 * may be stored. It is half the sequence space, so that the numbers cannot wrap around to stored ones.
 */
const conservingSequenceMax = 2 ** 30;

/**
 * Errors that a leader returns before appending. After any other, the batch may be in the log. That
 * includes NOT_LEADER_OR_FOLLOWER, which a resigning leader returns for appended batches.
 */
const notAppendedCodes: ReadonlySet<ErrorCode> = new Set([
  "CORRUPT_MESSAGE",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "INCONSISTENT_TOPIC_ID",
  "MESSAGE_TOO_LARGE",
  "INVALID_TOPIC_EXCEPTION",
  "RECORD_LIST_TOO_LARGE",
  "NOT_ENOUGH_REPLICAS",
  "INVALID_REQUIRED_ACKS",
  "TOPIC_AUTHORIZATION_FAILED",
  "INVALID_TIMESTAMP",
  "UNSUPPORTED_VERSION",
  "INVALID_REQUEST",
  "UNSUPPORTED_FOR_MESSAGE_FORMAT",
  "POLICY_VIOLATION",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "INVALID_PRODUCER_EPOCH",
  "UNKNOWN_PRODUCER_ID",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
  "UNSUPPORTED_COMPRESSION_TYPE",
  "INVALID_RECORD",
  "THROTTLING_QUOTA_EXCEEDED",
  "DUPLICATE_RESOURCE",
  "CONCURRENT_TRANSACTIONS",
  "PRODUCER_FENCED",
  "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
]);

export function isNotAppended(code: ErrorCode): boolean {
  return notAppendedCodes.has(code);
}

export function isSequenceGap(code: ErrorCode): boolean {
  return code === "OUT_OF_ORDER_SEQUENCE_NUMBER" || code === "UNKNOWN_PRODUCER_ID";
}

/** How to retry an unacknowledged batch. */
export type RetryAction =
  /** Send the batch again with the same sequence number. */
  | "resend"
  /** Send the batch with a new sequence number. That cannot duplicate it, since no earlier attempt can be stored. */
  | "resequence";

/**
 * Assigns sequence numbers to one partition's batches, as a run: consecutive numbers in one producer epoch. Giving
 * up on a numbered batch leaves a gap, which ends the run. The next run starts once the remaining batches are
 * acknowledged, failed or queued for a new number.
 */
export class SequenceRun {
  readonly topicId: TopicId;
  /**
   * The producer id that is stamped on the batches along with their sequence numbers. Undefined when the producer
   * is not idempotent.
   */
  readonly producerId: number | undefined;
  readonly epoch: number;
  /**
   * The strongest acks of any batch that this log has acknowledged under this producer id, also in earlier runs. A
   * sequence gap does not tell how many batches are lost, so it may concern any of them.
   */
  storedAcks: Acks | undefined;
  #nextSequence: number;
  /**
   * The last acknowledged batch's position in the partition's order of batches, and the sequence number that
   * follows its last record.
   */
  #storedEnd: { ordinal: number; sequence: number };
  /** The position, in the partition's order of batches, of the first batch whose sequence number was abandoned. */
  #brokenAt = Number.POSITIVE_INFINITY;
  /**
   * The position, in the partition's order of batches, of the first batch known not to be stored. No later batch
   * can be stored either.
   */
  #missingAt = Number.POSITIVE_INFINITY;
  #needsEpochBump = false;
  /** Whether the producer has given up on a numbered batch that may nevertheless be in the log, or may still arrive. */
  #leavesDoubt = false;
  #followsDoubt = false;

  constructor(topicId: TopicId, producerId: number | undefined, epoch: number, sequence: number) {
    this.topicId = topicId;
    this.producerId = producerId;
    this.epoch = epoch;
    this.#nextSequence = sequence;
    this.#storedEnd = { ordinal: -1, sequence };
  }

  get isBroken(): boolean {
    return this.#brokenAt !== Number.POSITIVE_INFINITY;
  }

  /**
   * Whether these sequence numbers continue after batches that may or may not be stored, and no batch has been
   * acknowledged since. A sequence gap error then does not imply data loss.
   */
  get followsDoubt(): boolean {
    return this.#followsDoubt;
  }

  /** Allocates a batch's sequence numbers. Undefined if the producer is not idempotent. */
  allocate(recordCount: number): BatchSequence | undefined {
    if (this.producerId === undefined) return undefined;
    const sequence = this.#nextSequence;
    this.#nextSequence = sequencePlus(sequence, recordCount);
    return { id: this.producerId, epoch: this.epoch, sequence };
  }

  stored(batch: PendingBatch): void {
    this.#followsDoubt = false;
    if (batch.number === undefined) return;
    if (this.storedAcks !== "all") this.storedAcks = batch.format.acks;
    if (batch.ordinal < this.#storedEnd.ordinal) return;
    this.#storedEnd = { ordinal: batch.ordinal, sequence: sequencePlus(batch.number.sequence, batch.recordCount) };
  }

  /**
   * Notes that a batch with a sequence number has failed for good, which may leave a gap in the partition's
   * sequence.
   * @param isMissing whether it is certain that no attempt was or will be stored.
   */
  abandon(batch: PendingBatch, isMissing: boolean): void {
    this.#brokenAt = Math.min(this.#brokenAt, batch.ordinal);
    if (isMissing) this.#missingAt = Math.min(this.#missingAt, batch.ordinal);
    else this.#leavesDoubt = true;
  }

  /**
   * Ends the current numbering at this batch, because the broker expects another sequence number. The numbering
   * then restarts at 0 in a higher producer epoch.
   */
  requireEpochBump(batch: PendingBatch): void {
    this.#brokenAt = Math.min(this.#brokenAt, batch.ordinal);
    this.#needsEpochBump = true;
  }

  /** Whether the batch follows one whose sequence number was abandoned, which leaves a gap before it. */
  isAfterBreak(batch: PendingBatch): boolean {
    return batch.ordinal > this.#brokenAt;
  }

  /** Decides how to retry a batch whose last attempt got no response or a retriable error. */
  retryAction(batch: PendingBatch): RetryAction {
    if (batch.ordinal > this.#missingAt) return "resequence";
    // If it and its predecessor are both in doubt, both may still arrive, so it keeps its sequence.
    return this.isAfterBreak(batch) && !batch.isInDoubt ? "resequence" : "resend";
  }

  /**
   * Ends this run of sequence numbers at the batch, which will get a new number from the next run. Neither it nor
   * any later batch may be in the log.
   */
  requeue(batch: PendingBatch): void {
    this.#brokenAt = Math.min(this.#brokenAt, batch.ordinal);
    this.#missingAt = Math.min(this.#missingAt, batch.ordinal);
    // Fence its old attempts, or one could pass for a new batch with the same sequence number.
    if (batch.isInDoubt) this.#needsEpochBump = true;
    batch.isInDoubt = false;
  }

  matches(topicId: TopicId, producerId: number | undefined): boolean {
    return this.topicId === topicId && this.producerId === producerId;
  }

  /**
   * Whether these sequence numbers were assigned under another producer id or epoch than the given one. For a
   * transactional producer, they then belong to an earlier transaction.
   */
  isOutdated({ producerId, producerEpoch }: ProducerIdentity): boolean {
    return this.producerId !== producerId || this.epoch !== producerEpoch;
  }

  /**
   * Returns the run of consecutive sequence numbers that follows this one, or undefined if the producer epochs are
   * exhausted. A run that restarts at sequence 0 uses a new epoch, so the broker cannot mistake its batches for
   * duplicates.
   */
  successor(topicId: TopicId, producerId: number | undefined): SequenceRun | undefined {
    if (this.matches(topicId, producerId) && !this.#needsEpochBump) {
      if (!this.#leavesDoubt) return this.#continued(this.#storedEnd.sequence);
      const conservesEpochs = this.epoch >= conservingEpochMin && this.#nextSequence <= conservingSequenceMax;
      if (conservesEpochs && this.#missingAt === Number.POSITIVE_INFINITY) return this.#continued(this.#nextSequence);
    }
    if (this.epoch === producerEpochMax) return undefined;
    const next = new SequenceRun(topicId, producerId, this.epoch + 1, 0);
    if (this.matches(topicId, producerId)) next.storedAcks = this.storedAcks;
    return next;
  }

  #continued(sequence: number): SequenceRun {
    const next = new SequenceRun(this.topicId, this.producerId, this.epoch, sequence);
    next.#followsDoubt = this.#followsDoubt || this.#leavesDoubt;
    next.storedAcks = this.storedAcks;
    return next;
  }
}
