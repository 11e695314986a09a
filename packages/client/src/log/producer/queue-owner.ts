// The options and callbacks that a producer passes to each `BatchQueue`.

import type { Acks } from "@varve/api";
import type { Codec, Compression, Failure } from "@varve/model";
import type { Backoff } from "@varve/runtime";
import type { DeliveryError } from "../../base/errors/errors.ts";
import type { WaitWarnings } from "../../base/retries/wait-warnings.ts";
import type { BuilderPool } from "./builder-pool.ts";
import type { PendingBatch } from "./pending-batch.ts";
import type { PartitionName } from "./settlement.ts";

export interface QueueOptions {
  /** Monotonic milliseconds. Read once per new batch. */
  readonly now: () => number;
  /** The current flush generation. Batches of earlier generations do not linger. */
  readonly generation: () => number;
  readonly acks: Acks;
  readonly codec: Codec;
  readonly lingerMs: number;
  readonly deliveryTimeoutMs: number;
  readonly fullDiskTimeoutMs: number;
  /** When the producer last got an ack, if acks restart the delivery timeout; else -Infinity. */
  readonly progressMs: () => number;
  readonly stopOnError: boolean;
  readonly reportLoss: boolean;
  /** The coordinator assigns the epochs of a transactional producer: one for each transaction. */
  readonly isTransactional: boolean;
  readonly inFlightMax: number;
  readonly compression: Compression;
  readonly backoff: Backoff;
  readonly builders: BuilderPool;
  readonly waits: Pick<WaitWarnings, "track">;
}

export interface QueueOwner {
  /** The lowest producer epoch for a partition's first batch. */
  readonly firstEpoch: number;
  /** Buffer usage changed by `bytes`, which may be negative. */
  charged(bytes: number): void;
  /** The batch is replaced by these, which hold its records. */
  split(batch: PendingBatch, parts: readonly PendingBatch[]): void;
  /** The batch was acked or failed, and its memory is free. */
  settled(batch: PendingBatch, error: DeliveryError | undefined): void;
  /** The partition's leader is suspect, so keyless records should go elsewhere. */
  leaderSuspected(partition: PartitionName): void;
  /** A fatal error: idempotence can no longer be guaranteed. */
  failed(error: Failure): void;
}
