// Finds the partitions that differ between two metadata images.

import type { MetadataImage, PartitionImage, TopicImage } from "@varve/metadata";
import type { PartitionId } from "@varve/model";

export interface ChangedPartition {
  readonly id: PartitionId;
  readonly topic: TopicImage;
  readonly partition: PartitionImage;
  /** Undefined for a new partition. */
  readonly previous: PartitionImage | undefined;
}

/** Yields added and modified partitions, but not deleted ones. */
export function* partitionsThatChanged(before: MetadataImage, after: MetadataImage): Iterable<ChangedPartition> {
  for (const change of after.topics.changesSince(before.topics)) {
    if (change.kind === "removed") continue;
    const topic = change.after;
    const known = change.kind === "changed" ? change.before.partitions : undefined;
    for (const [number, partition] of topic.partitions) {
      const previous = known?.get(number);
      if (previous !== partition)
        yield { id: { topicId: topic.topicId, partition: number }, topic, partition, previous };
    }
  }
}
