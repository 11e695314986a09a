// A map keyed by partition. Lookups run for every batch, so they avoid building a string key.

import { getOrInsert, type PartitionId, type TopicId } from "@varve/model";

export class PartitionMap<Value> {
  readonly #topics = new Map<TopicId, Map<number, Value>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get({ topicId, partition }: PartitionId): Value | undefined {
    return this.#topics.get(topicId)?.get(partition);
  }

  set({ topicId, partition }: PartitionId, value: Value): void {
    const topic = getOrInsert(this.#topics, topicId, () => new Map());
    if (!topic.has(partition)) this.#size += 1;
    topic.set(partition, value);
  }

  delete({ topicId, partition }: PartitionId): void {
    const topic = this.#topics.get(topicId);
    if (topic?.delete(partition) !== true) return;
    this.#size -= 1;
    if (topic.size === 0) this.#topics.delete(topicId);
  }

  *values(): Iterable<Value> {
    for (const topic of this.#topics.values()) yield* topic.values();
  }
}
