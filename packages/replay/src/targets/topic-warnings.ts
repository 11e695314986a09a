// Warns of what a target topic's compaction and queues will do to the records of a replay.

import { ClusterError } from "@varve/model";
import type { Context } from "../context.ts";
import type { TopicRange } from "../range.ts";
import { timeSpanOf } from "../time-span.ts";

type JobWarning = "misplacedKeys" | "filteredCancel" | "separatedCancel" | "foreignCancel";

/** The warnings for records that a queue treats differently in a replay's target than in its source. */
export const jobWarnings: Readonly<Record<JobWarning, string>> = {
  misplacedKeys:
    "Each flow went to the partition of its first job, so some of its jobs are not in the partitions of their keys. " +
    "To keep a queue's order and limits per key, replay into a topic with the source's partition count, from a range after the source's last growth.",
  filteredCancel:
    "The filter has left out records that cancel jobs, so a queue may run the copies of cancelled jobs. " +
    "To keep them cancelled, also select the records with the header varve.job.cancel, which have no key or value.",
  separatedCancel:
    "Records that cancel jobs may be in other partitions than their jobs, so a queue may run the copies of cancelled jobs. " +
    "To keep them cancelled, replay into a topic with the source's partition count, from a range after the source's last growth.",
  foreignCancel:
    "The replay has copied records that cancel jobs into a topic that already had records. " +
    "Each also cancels the target's own unfinished job with that id, if there is one.",
};

/** The most queues that are checked for workers on a replay's target. */
const checkedQueuesMax = 100;

/**
 * Warns if a queue has workers on the target when a replay ends, or if that cannot be checked. Workers may have
 * reached a copied job before the record that cancels it was copied.
 */
export async function workerWarnings({ varve, signal }: Context, target: string): Promise<string[]> {
  const warning = (workers: string) => [
    `The replay has copied records that cancel jobs, and ${workers}. A worker runs a job that it reaches before ` +
      "its cancel is copied. To keep such jobs cancelled, stop the workers or pause the queue during a replay.",
  ];
  try {
    const served = (await varve.admin.queues.list({ signal })).filter(({ memberCount }) => memberCount > 0);
    for (const { groupId } of served.slice(0, checkedQueuesMax)) {
      const { partitions, isPaused } = await varve.admin.queues.describe(groupId, { signal });
      if (!isPaused && partitions.some(({ topic }) => topic === target))
        return warning(`queue ${groupId} has workers on ${target}`);
    }
    if (served.length <= checkedQueuesMax) return [];
  } catch (error) {
    // A failed check must not fail a complete replay.
    if (!(error instanceof ClusterError)) throw error;
    signal.throwIfAborted();
  }
  return warning(`it could not check whether ${target} has workers`);
}

/** Warns if a compacted target is the source, or has records that are newer than the start of the range. */
export async function overwriteWarnings(context: Context, source: TopicRange, target: string): Promise<string[]> {
  const { varve, signal } = context;
  if (target !== source.topic) {
    const span = await timeSpanOf(context, source);
    const newer = span && (await varve.admin.listOffsets(target, { timestamp: span.firstMs + 1 }, { signal }));
    if (!newer?.some(({ offset }) => offset !== undefined)) return [];
  }
  return [
    `${target} is compacted, so each replayed value replaces its key's current one, even a newer one, ` +
      "and brings a deleted key back. To rebuild a table, replay into an empty topic.",
  ];
}
