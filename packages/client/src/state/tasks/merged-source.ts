// What only a task that merges all source partitions needs: finding its inputs, and the end of a bounded run.

import { listPositions } from "../../connection/routing/list-positions.ts";
import type { Member } from "../../log/group/member.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import type { Task } from "./task.ts";
import type { StateTopics } from "./topics.ts";

/**
 * Lists every partition of the topics that the pipeline merges by time, with `undefined` in place of
 * each that this group member does not own.
 */
export function sourcePartitions(member: Member, topics: StateTopics): (OwnedPartition | undefined)[] {
  const { partitions, ownership } = member;
  return topics.sources.flatMap((topic, at) => {
    const owned = partitions.filter((one) => one.topic === topic);
    const length = Math.max(topics.sourceCounts[at] ?? 1, ...owned.map(({ partition }) => partition + 1));
    return Array.from({ length }, (_, partition) => ownership?.get({ topic, partition }));
  });
}

/**
 * Whether a pipeline that merges its inputs in time order has reached the end set by its `until`
 * option. This instance must have read the inputs up to there, and also its partitions of the
 * repartition topic to their ends. If so, the inputs' final stream time is passed on to those
 * partitions, for closing their windows.
 */
export async function hasMergedAll(member: Member, topics: StateTopics, all: Iterable<Task>): Promise<boolean> {
  const tasks = [...all];
  const source = tasks.find(({ isSource }) => isSource);
  if (source === undefined || source.isChecking) return false;
  if (!source.inputs.every(({ partition, isEmpty }) => partition.isAtEnd && isEmpty)) return false;
  const owned = member.partitions.filter(({ topic }) => topic === topics.repartition);
  const queries = owned.map(({ topic, partition }) => ({ topic, partition, position: "latest" as const }));
  const ends = await topics.retry(member.closing, () => listPositions(member.context, queries, member.closing));
  if (tasks.length <= owned.length || !owned.every(({ next }, at) => next! >= ends[at]!.offset!)) return false;
  for (const task of tasks) task.sourceFinalMs = source.clock.timeMs;
  return true;
}
