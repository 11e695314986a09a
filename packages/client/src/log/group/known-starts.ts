// Tells from a group's offsets and subscription history in which partitions its start is still open.

import type { ExportedGroup, GroupHistory } from "@varve/api";
import { type PartitionId, partitionKey, type TopicId } from "@varve/model";

export type SubscribedTopic = GroupHistory["topics"][number];

export class KnownStarts {
  readonly #committed: ReadonlySet<string>;
  readonly #topics: Map<TopicId, SubscribedTopic>;
  #topicPattern: string | undefined;

  constructor({ offsets, history }: ExportedGroup) {
    this.#committed = new Set(offsets.map(({ id }) => partitionKey(id)));
    this.#topics = new Map(history.topics.map((topic) => [topic.topicId, topic]));
    this.#topicPattern = history.topicPattern;
  }

  /** Whether the group has no offset in a partition, and does not read it from its start either. */
  needsOffset(id: PartitionId): boolean {
    const firstAdded = this.#topics.get(id.topicId)?.firstAddedPartition ?? Number.POSITIVE_INFINITY;
    return id.partition < firstAdded && !this.#committed.has(partitionKey(id));
  }

  /** Adds to the history. @returns the history to store, or undefined if nothing was new. */
  add(topics: readonly SubscribedTopic[], topicPattern: string | undefined): GroupHistory | undefined {
    const added = topics.filter(({ topicId }) => !this.#topics.has(topicId));
    if (added.length === 0 && (topicPattern ?? this.#topicPattern) === this.#topicPattern) return undefined;
    for (const topic of added) this.#topics.set(topic.topicId, topic);
    this.#topicPattern = topicPattern ?? this.#topicPattern;
    return { topics: [...this.#topics.values()], topicPattern };
  }
}
