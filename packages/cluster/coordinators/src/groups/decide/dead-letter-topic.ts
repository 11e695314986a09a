// Remembers where a group's members write dead letters, so that operators can find and count them.

import { type GroupHeartbeatRequest, joinEpoch } from "@varve/api";
import type { GroupRecord } from "../records/record.ts";
import type { Group } from "../state.ts";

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
