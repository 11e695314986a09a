// Reads group state from coordinators: the list of groups, one group, and its committed offsets.

import type {
  CommittedOffset,
  GroupDescription,
  GroupHistory,
  GroupSummary,
  PartitionRepair,
  TopicPartitions,
} from "@varve/api";
import { ignoring, offsetsTopicName } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listShards, type ShardListing } from "../../connection/routing/list-shards.ts";

/** A group's committed position in one partition. */
export interface GroupOffset extends TopicPartition, Pick<CommittedOffset, "offset" | "leaderEpoch" | "metadata"> {
  /** When the offset was committed, in Unix milliseconds. */
  readonly commitTimeMs: number;
  /** The repair that is running at this offset. */
  readonly repair?: PartitionRepair | undefined;
}

export function describeGroup(
  { coordinators }: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<GroupDescription> {
  return coordinators.call(
    groupId,
    `describing group ${groupId}`,
    (groups, within) => groups.describeGroup(groupId, within),
    { signal },
  );
}

/** A rejection handler that turns a missing group into undefined. */
export const ignoreMissingGroup: (error: unknown) => undefined = /* @__PURE__ */ ignoring("GROUP_ID_NOT_FOUND");

/**
 * Fetches a group's committed offsets.
 * @param stableIn reads only these partitions, once no open transaction can change their offsets.
 */
export async function fetchOffsets(
  { coordinators }: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
  stableIn?: readonly TopicPartitions[],
): Promise<readonly GroupOffset[]> {
  const what = `fetching the offsets of group ${groupId}`;
  const offsets = await coordinators.call(
    groupId,
    what,
    (groups, within) => groups.fetchOffsets(groupId, stableIn, within),
    { signal },
  );
  return toGroupOffsets(offsets);
}

/**
 * A consumer group's committed offsets, with the record of its subscriptions, which decides where it starts in a
 * partition without an offset.
 */
export interface ExportedOffsets {
  readonly offsets: readonly GroupOffset[];
  readonly history: GroupHistory;
}

export async function exportGroup(
  { coordinators }: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<ExportedOffsets> {
  const { offsets, history } = await coordinators.call(
    groupId,
    `fetching the offsets of group ${groupId}`,
    (groups, within) => groups.exportGroup(groupId, within),
    { signal },
  );
  return { offsets: toGroupOffsets(offsets), history };
}

function toGroupOffsets(offsets: readonly CommittedOffset[]): readonly GroupOffset[] {
  return offsets
    .map(({ id, topicName, ...committed }) => ({ topic: topicName, partition: id.partition, ...committed }))
    .sort((a, b) => compareText(a.topic, b.topic) || a.partition - b.partition);
}

const listing: ShardListing<GroupSummary> = {
  what: "listing groups",
  topic: offsetsTopicName,
  idOf: ({ groupId }) => groupId,
  async page(connection, partition, after, signal) {
    const { groups, more } = await connection.groups.listGroups(partition, after, signal);
    return { items: groups, more };
  },
};

export function listGroups(context: ClientContext, signal: AbortSignal | undefined): Promise<readonly GroupSummary[]> {
  return listShards(context, listing, signal);
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
