// Reads the source group of a seek to `{ group }`: its offsets, and the subscriptions that are copied with them.

import { ClusterError } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { byPartition, keyOf } from "../../connection/routing/partition-ranges.ts";
import { type ExportedOffsets, exportGroup } from "./queries.ts";

export interface CopiedGroup extends ExportedOffsets {
  readonly groupId: string;
}

/**
 * Reads the source group of a seek that copies another group's offsets: its committed offsets, and the record of
 * its subscriptions, which decides where it starts in partitions without an offset.
 * @param topics limits the subscriptions to these topics, and drops their topic pattern.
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
 * For a seek that copies another group's offsets: lists the partitions that were added after that group had
 * subscribed, and that it will therefore read from their start. The seek commits explicit offsets there, so that
 * its plan shows them, and so that a coordinator that does not track subscriptions skips no records.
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
