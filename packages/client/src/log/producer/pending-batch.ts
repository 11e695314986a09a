// The state of one unsettled batch. batch-queue.ts drives its transitions.

import type { Codec, Compression, Failure, TopicId } from "@varve/model";
import { type BatchBuilder, type BatchProducer, type FinishOptions, stampProducer } from "@varve/record";
import type { Settled } from "../../base/errors/errors.ts";
import type { BatchFormat } from "./batch-format.ts";
import { namesPartition } from "./ticket.ts";

/**
 * The delivery callback of one record in a batch, with the record's index and timestamp. This is a class rather
 * than an object literal because, after one burst, V8 would allocate all later literals in its old generation.
 * There each would keep its promise and receipt alive until a full collection.
 */
export class Waiter {
  /** The record's index in its batch. */
  readonly index: number;
  readonly timestamp: number;
  readonly settled: Settled;

  constructor(index: number, timestamp: number, settled: Settled) {
    this.index = index;
    this.timestamp = timestamp;
    this.settled = settled;
  }
}

/** The producer id, epoch and base sequence by which a broker deduplicates a batch. */
export interface BatchSequence {
  readonly id: number;
  readonly epoch: number;
  readonly sequence: number;
}

export function producerOf(number: BatchSequence | undefined): BatchProducer | undefined {
  return number && { id: number.id, epoch: number.epoch, baseSequence: number.sequence };
}

/**
 * Identifies one attempt to send a batch. Attempts are compared by object identity, so that a late response to an
 * earlier one is ignored.
 */
export interface Attempt {
  readonly stream: object;
}

/**
 * Where a batch is on its way to the broker:
 * - waiting: not yet sent in the current sequence run.
 * - in-flight: awaiting a response.
 * - resend: to be retried with the same sequence number.
 * - settled: acked or failed.
 */
export type BatchState = "waiting" | "in-flight" | "resend" | "settled";

/**
 * A dummy producer id, epoch and sequence for a transactional batch that is encoded before it has a sequence
 * number. The format requires them, and they are overwritten before the batch is sent.
 */
const placeholder: BatchProducer = { id: 0, epoch: 0, baseSequence: 0 };

export class PendingBatch {
  /** The batch's order within its partition. */
  ordinal: number;
  readonly createdMs: number;
  readonly deadlineMs: number;
  /** The acks and codec that the batch's records ask for; see `joinedFormat`. */
  format: BatchFormat;
  state: BatchState = "waiting";
  number: BatchSequence | undefined;
  /** Whether an attempt ended with an unknown outcome, so that the batch may be stored. */
  isInDoubt = false;
  /** The leader epoch that was sent with the latest such attempt. */
  doubtEpoch = -1;
  /** Whether a record's key chose its partition. */
  isPlacedByKey = false;
  /** If so, the topic's partition count at the first attempt. Every retry carries the same. */
  placedUnder: number | undefined;
  /**
   * Earlier ids of the topic, from before it was recreated, under which a send of this batch had an unknown
   * outcome. The batch may be stored there.
   */
  inDoubtTopicIds: readonly TopicId[] | undefined;
  /** The latest attempt. Results of earlier ones are ignored. */
  attempt: Attempt | undefined;
  /** The partition's leader epoch that was sent with the latest attempt to write this batch. */
  leaderEpoch: number | undefined;
  /** When the latest attempt was sent (monotonic). */
  sentMs: number = Number.NEGATIVE_INFINITY;
  /** Whether an earlier batch is being resent after this attempt, so that a sequence gap error is expected. */
  isOvertaken = false;
  /** Whether an abandoned attempt may still be queued on an open stream, so that the buffer must not be reused. */
  isBufferShared = false;
  /** Bytes counted against the producer's buffer. */
  chargedBytes: number;
  /**
   * The value of the producer's flush counter when this batch's oldest record was sent. Every later flush waits
   * for the batch.
   */
  generation: number;
  waiters: Waiter[] | undefined;
  recordCount = 0;
  /** The number of records without a delivery callback. */
  noCallbackCount = 0;
  /**
   * For each record, one number that encodes its send order and whether the caller chose its partition. Both are
   * needed to assign partitions again if the topic grows or is recreated.
   */
  readonly tickets: number[] = [];
  /**
   * The error with which the broker rejected some of the batch's records. The batch is split before
   * the next attempt.
   */
  rejection: Failure | undefined;
  /** If set, the batch fails with this error instead of being sent. */
  failure: Failure | undefined;
  /**
   * With `stopOnError`: the failure of an earlier batch of this partition. If set, this batch fails instead of
   * getting a new sequence number.
   */
  stoppedBy: Failure | undefined;
  /**
   * The indexes of the records that must stay in the same batch as the preceding record if this batch is split,
   * such as child jobs that were added with their parent.
   */
  joinedIndexes: Set<number> | undefined;
  #builder: BatchBuilder | undefined;
  #bytes: Uint8Array | undefined;

