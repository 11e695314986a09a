// Computes how far a group's committed offsets are behind the ends of its partitions.

import type { GroupState } from "@varve/api";
import type { Offset } from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { byPartition, describeTopics, keyOf, type PartitionRange, partitionsOf, rangesOf } from "./partition-ranges.ts";
import { describeGroup, fetchOffsets } from "./queries.ts";

export interface PartitionLag extends PartitionRange {
  readonly committed: Offset | undefined;
  /**
   * Retained offsets at or after `committed`, or all of them without a commit. Never negative.
   * Trailing markers do not count. With compaction or transactions it is an upper bound on the number
   * of records.
   */
  readonly lag: number;
  /** The current owner, if any. */
  readonly memberId: string | undefined;
}

export interface GroupLag {
  readonly groupId: string;
  readonly state: GroupState;
  /** The sum over `partitions`. */
  readonly lag: number;
  /** Every partition of the topics that the group is assigned or has offsets for. */
  readonly partitions: readonly PartitionLag[];
}

export async function groupLag(context: ClientContext, groupId: string, signal: AbortSignal | undefined): Promise<GroupLag> {
  const [{ state, members }, offsets] = await Promise.all([
    describeGroup(context, groupId, signal),
    fetchOffsets(context, groupId, signal),
  ]);
  const owned = members.flatMap(({ memberId, assigned, revoking }) =>
    [...assigned, ...revoking].flatMap(({ topicName, partitions }) =>
      partitions.map((partition) => ({ topic: topicName, partition, memberId })),
    ),
  );
  const names = [...offsets, ...owned].map(({ topic }) => topic).filter((topic) => topic !== "");
  const ranges = await rangesOf(context, partitionsOf(await describeTopics(context, names, "skip", signal)), signal);
  const commits = byPartition(offsets);
  const owners = byPartition(owned);
  const partitions = ranges.map((range) => {
    const committed = commits.get(keyOf(range))?.offset;
    const lag = Math.max(0, (range.recordsEnd ?? range.end) - Math.max(range.start, committed ?? 0));
    return { ...range, committed, lag, memberId: owners.get(keyOf(range))?.memberId };
  });
  return { groupId, state, lag: partitions.reduce((sum, { lag }) => sum + lag, 0), partitions };
}
