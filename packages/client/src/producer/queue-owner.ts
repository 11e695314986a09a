// What a partition's queue is given by its producer, and what it tells it.

import type { Acks } from "@varve/api";
import type { Codec, Compression, Failure } from "@varve/model";
import type { Backoff } from "../backoff.ts";
import type { DeliveryError } from "../errors.ts";
import type { BuilderPool } from "./builder-pool.ts";
import type { PendingBatch } from "./pending-batch.ts";
import type { PartitionName } from "./settlement.ts";

export interface QueueOptions {
  /** Monotonic milliseconds; read when a batch begins. */
  readonly now: () => number;
  /** The present one of the producer's flushes: a batch of an earlier one is due. */
  readonly generation: () => number;
  readonly acks: Acks;
  readonly codec: Codec;
  readonly lingerMs: number;
  readonly deliveryTimeoutMs: number;
  /** When the producer last got an ack, if acks restart the delivery timeout; else -Infinity. */
  readonly progressMs: () => number;
  readonly stopOnError: boolean;
  readonly inFlightMax: number;
  readonly compression: Compression;
  readonly backoff: Backoff;
  readonly builders: BuilderPool;
}

/** What a queue tells its producer. */
export interface QueueOwner {
  /** What the batch holds of the buffer has changed. */
  charged(bytes: number): void;
  /** The batch is replaced by these, which hold its records. */
  split(batch: PendingBatch, parts: readonly PendingBatch[]): void;
  /** The batch has its outcome; its memory is free. */
  settled(batch: PendingBatch, error: DeliveryError | undefined): void;
  /** Its leader does not do what it should: records that may go elsewhere had better do so. */
  troubled(partition: PartitionName): void;
  /** Nothing that this producer sends can be told from older attempts any more. */
  failed(error: Failure): void;
}
