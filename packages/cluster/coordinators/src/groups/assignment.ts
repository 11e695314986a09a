// Sets of partitions, grouped by topic.

import type { TopicPartitions } from "@varve/api";
import type { PartitionId } from "@varve/model";

/** A partition that a member holds, and the member epoch in which it was assigned. */
export interface OwnedPartition extends PartitionId {
  readonly sinceEpoch: number;
}

export function flatten(topics: readonly TopicPartitions[]): PartitionId[] {
  return topics.flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition })));
}

export function byTopic(partitions: readonly PartitionId[]): TopicPartitions[] {
  return [...Map.groupBy(partitions, (id) => id.topicId)].map(([topicId, ids]) => ({
    topicId,
    partitions: ids.map((id) => id.partition).sort((a, b) => a - b),
  }));
}

/** The longest list of partitions that is searched directly, which costs less than indexing it. */
const searchedLengthMax = 8;

/** The elements of `partitions` that `others` lacks. */
export function without<T extends PartitionId>(partitions: readonly T[], others: readonly PartitionId[]): T[] {
  if (others.length <= searchedLengthMax) {
    return partitions.filter(
      (id) => !others.some((other) => other.partition === id.partition && other.topicId === id.topicId),
    );
  }
  const excluded = new Map(byTopic(others).map((topic) => [topic.topicId, new Set(topic.partitions)]));
  return partitions.filter((id) => excluded.get(id.topicId)?.has(id.partition) !== true);
}

export function isSameSet(some: readonly PartitionId[], others: readonly PartitionId[]): boolean {
  return some.length === others.length && without(some, others).length === 0;
}
