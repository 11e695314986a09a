// Reads group state from coordinators: the list of groups, one group, and its committed offsets.

import type { GroupApi, GroupDescription, GroupSummary, Outcome } from "@varve/api";
import { ClusterError, type Offset, offsetsTopicName } from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "../leader-calls.ts";
import { describeTopics, partitionsOf } from "./partition-ranges.ts";

/** A group's committed position in one partition. */
export interface GroupOffset extends TopicPartition {
  /** The next record to read. */
  readonly offset: Offset;
  /** Of the last record read, if known. */
  readonly leaderEpoch: number | undefined;
  readonly metadata: string;
  readonly commitTimeMs: number;
}

export function describeGroup(
  { coordinators }: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<GroupDescription> {
  return coordinators.call(groupId, `describing group ${groupId}`, (groups, within) => groups.describeGroup(groupId, within), { signal });
}

/** A rejection handler that turns a missing group into undefined. */
export function ignoreMissingGroup(error: unknown): undefined {
  if (!(error instanceof ClusterError && error.code === "GROUP_ID_NOT_FOUND")) throw error;
}

export async function fetchOffsets(
  { coordinators }: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<readonly GroupOffset[]> {
  const what = `fetching the offsets of group ${groupId}`;
  const offsets = await coordinators.call(groupId, what, (groups, within) => groups.fetchOffsets(groupId, undefined, within), { signal });
  return offsets
    .map(({ id, topicName, ...committed }) => ({ topic: topicName, partition: id.partition, ...committed }))
    .sort((a, b) => compareText(a.topic, b.topic) || a.partition - b.partition);
}

export async function listGroups(context: ClientContext, signal: AbortSignal | undefined): Promise<readonly GroupSummary[]> {
  // The offsets topic does not exist until the first group is used.
  const partitions = partitionsOf(await describeTopics(context, [offsetsTopicName], "skip", signal));
  const operation: LeaderCall<TopicPartition, number, readonly GroupSummary[]> = {
    what: "listing groups",
    entryOf: ({ partition }) => partition,
    async call({ groups }, led, within) {
      const outcomes = [];
      for (const partition of led) outcomes.push(await listPartition(groups, partition, within));
      return outcomes;
    },
  };
  return (await callLeaders(context, operation, partitions, signal)).flat().sort((a, b) => compareText(a.groupId, b.groupId));
}

async function listPartition(api: GroupApi, partition: number, signal: AbortSignal): Promise<Outcome<readonly GroupSummary[]>> {
  const groups: GroupSummary[] = [];
  try {
    for (;;) {
      const page = await api.listGroups(partition, groups.at(-1)?.groupId ?? "", signal);
      groups.push(...page.groups);
      if (!page.more || page.groups.length === 0) return { kind: "ok", value: groups };
    }
  } catch (error) {
    if (!(error instanceof ClusterError) || (error.code !== "NOT_COORDINATOR" && error.code !== "COORDINATOR_NOT_AVAILABLE")) throw error;
    // This code makes `callLeaders` refresh the partition's leader.
    return { kind: "failed", failure: { code: "NOT_LEADER_OR_FOLLOWER", message: error.message } };
  }
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
