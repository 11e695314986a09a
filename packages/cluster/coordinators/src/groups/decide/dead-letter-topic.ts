// Remembers where a group's members write dead letters, so that operators can find and count them.

import { type GroupHeartbeatRequest, joinEpoch, type QueueReader } from "@varve/api";
import { offsetZero, type PartitionId, redriveProgressSuffix } from "@varve/model";
import type { GroupRecord } from "../records/record.ts";
import type { Group, Groups } from "../state.ts";
import type { TopicCatalog } from "../topic-catalog.ts";

/**
 * Stores the dead-letter topic that a member's heartbeat names. Only a join replaces the topic, or members that
 * disagree during a deploy would cause a write with each heartbeat. A later heartbeat may set the first one, since
 * a group that was stored below feature level 8 has none.
 * @param group has admitted the sender.
 */
export function noteDeadLetterTopic(
  { groupId, metadata }: Group,
  { memberEpoch, deadLetterTopic }: GroupHeartbeatRequest,
): GroupRecord[] {
  if (deadLetterTopic === undefined || metadata === undefined) return [];
  const stored = metadata.deadLetterTopic;
  if (stored === deadLetterTopic || (stored !== undefined && memberEpoch !== joinEpoch)) return [];
  return [{ kind: "group", groupId, value: { ...metadata, deadLetterTopic } }];
}

/** Lists the groups that write dead letters to a partition's topic, and the progress of the redrives from it. */
export function letterOwnersOf(groups: Groups, id: PartitionId, topics: TopicCatalog): QueueReader[] {
  const name = topics.get(id.topicId)?.name;
  const owners: QueueReader[] = [];
  if (name === undefined) return owners;
  for (const { groupId, metadata, offsets } of groups.values()) {
    const progress = groupId.endsWith(redriveProgressSuffix) ? offsets.get(name, id.partition) : undefined;
    if (progress?.id.topicId === id.topicId) owners.push({ groupId, startOffset: progress.offset });
    else if (metadata?.deadLetterTopic === name) owners.push({ groupId, startOffset: offsetZero });
  }
  return owners;
}