  constructor(
    ordinal: number,
    createdMs: number,
    deadlineMs: number,
    builder: BatchBuilder,
    chargedBytes: number,
    generation: number,
    format: BatchFormat,
  ) {
    this.format = format;
    this.ordinal = ordinal;
    this.createdMs = createdMs;
    this.deadlineMs = deadlineMs;
    this.chargedBytes = chargedBytes;
    this.generation = generation;
    this.#builder = builder;
  }

  /**
   * The builder to which records are appended. Undefined once the batch is sealed (encoded, and closed to new
   * records).
   */
  get builder(): BatchBuilder | undefined {
    return this.#builder;
  }

  /** The batch in its wire format, or undefined while it still accepts records. Callers must not modify it. */
  get bytes(): Uint8Array | undefined {
    return this.#bytes;
  }

  /** The batch's size: uncompressed while it accepts records, and in its wire format once it is encoded. */
  get sizeBytes(): number {
    return this.#builder?.sizeBytes ?? this.#bytes!.length;
  }

  /**
   * Whether the batch cannot be split, because all its records were sent as one group that must get consecutive
   * offsets.
   */
  get isWhole(): boolean {
    return this.joinedIndexes?.size === this.tickets.length - 1;
  }

  /** Marks the last `count` records as inseparable, so that they stay in one batch if this batch is split. */
  joinLast(count: number): void {
    const { length } = this.tickets;
    for (let index = length - count + 1; index < length; index += 1) {
      this.joinedIndexes ??= new Set();
      this.joinedIndexes.add(index);
    }
  }

  /** Registers the record just appended, and its callback if it has one. */
  trackRecord(timestamp: number, settled: Settled | undefined, ticket: number, hasKey: boolean): void {
    this.isPlacedByKey ||= hasKey && !namesPartition(ticket);
    this.tickets.push(ticket);
    if (settled === undefined) {
      this.noCallbackCount += 1;
      return;
    }
    const waiter = new Waiter(this.#builder!.recordCount - 1, timestamp, settled);
    if (this.waiters === undefined) this.waiters = Array.of(waiter);
    else this.waiters.push(waiter);
  }

  /**
   * Encodes the batch with this sequence number, and closes it to new records. If it is already encoded, only its
   * producer id, epoch and sequence are rewritten.
   * @returns on the first call, the emptied builder for reuse.
   */
  seal(
    number: BatchSequence | undefined,
    codec: Codec,
    compression: Compression,
    { isTransactional, isRedriven }: Required<Pick<FinishOptions, "isTransactional" | "isRedriven">>,
  ): BatchBuilder | undefined {
    const producer = producerOf(number);
    this.number = number;
    const builder = this.#builder;
    if (builder !== undefined) {
      this.recordCount = builder.recordCount;
      this.#bytes = builder.finish({
        codec,
        producer: producer ?? (isTransactional ? placeholder : undefined),
        isTransactional,
        isRedriven,
      });
      this.#builder = undefined;
      return builder;
    }
    if (producer === undefined) return undefined;
    // The socket of an earlier attempt may still be reading the bytes.
    if (this.attempt !== undefined) this.#bytes = this.#bytes!.slice();
    this.isBufferShared = false;
    stampProducer(this.#bytes!, 0, producer, compression);
    return undefined;
  }

  startAttempt(attempt: Attempt, nowMs: number): void {
    this.state = "in-flight";
    this.attempt = attempt;
    this.sentMs = nowMs;
    this.isOvertaken = false;
  }

  /** Notes that the latest attempt has ended with an unknown outcome. */
  doubt(): void {
    this.isInDoubt = true;
    this.doubtEpoch = this.leaderEpoch ?? -1;
  }

  /** Marks the batch as done (acknowledged, failed or replaced), and drops its buffers and callbacks. */
  release(): void {
    this.state = "settled";
    this.#builder = undefined;
    this.#bytes = undefined;
    this.waiters = undefined;
  }
}
