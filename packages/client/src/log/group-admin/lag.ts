// Computes how far a group's committed offsets are behind the ends of its partitions.

import type { GroupState } from "@varve/api";
import type { NodeId, Offset } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { finishedOffsetsOf } from "../../base/records/finished-set.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import {
  byPartition,
  describeTopics,
  type IdentifiedPartition,
  keyOf,
  type PartitionRange,
  partitionsOf,
  rangesOf,
} from "../../connection/routing/partition-ranges.ts";
import { type HeldPartition, heldPartitionNotes } from "../transaction-admin/held-partitions.ts";
import { TransactionAdmin } from "../transaction-admin/transaction-admin.ts";
import { readProgress } from "./group-progress.ts";
import { deletedRecordNotes, healthNotes, offlineNotes, pendingEndNotes, repairNotes } from "./lag-notes.ts";
import { describeGroup } from "./queries.ts";
import { writeProblemNotes } from "./rebalance-notes.ts";

export interface PartitionLag extends PartitionRange {
  /** The group's committed offset, or undefined if it has none in this partition. */
  readonly committed: Offset | undefined;
  /**
   * The number of retained offsets at or after `committed`, or all of them without a commit. Never
   * negative. Trailing markers do not count, nor do records that have finished ahead of the commit or that
   * a repair skips.
   * With compaction or transactions it is an upper bound on the number of records.
   * With `pendingEnd`, it includes the records that cannot be read yet.
   */
  readonly lag: number;
  /** The member that owns the partition, if any. */
  readonly memberId: string | undefined;
}

/** A partition without a leader, whose lag is unknown. */
export interface OfflinePartition extends IdentifiedPartition, Pick<PartitionLag, "committed" | "memberId"> {
  readonly replicas: readonly NodeId[];
}

export interface GroupLag {
  readonly groupId: string;
  readonly state: GroupState;
  /** The group's total lag in offsets, over all `partitions`. */
  readonly lag: number;
  /** Every partition of the topics that the group is assigned, has offsets for, or will read from their start. */
  readonly partitions: readonly PartitionLag[];
  /** The partitions that `partitions` and `lag` leave out. Absent if there are none. Needs `allowOffline`. */
  readonly offline?: readonly OfflinePartition[];
  /** The partitions with lag in which an open transaction holds back read-committed members. */
  readonly held: readonly HeldPartition[];
  /**
   * Sentences on why the lag cannot shrink and on records that are or will be skipped, with advice.
   * They contain text chosen by clients.
   */
  readonly notes: readonly string[];
}

export interface LagOptions extends CallOptions {
  /**
   * Whether the lag report also looks up health warnings, and the open transactions that block read-committed
   * members. False saves those requests, and leaves `held` empty. Default true.
   */
  readonly findHeld?: boolean | undefined;
  /** Whether partitions without a leader are listed in `offline`. By default, the call waits for their leaders. */
  readonly allowOffline?: boolean | undefined;
}

export async function groupLag(
  context: ClientContext,
  groupId: string,
  { signal, findHeld = true, allowOffline }: LagOptions,
): Promise<GroupLag> {
  const [{ state, members, writeProblem }, { offsets, unreadTopics }] = await Promise.all([
    describeGroup(context, groupId, signal),
    readProgress(context, groupId, signal),
  ]);
  const owned = members.flatMap(({ memberId, assigned, revoking }) =>
    [...assigned, ...revoking].flatMap(({ topicName, partitions }) =>
      partitions.map((partition) => ({ topic: topicName, partition, memberId })),
    ),
  );
  // Members are assigned all that they subscribe to, so any other topic is one that the group has left.
  const awaited = members.length === 0 ? partitionsOf(unreadTopics) : [];
  const names = [...offsets, ...owned, ...awaited].map(({ topic }) => topic).filter((topic) => topic !== "");
  const topics = await describeTopics(context, names, "skip", signal);
  const commits = byPartition(offsets);
  const owners = byPartition(owned);
  const offline = topics.flatMap(({ name: topic, topicId, partitions }) =>
    partitions
      .filter(({ leader }) => allowOffline && leader === undefined)
      .map(({ partition, replicas }) => {
        const key = keyOf({ topic, partition });
        const committed = commits.get(key)?.offset;
        return { topic, topicId, partition, replicas, committed, memberId: owners.get(key)?.memberId };
      }),
  );
  const isOffline = byPartition(offline);
  const led = partitionsOf(topics).filter((item) => !isOffline.has(keyOf(item)));
  const ranges = await rangesOf(context, led, signal, { allowPendingEnd: true });
  const partitions = ranges.map((range) => {
    const commit = commits.get(keyOf(range));
    const end = range.pendingEnd?.logEnd ?? range.recordsEnd ?? range.end;
    const lag = finishedOffsetsOf(commit ?? { offset: 0, metadata: "" }).countAbsent(range.start, end);
    return { ...range, committed: commit?.offset, lag, memberId: owners.get(keyOf(range))?.memberId };
  });
  const behind = partitions.filter(({ lag }) => lag > 0);
  const [held, warnings] =
    findHeld && behind.length > 0
      ? await Promise.all([
          new TransactionAdmin(context).heldPartitions(behind, { signal }),
          healthNotes(context, groupId, signal),
        ])
      : [[], []];
  const notes = [
    ...writeProblemNotes(writeProblem),
    ...offlineNotes(offline),
    ...pendingEndNotes(partitions),
    ...heldPartitionNotes(held),
    ...repairNotes(groupId, offsets),
    ...warnings,
    ...deletedRecordNotes(partitions),
  ];
  const lag = partitions.reduce((sum, { lag }) => sum + lag, 0);
  return { groupId, state, lag, partitions, ...(offline.length > 0 && { offline }), held, notes };
}
