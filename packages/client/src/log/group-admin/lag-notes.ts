// The notes of a group's lag that concern its progress: stalls, expiring offsets and deleted records.

import { ClusterError, listFirst, type NodeId, offlinePartitionNote, pendingEndFailure } from "@varve/model";
import { anySignal } from "@varve/runtime";
import { remainingRepeats } from "../../base/records/finished-set.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { keyOf, type PartitionRange } from "../../connection/routing/partition-ranges.ts";
import type { GroupOffset } from "./queries.ts";

const lookupMsMax = 2_000;
const namedPartitionsMax = 5;
/**
 * The kinds of cluster health warning that a lag report takes from the broker. The client cannot derive them,
 * since they need the group coordinator's history or settings.
 */
const coordinatorKinds: readonly string[] = ["group-stalled", "group-offsets-expiring"];

export function repairNotes(groupId: string, offsets: readonly GroupOffset[]): string[] {
  return [...Map.groupBy(offsets, ({ topic }) => topic)].flatMap(([topic, own]) => {
    const remaining = remainingRepeats(own);
    const cancel = `\`varve replay cancel ${topic} --to-group ${groupId}\` stops it`;
    return remaining === 0
      ? []
      : `A repair of ${topic} has ${remaining} left of the records that it repeats; ${cancel}.`;
  });
}

/** Says which node to start, for the first few partitions whose last records cannot be read below min ISR. */
export function pendingEndNotes(partitions: readonly PartitionRange[]): string[] {
  return partitions
    .flatMap(({ topic, partition, pendingEnd }) =>
      pendingEnd ? pendingEndFailure(topic, partition, pendingEnd).message : [],
    )
    .slice(0, namedPartitionsMax);
}

/** Says which nodes to start, for the first few partitions without a leader. */
export function offlineNotes(partitions: readonly (TopicPartition & { replicas: readonly NodeId[] })[]): string[] {
  return partitions
    .slice(0, namedPartitionsMax)
    .map((one) => offlinePartitionNote(one.topic, one.partition, one.replicas));
}

export function deletedRecordNotes(
  partitions: readonly (PartitionRange & { readonly committed: number | undefined })[],
): string[] {
  const passed = partitions.filter(({ committed, start }) => committed !== undefined && committed < start);
  if (passed.length === 0) return [];
  const count = passed.reduce((sum, { committed, start }) => sum + start - committed!, 0);
  const list = listFirst(passed.map((item) => `${keyOf(item)} from offset ${item.committed}`));
  return [
    `${count} unread ${count === 1 ? "record was" : "records were"} deleted (${list}); the lag does not count deleted records`,
  ];
}

/**
 * Returns the cluster's health warnings about one consumer group, for its lag report. Empty if the caller may not
 * describe the cluster, or the lookup is slow.
 */
export async function healthNotes(
  { brokers, ports }: ClientContext,
  groupId: string,
  outer: AbortSignal | undefined,
): Promise<string[]> {
  const what = "describing cluster health";
  try {
    const { findings } = await withDeadline(
      ports.clock,
      lookupMsMax,
      what,
      anySignal([outer ?? brokers.signal]),
      (signal) => brokers.lookUp(what, ({ admin }, within) => admin.describeHealth(within), signal),
    );
    return (findings ?? [])
      .filter(
        ({ kind, resources }) =>
          coordinatorKinds.includes(kind) && resources.some(({ type, name }) => type === "group" && name === groupId),
      )
      .map((finding) => `${finding.what}; ${finding.next}`);
  } catch (error) {
    if (outer?.aborted || !(error instanceof ClusterError)) throw error;
    return [];
  }
}
