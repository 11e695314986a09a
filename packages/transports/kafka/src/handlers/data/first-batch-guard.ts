// Keeps a later batch from overtaking its producer's rejected first batch.
//
// A partition accepts any sequence from a producer it does not know, since the producer's state may
// have expired. If sequence 0 fails because the leader is not ready and the batch behind it succeeds,
// the retry of sequence 0 is out of order forever. So later batches fail until the log knows the
// producer, which it also learns if the retry went to another leader.

import type { ProduceResult } from "@varve/api";
import { errorTable } from "@varve/model";
import { baseSequenceOf, batchHeaderBytes, producerEpochOf, producerIdOf } from "@varve/record";
import type { Clock } from "@varve/runtime";

/**
 * How long the broker remembers that a producer's first batch was rejected. A client that has not retried for this
 * long has given up, or the log has forgotten it since.
 */
const rejectionMs = 60_000;
const entriesMax = 20_000;

export function isFirstBatch(batch: Uint8Array): boolean {
  return isIdempotent(batch) && baseSequenceOf(batch, 0) === 0;
}

/**
 * Remembers the producers whose first batch was rejected, so that their later batches cannot overtake it. There is
 * one per broker, since a client may reconnect. Partitions are named as in the request.
 */
export class FirstBatchGuard {
  readonly #clock: Clock;
  /** When each producer's first batch for a partition was last rejected, oldest first. */
  readonly #rejectedMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasRejections(): boolean {
    return this.#rejectedMs.size > 0;
  }

  /** Records whether the first batch that a producer sent to a partition was rejected. */
  settle(partition: string, batch: Uint8Array, result: ProduceResult): void {
    const key = keyOf(partition, batch);
    this.#rejectedMs.delete(key);
    if (isRetried(result)) this.#rejectedMs.set(key, this.#clock.monotonicMs());
    if (this.#rejectedMs.size > entriesMax) this.#rejectedMs.delete(this.#rejectedMs.keys().next().value!);
  }

  /** Whether this batch's producer has yet to repeat its rejected first batch. See `ProduceEntry.awaitsFirstBatch`. */
  awaitsFirstBatch(partition: string, batch: Uint8Array): boolean {
    if (!isIdempotent(batch) || isFirstBatch(batch)) return false;
    for (const [key, atMs] of this.#rejectedMs) {
      if (this.#clock.monotonicMs() - atMs < rejectionMs) break;
      this.#rejectedMs.delete(key);
    }
    return this.#rejectedMs.has(keyOf(partition, batch));
  }
}

function isRetried(result: ProduceResult): boolean {
  if (result.kind === "stored") return false;
  const { code } = result.failure;
  return errorTable[code].retriable || code === "BROKER_NOT_AVAILABLE";
}

function isIdempotent(batch: Uint8Array): boolean {
  return batch.length >= batchHeaderBytes && producerIdOf(batch, 0) >= 0;
}

export function keyOf(partition: string, batch: Uint8Array): string {
  return `${partition} ${producerIdOf(batch, 0)} ${producerEpochOf(batch, 0)}`;
}
