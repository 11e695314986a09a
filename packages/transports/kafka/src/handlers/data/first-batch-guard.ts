// Keeps a pipelined batch from overtaking its producer's rejected first batch.
//
// A partition accepts any sequence from a producer it does not know, since the producer's state may
// have expired. If sequence 0 fails because the leader is not ready and the batch behind it succeeds,
// the retry of sequence 0 is out of order forever. So the batches behind it must fail too.

import type { Failure } from "@varve/model";
import { baseSequenceOf, batchHeaderBytes, producerEpochOf, producerIdOf } from "@varve/record";

/** Clients allow five requests in flight per idempotent producer, so four can follow the first. */
const followersMax = 4;
const entriesMax = 1_000;

export function isFirstBatch(batch: Uint8Array): boolean {
  return isIdempotent(batch) && baseSequenceOf(batch, 0) === 0;
}

/** One per connection. Partitions are named as in the request. */
export class FirstBatchGuard {
  readonly #rejected = new Map<string, { readonly failure: Failure; followersLeft: number }>();

  /** Records the result of a first batch. @param failure undefined unless the client will retry. */
  settle(partition: string, batch: Uint8Array, failure: Failure | undefined): void {
    const key = keyOf(partition, batch);
    if (failure === undefined) this.#rejected.delete(key);
    else this.#rejected.set(key, { failure, followersLeft: followersMax });
    if (this.#rejected.size > entriesMax) this.#rejected.delete(this.#rejected.keys().next().value!);
  }

  /** The error for a later batch. The count ends the rejections if the retry went to another broker. */
  check(partition: string, batch: Uint8Array): Failure | undefined {
    if (this.#rejected.size === 0 || !isIdempotent(batch) || isFirstBatch(batch)) return undefined;
    const key = keyOf(partition, batch);
    const entry = this.#rejected.get(key);
    if (entry === undefined) return undefined;
    entry.followersLeft -= 1;
    if (entry.followersLeft === 0) this.#rejected.delete(key);
    return entry.failure;
  }
}

function isIdempotent(batch: Uint8Array): boolean {
  return batch.length >= batchHeaderBytes && producerIdOf(batch, 0) >= 0;
}

function keyOf(partition: string, batch: Uint8Array): string {
  return `${partition} ${producerIdOf(batch, 0)} ${producerEpochOf(batch, 0)}`;
}
