// Drops the oldest messages of a queue that is over its length limit.
//
// Several nodes may do so at once. Each locks its share first, and then drops only what is still too much,
// so that together they never drop more than the excess.

import type { JobAction } from "@varve/api";
import type { RawJobs, TakenJob } from "@varve/client";
import type { GatewayPorts } from "@varve/gateway";
import { sleep } from "@varve/runtime";
import type { Queue, QueueRules } from "../../topology/contract.ts";
import { placeOf } from "./layout.ts";
import { exactLengthMax, type QueueSize, Sizes } from "./sizes.ts";

/** The cause that is recorded in the dead letter of a message that a length limit has dropped. */
export const overflowCause = "the queue was over its length limit";

const idleAttemptsMax = 8;
const backoffMsMax = 50;

export function isWithin({ maxLength = Infinity, maxLengthBytes = Infinity }: QueueRules, size: QueueSize): boolean {
  return size.count <= maxLength && size.bytes <= maxLengthBytes;
}

/**
 * Drops or dead-letters a queue's oldest messages while it is over its length limit.
 * @returns the remaining size.
 */
export async function dropHead(
  { clock, entropy }: GatewayPorts,
  jobs: RawJobs,
  queue: Queue,
  ifOwner: string,
  signal: AbortSignal,
): Promise<QueueSize> {
  const { rules } = queue;
  const place = placeOf(queue);
  const { groupId, topic } = place;
  const measure = () => new Sizes(jobs, place, signal).measure(rules.maxLengthBytes !== undefined);
  const settle = (some: readonly TakenJob[], action: JobAction) =>
    jobs.acknowledge(
      groupId,
      some.map(({ location }) => location),
      action,
      { signal },
    );
  const drop: JobAction =
    rules.deadLetterExchange === undefined ? { kind: "accept" } : { kind: "reject", cause: overflowCause };
  let size = await measure();
  // Later messages are left to the next call, or a fast publisher would keep this one from ending.
  for (let left = size.count, idleAttempts = 0; left > 0 && idleAttempts < idleAttemptsMax && !isWithin(rules, size);) {
    if (idleAttempts > 0) await sleep(clock, entropy.u32() % backoffMsMax, signal);
    const limit = Math.min(excessOf(rules, size), exactLengthMax);
    const taken = await jobs.take(groupId, topic, { limit, waitMs: 0, from: "earliest", ifOwner, signal });
    if (taken.length === 0) break;
    let dropped = 0;
    try {
      size = await measure();
      for (dropped = taken.length; dropped > 0; dropped -= 1) {
        const bytes = rules.maxLengthBytes === undefined ? 0 : (taken[dropped - 1]!.record.value?.length ?? 0);
        const kept = { count: size.count + 1, bytes: size.bytes + bytes };
        if (!isWithin(rules, kept)) break;
        size = kept;
      }
    } finally {
      await Promise.all([settle(taken.slice(0, dropped), drop), settle(taken.slice(dropped), { kind: "return" })]);
    }
    left -= dropped;
    idleAttempts = dropped === 0 ? idleAttempts + 1 : 0;
    // Another node may have returned its share too.
    if (dropped < taken.length) size = await measure();
  }
  return size;
}

/**
 * How many messages to drop to meet the length limit, at least 1. For a limit on bytes, it assumes messages of
 * average size.
 */
function excessOf(
  { maxLength = Infinity, maxLengthBytes = Infinity }: QueueRules,
  { count, bytes }: QueueSize,
): number {
  return Math.max(1, count - maxLength, bytes > maxLengthBytes ? Math.ceil(count * (1 - maxLengthBytes / bytes)) : 0);
}
