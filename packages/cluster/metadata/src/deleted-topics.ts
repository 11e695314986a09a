// The ids of the topics that were deleted last. They tell a standby that a missing topic was deleted, and not lost.

import type { TopicId } from "@varve/model";
import type { MetadataImage } from "./image.ts";
import type { SettingRecord } from "./record.ts";
import { settingsOf } from "./settings.ts";

/**
 * How many deleted topic ids the metadata remembers. A standby (a cluster that mirrors this one whole) that misses
 * more deletions than this keeps its copies of the earlier topics.
 */
export const deletedTopicsMax = 2_000;
/**
 * The length of the keys under which deleted topic ids are stored. They are sequence numbers, padded so that they
 * sort by age.
 */
const keyDigits = 15;

/** The ids of the most recently deleted topics, oldest first. */
export function deletedTopicIds(image: MetadataImage): TopicId[] {
  return [...settingsOf(image, "deleted-topics").values()] as TopicId[];
}

/**
 * Returns the metadata records that remember these topic ids as deleted, and forget the oldest beyond
 * `deletedTopicsMax`.
 */
export function deletionRecords(image: MetadataImage, topicIds: readonly TopicId[]): SettingRecord[] {
  if (topicIds.length === 0) return [];
  const keys = [...settingsOf(image, "deleted-topics").keys()];
  const first = Number(keys.at(-1) ?? 0) + 1;
  const added = topicIds.slice(-deletedTopicsMax);
  const forgotten = keys.slice(0, Math.max(0, keys.length + added.length - deletedTopicsMax));
  const record = (key: string, value: string | undefined) =>
    ({ kind: "setting", resourceType: "deleted-topics", resourceName: "", key, value }) as const;
  return [
    ...forgotten.map((key) => record(key, undefined)),
    ...added.map((topicId, at) => record(String(first + at).padStart(keyDigits, "0"), topicId)),
  ];
}
