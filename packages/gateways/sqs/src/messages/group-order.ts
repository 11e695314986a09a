// Fills a receive from a FIFO queue group by group, as SQS does, so that it locks few groups. The queue
// engine hands out jobs in the order of their offsets, so a small receive takes a full batch and returns the rest.

import type { PulledJob, PullOptions } from "@varve/gateway";
import { toHex } from "@varve/model";
import type { Call } from "../call.ts";
import { sqsBatchEntriesMax } from "../limits.ts";
import type { Queue } from "../queues/definition.ts";

/**
 * The shortest lock with which a FIFO receive acquires messages. It then chooses among them, and can return the
 * rest only while they are still locked.
 */
const choosingMs = 1_000;

export async function receiveByGroup(
  { node, caller }: Call,
  queue: Queue,
  options: PullOptions,
): Promise<readonly PulledJob[]> {
  const { limit, lockMs } = options;
  if (limit === 1) return node.queues.receive(caller, queue, options);
  const terms = { limit: sqsBatchEntriesMax, jobsPerKey: limit, lockMs: Math.max(lockMs, choosingMs) };
  const jobs = groupsOf(await node.queues.receive(caller, queue, { ...options, ...terms })).flat();
  const surplus = jobs.splice(limit);
  if (surplus.length > 0) await node.queues.settle(caller, queue, receiptsOf(surplus), { kind: "return" });
  if (lockMs < choosingMs && jobs.length > 0)
    await node.queues.settle(caller, queue, receiptsOf(jobs), { kind: "renew", lockMs });
  // As in SQS, a group that has become visible again follows the others.
  const isRepeat = ([first]: readonly PulledJob[]) => Number(first !== undefined && first.deliveryCount > 1);
  return groupsOf(jobs)
    .sort((one, other) => isRepeat(one) - isRepeat(other))
    .flat();
}

export const receiptsOf = (jobs: readonly PulledJob[]): string[] => jobs.map(({ receipt }) => receipt);

/** Groups jobs by message group, in the order of each group's first job. */
function groupsOf(jobs: readonly PulledJob[]): PulledJob[][] {
  const groups = new Map<string, PulledJob[]>();
  for (const job of jobs) {
    // Another producer's key can be huge. Two groups that get one name still keep their orders.
    const name = job.record.key === null ? "" : toHex(job.record.key.subarray(0, 128));
    groups.set(name, [...(groups.get(name) ?? []), job]);
  }
  return [...groups.values()];
}
