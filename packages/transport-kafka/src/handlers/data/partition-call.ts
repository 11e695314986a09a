// Kafka requests nest partitions in topics; Varve's calls take a flat list of partition ids.

import type { BrokerApi, TopicReference } from "@varve/api";
import { type Failure, failureOf, type PartitionId, partitionKey } from "@varve/model";

interface Failed {
  readonly kind: "failed";
  readonly failure: Failure;
}

const unknownName: Failure = { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "the topic does not exist" };
const repeated: Failure = { code: "INVALID_REQUEST", message: "the request names this partition twice" };

/** Collects the entries of one call, and hands out its results in the order of `add`. */
export class PartitionCall<Entry extends { readonly id: PartitionId }> {
  readonly #api: BrokerApi;
  readonly #entries: Entry[] = [];
  readonly #seen = new Set<string>();
  /** Per added partition: its index in `#entries`, or why it is left out. */
  readonly #slots: (number | Failure)[] = [];

  constructor(api: BrokerApi) {
    this.#api = api;
  }

  add(topic: TopicReference, partition: number, toEntry: (id: PartitionId) => Entry | Failure): void {
    const topicId = "name" in topic ? this.#api.findTopic(topic)?.topicId : topic.topicId;
    if (topicId === undefined) return this.reject(unknownName);
    const id = { topicId, partition };
    const key = partitionKey(id);
    if (this.#seen.has(key)) return this.reject(repeated);
    this.#seen.add(key);
    const entry = toEntry(id);
    this.#slots.push("id" in entry ? this.#entries.push(entry) - 1 : entry);
  }

  /** Adds a partition that fails without being part of the call. */
  reject(failure: Failure): void {
    this.#slots.push(failure);
  }

  get hasRejections(): boolean {
    return this.#entries.length < this.#slots.length;
  }

  /**
   * Starts `call` synchronously. If it fails as a whole, every entry gets its error.
   * @returns a function that gives the next partition's result.
   */
  async run<Result>(call: (entries: readonly Entry[]) => Promise<readonly Result[]>): Promise<() => Result | Failed> {
    const results = await call(this.#entries).catch(failureOf);
    let next = 0;
    return () => {
      const slot = this.#slots[next++]!;
      if (typeof slot !== "number") return { kind: "failed", failure: slot };
      return "code" in results ? { kind: "failed", failure: results } : results[slot]!;
    };
  }
}
