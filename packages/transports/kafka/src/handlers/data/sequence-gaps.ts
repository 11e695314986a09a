// Has a client retry a batch once, before it learns that the batch follows a gap in its sequence.
//
// A change of leader makes gaps that a retry closes: the new leader rejects a batch just before it is ready, or
// librdkafka sends a batch while its predecessor is on its way back from the old leader. But librdkafka answers any gap
// with a new producer epoch, and renumbers the batches of all partitions. Those in doubt would be stored twice.

import type { Failure } from "@varve/model";
import { baseSequenceOf } from "@varve/record";
import { keyOf } from "./first-batch-guard.ts";

const entriesMax = 20_000;
const retry: Failure = { code: "NOT_LEADER_OR_FOLLOWER", message: "an earlier batch of this producer has not arrived" };

/** There is one per broker, since a client may reconnect. Partitions are named as in the request. */
export class SequenceGaps {
  /** The highest sequence of a batch that has followed a gap, by producer and partition. Oldest first. */
  readonly #sequences = new Map<string, number>();

  /** Returns the failure that the client is to get for this batch. */
  report(partition: string, batch: Uint8Array, failure: Failure): Failure {
    if (failure.code !== "OUT_OF_ORDER_SEQUENCE_NUMBER") return failure;
    const key = keyOf(partition, batch);
    const sequence = baseSequenceOf(batch, 0);
    if (sequence <= (this.#sequences.get(key) ?? -1)) return failure;
    this.#sequences.delete(key);
    this.#sequences.set(key, sequence);
    if (this.#sequences.size > entriesMax) this.#sequences.delete(this.#sequences.keys().next().value!);
    return retry;
  }
}
