// The options of a producer and of its calls.

import type { Acks } from "@varve/api";
import type { Codec } from "@varve/model";
import type { JobOptions } from "../../base/records/job-options.ts";

/** The options of `varve.producer`. The ranges of the numeric options are in `producerBounds`. */
export interface ProducerOptions {
  /** When a record is acknowledged. Default "all": once it is on disk on all in-sync replicas. */
  readonly acks?: Acks | undefined;
  /** The codec for record batches. Default "none". */
  readonly compression?: Codec | undefined;
  /**
   * Prevents duplicates on retry, and allows five ordered batches in flight per partition. Default
   * true, unless acks is "none".
   */
  readonly idempotent?: boolean | undefined;
  /**
   * Whether a failed record also fails all later records of its partition, with `skipped` set. A
   * record that fails before it has a partition stops its whole topic. Default false.
   */
  readonly stopOnError?: boolean | undefined;
  /**
   * Whether a send fails if the broker's sequence check reveals that the partition has lost acknowledged records.
   * Otherwise the producer continues in a new epoch. Default true once any record was acked with "all".
   * @internal
   */
  readonly reportLoss?: boolean | undefined;
  /**
   * Whether each ack restarts the delivery timeout of waiting records, so that a slow link does not
   * fail them. Default true, unless `deliveryTimeoutMs` is given.
   */
  readonly extendOnProgress?: boolean | undefined;
  /**
   * How long a partial batch waits for more records; must be below deliveryTimeoutMs. Even at 0,
   * records accumulate while inFlightMax batches are in flight. Default 0.
   */
  readonly lingerMs?: number | undefined;
  /** Target batch size, before compression. Default 65,536. */
  readonly batchBytes?: number | undefined;
  /**
   * A record that makes its batch larger than this, before compression, is rejected. The topic's
   * max.message.bytes must allow it too. Default 8,387,584.
   */
  readonly batchBytesMax?: number | undefined;
  /** No more batches are added to a produce request once it reaches this size. Default 1 MiB. */
  readonly requestBytes?: number | undefined;
  /**
   * Memory for unacknowledged records. Once a partition has used up its share, at most 94% of this, `post`
   * returns false and `send` waits. Default 16 MiB.
   */
  readonly bufferBytes?: number | undefined;
  /**
   * How many `send` calls may wait for buffer space or an async schema. Further calls that would wait fail
   * with THROTTLING_QUOTA_EXCEEDED. Default 65,536.
   */
  readonly waitingSendsMax?: number | undefined;
  /** Time limit for delivering a record, including buffering and retries. Default 120,000. */
  readonly deliveryTimeoutMs?: number | undefined;
  /**
   * If a leader rejects a batch because its disk is full, the batch is retried only until it is this old, even if
   * `deliveryTimeoutMs` is longer. Default 86,400,000.
   */
  readonly fullDiskTimeoutMs?: number | undefined;
  /** How long to wait for a produce response before resending the batch. Default 30,000. */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * The most unacknowledged batches per partition. Brokers deduplicate an idempotent producer's
   * last five. Default 5.
   */
  readonly inFlightMax?: number | undefined;
}

export interface SendOptions extends JobOptions {
  /** Aborts the wait. A record that is already buffered may still be written. */
  readonly signal?: AbortSignal | undefined;
}

export interface WaitOptions {
  /**
   * Aborts the wait for the flush or buffer space. For `close`, it also fails the
   * unacknowledged records.
   */
  readonly signal?: AbortSignal | undefined;
}
