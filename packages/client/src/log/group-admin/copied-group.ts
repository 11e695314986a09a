// Reads the group that a seek to `{ group }` copies, and selects what the copy gets besides its offsets.

import { exportGroupOfAnyRelease, type GroupHistory, inferHistory } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { byPartition, keyOf } from "../../connection/routing/partition-ranges.ts";
import { type GroupOffset, toGroupOffsets } from "./queries.ts";

export interface CopiedGroup {
  readonly groupId: string;
  readonly offsets: readonly GroupOffset[];
  readonly history: GroupHistory;
}

/**
 * @param topics limits the history to these topics. It then has no pattern.
 * @throws {ClusterError} GROUP_ID_NOT_FOUND if the group has no offsets.
 */
export async function readCopiedGroup(
  { coordinators }: ClientContext,
  groupId: string,
  topics: readonly string[] | undefined,
  signal: AbortSignal | undefined,
): Promise<CopiedGroup> {
  const { offsets, history = inferHistory(offsets) } = await coordinators.call(
    groupId,
    `fetching the offsets of group ${groupId}`,
    (groups, within) => exportGroupOfAnyRelease(groups, groupId, within),
    { signal },
  );
  if (offsets.length === 0)
    throw new ClusterError("GROUP_ID_NOT_FOUND", `group ${groupId} has no committed offsets to copy`);
  const selected = topics && history.topics.filter(({ topicName }) => topics.includes(topicName));
  return {
    groupId,
    offsets: toGroupOffsets(offsets),
    history: selected === undefined ? history : { topics: selected, topicPattern: undefined },
  };
}

/**
 * The partitions that the group will read from their start, since they were added after it had subscribed. The copy
 * gets offsets there, so that the plan shows them, and so that a coordinator that ignores histories skips none.
 */
export function addedPartitions(all: readonly TopicPartition[], { offsets, history }: CopiedGroup): TopicPartition[] {
  const read = byPartition(offsets);
  const firstAdded = new Map(history.topics.map((topic) => [topic.topicName, topic.firstAddedPartition]));
  return all.filter(
    (item) => item.partition >= (firstAdded.get(item.topic) ?? Number.POSITIVE_INFINITY) && !read.has(keyOf(item)),
  );
}
