// Reads how far a group has come, including the topics that it will read although it has no offsets there.

import type { TopicDescription } from "@varve/api";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics } from "../../connection/routing/partition-ranges.ts";
import { type ExportedOffsets, exportGroup } from "./queries.ts";

export interface GroupProgress extends ExportedOffsets {
  /**
   * The topics without offsets that the group will read from their start: those that were recreated or restored, and
   * those that match its pattern and are newer than its subscription.
   */
  readonly unreadTopics: readonly TopicDescription[];
}

/** An unknown group has no offsets and no topics. */
export async function readProgress(
  context: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<GroupProgress> {
  const { offsets, history } = await exportGroup(context, groupId, signal);
  const read = new Set(offsets.map(({ topic }) => topic));
  const names = history.topics
    .filter(({ topicName, firstAddedPartition }) => firstAddedPartition === 0 && !read.has(topicName))
    .map(({ topicName }) => topicName);
  return { offsets, history, unreadTopics: await describeTopics(context, names, "skip", signal) };
}
