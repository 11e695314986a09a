// The options and callbacks that a producer passes to each `BatchQueue`.

import type { Compression, Failure } from "@varve/model";
import type { Backoff } from "@varve/runtime";
import type { DeliveryError } from "../../base/errors/errors.ts";
import type { WaitWarnings } from "../../base/retries/wait-warnings.ts";
import type { BuilderPool } from "./builder-pool.ts";
import type { PendingBatch } from "./pending-batch.ts";
import type { PartitionName } from "./settlement.ts";

export interface QueueOptions {
  /** Returns the monotonic time in milliseconds. Read once per new batch. */
  readonly now: () => number;
  /**
   * Returns the producer's flush counter, which each flush increments. A batch that was created under a lower
   * value is being flushed, and so does not linger.
   */
  readonly generation: () => number;
  readonly lingerMs: number;
  readonly deliveryTimeoutMs: number;
  readonly fullDiskTimeoutMs: number;
  /** When the producer last got an ack, if acks restart the delivery timeout; else -Infinity. */
  readonly progressMs: () => number;
  readonly stopOnError: boolean;
  /** As in `ProducerOptions`. By default, a loss is reported if the last acknowledged batch had acks "all". */
  readonly reportLoss: boolean | undefined;
  /** Whether the producer is transactional. Its coordinator then assigns the epochs: one for each transaction. */
  readonly isTransactional: boolean;
  readonly isRedriven: boolean;
  readonly inFlightMax: number;
  readonly compression: Compression;
  readonly backoff: Backoff;
  readonly builders: BuilderPool;
  readonly waits: Pick<WaitWarnings, "track">;
}

export interface QueueOwner {
  /** The lowest producer epoch for a partition's first batch. */
  readonly firstEpoch: number;
  /** The buffer usage of the partitions whose last attempt has failed. Each queue keeps its own part up to date. */
  stuckBytes: number;
  /** Called when buffer usage changes by `bytes`, which may be negative. */
  charged(bytes: number): void;
  /**
   * Called when a batch is split into the batches `parts`, so that the producer's buffer and flush accounting can
   * move to them.
   */
  split(batch: PendingBatch, parts: readonly PendingBatch[]): void;
  /** Called when a batch was acked or has failed, and its memory is free. */
  settled(batch: PendingBatch, error: DeliveryError | undefined): void;
  /** Called when the partition's leader may be down, so that keyless records should go elsewhere. */
  leaderSuspected(partition: PartitionName): void;
  /** Called with an error that ends the producer, because idempotence can no longer be guaranteed. */
  failed(error: Failure): void;
}
