// Makes a client retry a batch once, before it learns that the batch follows a gap in its sequence.
//
// A change of leader makes gaps that a retry closes: the new leader rejects a batch just before it is ready, or
// librdkafka sends a batch while its predecessor is on its way back from the old leader. But librdkafka answers a gap
// with a new producer epoch, and renumbers the batches of all partitions. Those in doubt would be stored twice.

import type { Failure } from "@varve/model";
import { baseSequenceOf } from "@varve/record";
import { keyOf } from "./first-batch-guard.ts";

const entriesMax = 20_000;
const retry: Failure = { code: "NOT_LEADER_OR_FOLLOWER", message: "the batch is out of sequence; retry it" };

/** There is one per broker, since a client may reconnect. Partitions are named as in the request. */
export class SequenceGaps {
  /** The batches that have been told to retry, oldest first. */
  readonly #retried = new Set<string>();

  /** Returns the failure that the client is to get for this batch. */
  report(partition: string, batch: Uint8Array, failure: Failure): Failure {
    if (failure.code !== "OUT_OF_ORDER_SEQUENCE_NUMBER") return failure;
    const key = `${keyOf(partition, batch)} ${baseSequenceOf(batch, 0)}`;
    if (this.#retried.has(key)) return failure;
    this.#retried.add(key);
    if (this.#retried.size > entriesMax) this.#retried.delete(this.#retried.values().next().value!);
    return retry;
  }
}
