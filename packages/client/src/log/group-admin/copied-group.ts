// Reads the group that a seek to `{ group }` copies, and selects what the copy gets besides its offsets.

import { ClusterError } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { byPartition, keyOf } from "../../connection/routing/partition-ranges.ts";
import { type ExportedOffsets, exportGroup } from "./queries.ts";

export interface CopiedGroup extends ExportedOffsets {
  readonly groupId: string;
}

/**
 * Reads the offsets and the subscription history of the group that a seek copies.
 * @param topics limits the history to these topics, and drops its pattern.
 * @throws {ClusterError} GROUP_ID_NOT_FOUND if the group has no offsets.
 */
export async function readCopiedGroup(
  context: ClientContext,
  groupId: string,
  topics: readonly string[] | undefined,
  signal: AbortSignal | undefined,
): Promise<CopiedGroup> {
  const { offsets, history } = await exportGroup(context, groupId, signal);
  if (offsets.length === 0)
    throw new ClusterError("GROUP_ID_NOT_FOUND", `group ${groupId} has no committed offsets to copy`);
  const selected = topics && history.topics.filter(({ topicName }) => topics.includes(topicName));
  return {
    groupId,
    offsets,
    history: selected === undefined ? history : { topics: selected, topicPattern: undefined },
  };
}

/**
 * The partitions that the group will read from their start, since they were added after it had subscribed. The copy
 * gets offsets there, so that the plan shows them, and so that a coordinator that ignores histories skips none.
 */
export function addedPartitions(
  all: readonly TopicPartition[],
  { offsets, history }: ExportedOffsets,
): TopicPartition[] {
  const read = byPartition(offsets);
  const firstAdded = new Map(history.topics.map((topic) => [topic.topicName, topic.firstAddedPartition]));
  return all.filter(
    (item) => item.partition >= (firstAdded.get(item.topic) ?? Number.POSITIVE_INFINITY) && !read.has(keyOf(item)),
  );
}
