// Cancels a repair. A key that it has begun still gets its remaining records, or it would end on an old value.

import type { GroupOffset, TopicRef, Varve } from "@varve/client";
import { finishedOffsetsOf, OffsetSet, type RepairCommit, remainingRepeats } from "@varve/client/tooling";
import { type Context, createContext, type ReplayOptions } from "../context.ts";
import { ReplayError } from "../error.ts";
import { type TopicRange, withoutExpired } from "../range.ts";
import { readRange } from "../reader.ts";
import { QueueRepair } from "./queue-repair.ts";
import { commitOf, hashOfKey } from "./scan.ts";

export interface CancelledRepair {
  /** The number of records that the group no longer gets again. */
  readonly dropped: number;
  /** The number of records that it still gets, since it has repeated an earlier record of their key. */
  readonly remaining: number;
}

/**
 * Stops the repair that a group or queue is running in a topic.
 * @throws {ReplayError} "not-found" if there is none.
 */
export async function cancelRepair(
  varve: Varve,
  { topic: ref, group }: { readonly topic: TopicRef; readonly group: string },
  options: ReplayOptions = {},
): Promise<CancelledRepair> {
  const context = createContext(varve, options);
  const { signal } = context;
  const { name: topic, topicId, partitions } = await varve.admin.describeTopic(ref, { signal });
  const queue = await QueueRepair.find(context, group, topic);
  const left = await queue?.remaining();
  if ((left ?? remainingRepeats(await varve.admin.groups.offsets(group, { topics: [topic], signal }))) === 0)
    throw new ReplayError("not-found", `${queue ? "queue" : "group"} ${group} is running no repair of ${topic}`);
  if (queue) return { dropped: await queue.cancel(), remaining: await queue.remaining() };
  let result: CancelledRepair = { dropped: 0, remaining: 0 };
  const decide = async (offsets: readonly GroupOffset[]) => {
    const commits = await dropUnstartedKeys(context, { topic, topicId, partitionCount: partitions.length }, offsets);
    const remaining = remainingRepeats(commits);
    result = { dropped: remainingRepeats(offsets) - remaining, remaining };
    return commits;
  };
  await varve.admin.groups.commitRepair(group, { topic, topicId, decide, signal });
  return result;
}

/** Builds the commits that mark as finished the records of each key whose first record the group has not reached. */
async function dropUnstartedKeys(
  context: Context,
  topic: Omit<TopicRange, "partitions">,
  offsets: readonly GroupOffset[],
): Promise<RepairCommit[]> {
  const running = new Map(
    offsets.flatMap((stored) => {
      const { partition, repair } = stored;
      if (repair === undefined) return [];
      const firsts = OffsetSet.parse(repair.firsts);
      return [
        [partition, { stored, repair, firsts, finished: finishedOffsetsOf(stored), dropped: new OffsetSet() }] as const,
      ];
    }),
  );
  // From `position` on, a record may never have been handled.
  const partitions = Array.from(running, ([partition, { stored, repair }]) => {
    return { partition, from: stored.offset, until: Math.max(stored.offset, repair.position) };
  });
  const range = await withoutExpired(context, { ...topic, partitions, isolation: "read-uncommitted" }, true);
  const keys = new Set<number>();
  for await (const { partition, records, nextOffset } of readRange(context, range, { reusesBuffers: true })) {
    const { firsts, finished, dropped } = running.get(partition)!;
    for (const { offset, key } of records) {
      if (offset >= nextOffset || finished.has(offset)) continue;
      const hash = key === null ? undefined : hashOfKey(key);
      if (!firsts.has(offset) && (hash === undefined || !keys.has(hash))) continue;
      if (hash !== undefined) keys.add(hash);
      dropped.add(offset, offset + 1);
    }
  }
  return Array.from(running.values(), ({ stored, repair, finished, dropped }) =>
    commitOf(stored, finished.with(dropped), { ...repair, firsts: "" }),
  );
}
