// Warns of what a seek does to redriven records. Such a record is a second copy in its topic, reserved for one group
// id. A group that goes back gets the original and the copy, and a copy of the group gets neither.

import { groupIdLengthMax, ignoring, redriveProgressSuffix } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { keyOf, type PartitionRange } from "../../connection/routing/partition-ranges.ts";
import { Consumer } from "../consumer/consumer.ts";
import { isCopyForGroup } from "../job-records/redrive-mark.ts";
import { fetchOffsets } from "./queries.ts";

/**
 * The time limit for searching a topic for requeued dead letters, which a group's seek may repeat or skip. After
 * it, the warning only says that there may be such records.
 */
const searchMsMax = 3_000;

/** The records of a partition from `offset` on. */
type UnreadRange = PartitionRange & { readonly offset: number };

/**
 * Returns warnings for a consumer group that seeks back, if it would read both a record that once failed and the
 * copy that was requeued from the dead-letter topic.
 * @param rewound the partitions in which the group goes back.
 */
export async function repeatedCopyWarnings(
  context: ClientContext,
  groupId: string,
  rewound: readonly UnreadRange[],
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const copies = await describeCopies(context, groupId, rewound, signal);
  if (copies === undefined) return [];
  const effect = "a record whose original it also reads again is handled twice, unless the original fails again";
  return [`group ${groupId} will read ${copies}; ${effect}`];
}

/**
 * Returns warnings for a group that takes its offsets from the group `sourceId`, if it would skip dead letters
 * that were requeued for that group only.
 * @param unread the ranges that the group `groupId` will read.
 */
export async function skippedCopyWarnings(
  context: ClientContext,
  { groupId, sourceId }: { readonly groupId: string; readonly sourceId: string },
  unread: readonly UnreadRange[],
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const copies = sourceId === groupId ? undefined : await describeCopies(context, sourceId, unread, signal);
  if (copies === undefined) return [];
  const advice = `run ${sourceId} until it has no lag, and then repeat the seek`;
  return [`group ${groupId} will skip ${copies}, which only group ${sourceId} gets; ${advice}`];
}

/**
 * Searches these offset ranges for dead letters that were requeued for a group, and describes them for a warning.
 * Undefined if there are none.
 */
async function describeCopies(
  context: ClientContext,
  groupId: string,
  all: readonly UnreadRange[],
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const ranges = all.filter(({ offset, end }) => offset < end);
  if (ranges.length === 0 || !(await hasRedriven(context, groupId, signal))) return undefined;
  let [count, first] = [0, ""];
  const search = async (within: AbortSignal) => {
    const assignments = ranges.map(({ topic, partition, offset }) => ({ topic, partition, from: { offset } }));
    const options = { until: "end", onOutOfRange: "earliest", includeRedriven: true, signal: within } as const;
    for await (const batch of new Consumer(context, assignments, options, () => {}).batches()) {
      for (const record of batch) {
        if (!isCopyForGroup(record, { groupId, topicId: record.topicId! })) continue;
        count += 1;
        first ||= `offset ${record.offset} of ${keyOf(record)}`;
      }
    }
    within.throwIfAborted();
    return true;
  };
  const isComplete = await withDeadline(
    context.ports.clock,
    searchMsMax,
    "finding redriven records",
    signal,
    search,
  ).catch(() => {
    signal?.throwIfAborted();
    return false;
  });
  if (count === 0) return isComplete ? undefined : "any redriven records that are in this range";
  return `${isComplete ? "" : "at least "}${count} redriven record${count === 1 ? "" : "s"} (such as ${first})`;
}

/** Whether any of the group's dead letters have been requeued or discarded, as far as the user's permissions reveal. */
async function hasRedriven(context: ClientContext, groupId: string, signal: AbortSignal | undefined): Promise<boolean> {
  const progressGroup = groupId + redriveProgressSuffix;
  if (progressGroup.length > groupIdLengthMax) return false;
  const offsets = await fetchOffsets(context, progressGroup, signal).catch(ignoring("GROUP_AUTHORIZATION_FAILED"));
  return offsets !== undefined && offsets.length > 0;
}
