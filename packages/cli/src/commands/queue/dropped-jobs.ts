// Counts the jobs that a purge has dropped. A queue's depth also includes those of open transactions, which stay.

import type { QueueAdmin } from "@varve/client";
import { printable } from "../../terminal/table.ts";

type Description = Awaited<ReturnType<QueueAdmin["describe"]>>;

export interface DroppedJobs {
  readonly dropped: number;
  /** Whether an open transaction has records that the purge has left. */
  readonly hasUncommitted: boolean;
}

/**
 * Counts the jobs that a purge has dropped.
 * @param before the queue before the purge.
 * @param describe describes the same partitions again. It is called only if a transaction was open.
 */
export async function countDropped(before: Description, describe: () => Promise<Description>): Promise<DroppedJobs> {
  const held = before.partitions.filter(({ status }) => status !== undefined && status.heldBack > 0);
  const after = held.length === 0 ? [] : (await describe()).partitions;
  let dropped = before.counts.depth;
  let hasUncommitted = false;
  for (const { topic, partition, status } of held) {
    const { depth, heldBack, purged } = status!;
    const now = after.find((each) => each.topic === topic && each.partition === partition)?.status;
    dropped -= now === undefined ? heldBack : Math.max(0, depth - (now.purged - purged));
    hasUncommitted ||= now === undefined || now.heldBack > 0;
  }
  return { dropped, hasUncommitted };
}

/**
 * Returns a warning for a purge's preview, if the purge also covers restored or recreated topics in which the
 * queue has no state to count.
 */
export function uncountedWarning({ groupId, partitions, deletedTopics = [] }: Description): string | undefined {
  const names = deletedTopics.filter((name) => name !== "").join(", ");
  if (names !== "")
    return printable(
      `varve: queue ${groupId} also drops the uncounted jobs of these deleted topics, if they exist again: ${names}`,
    );
  if (partitions.length > 0) return undefined;
  return printable(`varve: queue ${groupId} has read no topic, so the jobs of a restored one are not counted`);
}

/** The topics whose records `queue empty` deletes: those that the queue has read, and a recreated one with its name. */
export function emptiedTopics({ groupId, config, partitions, deletedTopics = [] }: Description): string[] {
  const isQueueObject = (config["share.policy"] ?? "workers") !== "workers";
  const lacksOwn = deletedTopics.includes(groupId) || (isQueueObject && partitions.length === 0);
  return [...new Set([...partitions.map(({ topic }) => topic), ...(lacksOwn ? [groupId] : [])])];
}

export function uncommittedWarning(groupId: string): string {
  return printable(
    `varve: warning: queue ${groupId} keeps the jobs of an open transaction, which run if it commits; see varve txn ls`,
  );
}
