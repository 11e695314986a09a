// The difference between two metadata images. New records, snapshots and the initial state are all
// applied as deltas, through one code path.

import type { BrokerImage, MetadataImage, PartitionImage, TopicImage } from "./image.ts";
import type { Change } from "./sorted-map.ts";
import { isSameConfig } from "./topic-inheritance.ts";

/** Changes to a topic that exists in both images. */
export interface TopicDelta {
  readonly before: TopicImage;
  readonly after: TopicImage;
  /** Whether one of the topic's overrides has changed, or a default that it inherits. */
  readonly configChanged: boolean;
  /** Added and changed partitions, in order. Partitions are removed only with their topic. */
  readonly partitions: readonly Change<number, PartitionImage>[];
}

export interface MetadataDelta {
  readonly before: MetadataImage;
  readonly after: MetadataImage;
  readonly brokers: readonly Change<number, BrokerImage>[];
  /** The topics that were removed. A recreated topic appears as both removed and added, with different ids. */
  readonly topicsRemoved: readonly TopicImage[];
  readonly topicsAdded: readonly TopicImage[];
  readonly topicsChanged: readonly TopicDelta[];
}

/** Compares any two metadata images by value. O(changes) if `after` derives from `before`. */
export function deltaBetween(before: MetadataImage, after: MetadataImage): MetadataDelta {
  const topicsRemoved: TopicImage[] = [];
  const topicsAdded: TopicImage[] = [];
  const topicsChanged: TopicDelta[] = [];
  for (const change of after.topics.changesSince(before.topics)) {
    if (change.kind === "added") topicsAdded.push(change.after);
    else if (change.kind === "removed") topicsRemoved.push(change.before);
    else {
      const delta = topicDelta(change.before, change.after);
      if (delta.configChanged || delta.partitions.length > 0) topicsChanged.push(delta);
    }
  }
  const brokers = [...after.brokers.changesSince(before.brokers)].filter((change) => !isSame(change, sameBroker));
  return { before, after, brokers, topicsRemoved, topicsAdded, topicsChanged };
}

function topicDelta(before: TopicImage, after: TopicImage): TopicDelta {
  return {
    before,
    after,
    configChanged:
      !isSameConfig(before.config, after.config) ||
      (after.configTexts !== before.configTexts &&
        after.configTexts.changesSince(before.configTexts).next().done !== true),
    // A changed default comes here for every topic.
    partitions:
      after.partitions === before.partitions
        ? []
        : [...after.partitions.changesSince(before.partitions)].filter((change) => !isSame(change, samePartition)),
  };
}

/**
 * Whether a change only replaces a value with an equal one. Images built independently hold equal values in
 * distinct objects.
 */
function isSame<K, V>(change: Change<K, V>, same: (before: V, after: V) => boolean): boolean {
  return change.kind === "changed" && same(change.before, change.after);
}

/**
 * Whether two images of a broker are equal. It skips the fields that change only by registration, which bumps the
 * epoch.
 */
function sameBroker(before: BrokerImage, after: BrokerImage): boolean {
  return (
    before.epoch === after.epoch &&
    before.isFenced === after.isFenced &&
    before.isDraining === after.isDraining &&
    before.demotion?.cause === after.demotion?.cause &&
    before.demotion?.isRecalled === after.demotion?.isRecalled &&
    before.fencings === after.fencings
  );
}

/** Whether two images of a partition are equal. Every change bumps the partition epoch. */
function samePartition(before: PartitionImage, after: PartitionImage): boolean {
  return before.partitionEpoch === after.partitionEpoch;
}
