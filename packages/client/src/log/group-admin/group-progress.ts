// Reads how far a group has come, including the topics and partitions that it will read although it has no offsets there.

import type { TopicDescription } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { byPartition, describeTopics, keyOf } from "../../connection/routing/partition-ranges.ts";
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
): Promise<ExportedOffsets & { readonly groupId: string }> {
  const { offsets, history } = await exportGroup(context, groupId, signal);
  if (offsets.length === 0)
    throw new ClusterError("GROUP_ID_NOT_FOUND", `group ${groupId} has no committed offsets to copy`);
  if (topics === undefined) return { groupId, offsets, history };
  const selected = history.topics.filter(({ topicName }) => topics.includes(topicName));
  return { groupId, offsets, history: { topics: selected, topicPattern: undefined } };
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
