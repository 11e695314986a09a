// Remembers where a group's members write dead letters, so that operators can find and count them.

import { type GroupHeartbeatRequest, joinEpoch } from "@varve/api";
import { featureLevels } from "@varve/model";
import type { GroupRecord } from "../records/record.ts";
import type { Group } from "../state.ts";
import type { DecisionContext } from "./context.ts";

/**
 * Stores the dead-letter topic that a member's heartbeat names. Only a join replaces the topic, or members that
 * disagree during a deploy would cause a write with each heartbeat. A later heartbeat may set the first one, since
 * the feature level can rise while members run.
 * @param group has admitted the sender.
 */
export function noteDeadLetterTopic(
  { groupId, metadata }: Group,
  { memberEpoch, deadLetterTopic }: GroupHeartbeatRequest,
  { featureLevel }: Pick<DecisionContext, "featureLevel">,
): GroupRecord[] {
  if (deadLetterTopic === undefined || metadata === undefined || featureLevel < featureLevels.groupDeadLetters)
    return [];
  const stored = metadata.deadLetterTopic;
  if (stored === deadLetterTopic || (stored !== undefined && memberEpoch !== joinEpoch)) return [];
  return [{ kind: "group", groupId, value: { ...metadata, deadLetterTopic } }];
}
