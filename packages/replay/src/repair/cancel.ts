// Cancels a repair. A key that it has begun still gets its remaining records, or it would end on an old value. A handler
// may have applied a key's first record without committing it, so any other key still gets its last one.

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
  /** The number of records that it still gets, so that no key ends on an old value. */
  readonly remaining: number;
}

type Running = { readonly stored: GroupOffset } & Record<"firsts" | "finished" | "dropped", OffsetSet>;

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

/** Builds the commits that skip each key whose first record is unfinished, apart from the last of several records. */
async function dropUnstartedKeys(
  context: Context,
  topic: Omit<TopicRange, "partitions">,
  offsets: readonly GroupOffset[],
): Promise<RepairCommit[]> {
  const running = new Map<number, Running>();
  for (const stored of offsets.filter(({ repair }) => repair !== undefined)) {
    const [finished, firsts] = [finishedOffsetsOf(stored), OffsetSet.parse(stored.repair!.firsts)];
    running.set(stored.partition, { stored, firsts, finished, dropped: new OffsetSet() });
  }
  // From `position` on, a record may never have been handled.
  const partitions = Array.from(running, ([partition, { stored }]) => {
    return { partition, from: stored.offset, until: Math.max(stored.offset, stored.repair!.position) };
  });
  const range = await withoutExpired(context, { ...topic, partitions, isolation: "read-uncommitted" }, true);
  /** By unstarted key, the function that drops its latest record, once another follows. */
  const keys = new Map<number, () => void>();
  for await (const { partition, records, nextOffset } of readRange(context, range, { reusesBuffers: true })) {
    const { firsts, finished, dropped } = running.get(partition)!;
    for (const { offset, key } of records) {
      if (offset >= nextOffset || finished.has(offset)) continue;
      const hash = key === null ? -1 : hashOfKey(key);
      if (!firsts.has(offset) && !keys.has(hash)) continue;
      const drop = () => dropped.add(offset, offset + 1);
      (firsts.has(offset) ? drop : keys.get(hash)!)();
      if (key !== null) keys.set(hash, drop);
    }
  }
  return Array.from(running.values(), ({ stored, finished, dropped }) =>
    commitOf(stored, finished.with(dropped), { ...stored.repair!, firsts: "" }),
  );
}
