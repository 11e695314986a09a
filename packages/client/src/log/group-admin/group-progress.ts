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

/**
 * A consumer group's topic pattern, and the topics that it will read from their start although it has no offsets
 * there. Save it with the group's offsets, so that a `seek` can restore both.
 */
export interface GroupSubscription {
  /** The pattern to which the group has subscribed. It reads newer topics that match from their start. */
  readonly pattern?: string | undefined;
  /**
   * The topics without offsets that the group will read from their start: recreated ones, and newer ones that
   * match.
   */
  readonly unreadTopics: readonly string[];
}

/**
 * Reads a group's committed offsets, and the topics that it will read from their start. An unknown group has
 * neither.
 */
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
