// Drops a queue's unfinished jobs: all at once, or those in some states step by step.

import { type JobState, unknownTopicName } from "@varve/api";
import type { Offset } from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import { describeTopics, partitionsOf } from "../../connection/routing/partition-ranges.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import {
  describeQueue,
  lookUpQueue,
  partitionsIn,
  type QueuePartition,
  type QueueScope,
  type QueueState,
  startAdvice,
  toQueueState,
} from "../queue-state/describe.ts";
import { callQueueLeader } from "../queue-state/leader-call.ts";
import { startQueue } from "./create.ts";

export interface PurgeOptions extends QueueScope {
  /**
   * Purges only the jobs in these states. "ready" also selects "blocked" jobs, which wait for another
   * job. Default: all unfinished jobs.
   */
  readonly states?: readonly JobState[] | undefined;
}

export interface PurgedPartition extends TopicPartition {
  /** The queue's start offset in this partition after the purge. */
  readonly startOffset: Offset;
  /** How many jobs the purge dropped in this partition. Set only if the call gave `states`. */
  readonly purged?: number;
}

/**
 * The description of a queue that is about to be purged, including partitions that it has not read yet but whose
 * jobs it would run.
 */
interface QueueToPurge extends QueueState {
  /** The names of the queue's topics that were restored or recreated, and in which it has no start offset yet. */
  readonly unreadTopics: readonly string[];
}

const parallelResetsMax = 16;

export async function purge(
  context: ClientContext,
  groupId: string,
  options: PurgeOptions,
): Promise<PurgedPartition[]> {
  const { states, signal } = options;
  const describe = async () => partitionsIn(await describeQueue(context, groupId, signal), options);
  const queue = await describeForPurge(context, groupId, signal);
  const partitions = partitionsIn(queue, options);
  warnOfUnknownTopics(context, queue, options);
  await startQueue(
    context,
    groupId,
    partitions.filter(({ topic }) => queue.unreadTopics.includes(topic)),
    "earliest",
    signal,
  );
  if (states === undefined) {
    // A reset ends at an open transaction, but a purge by states waits for the committed jobs behind it.
    await inParallel(partitions.filter(isHeldBack), (each) =>
      purgeStates(context, groupId, each, ["ready", "delayed"], signal).catch(ignoreMissingGroup),
    );
    return reset(context, groupId, partitions, signal);
  }
  const counts = new Map(
    await inParallel(partitions, async (each) => {
      const purged = await purgeStates(context, groupId, each, states, signal).catch(ignoreMissingGroup);
      return [`${each.topic} ${each.partition}`, purged] as const;
    }),
  );
  return (await describe()).map(({ topic, partition, status }) => ({
    topic,
    partition,
    startOffset: status?.startOffset ?? (0 as Offset),
    purged: counts.get(`${topic} ${partition}`) ?? 0,
  }));
}

export async function describeForPurge(
  context: ClientContext,
  groupId: string,
  signal: AbortSignal | undefined,
): Promise<QueueToPurge> {
  const description = await lookUpQueue(context, groupId, signal);
  const queue = toQueueState(groupId, description);
  // A queue object's topic has the queue's name, so it is known even if the queue has not stored it.
  const isQueueObject = (queue.config["share.policy"] ?? "workers") !== "workers";
  const own = isQueueObject && queue.partitions.length === 0 ? [groupId] : [];
  const read = new Set(queue.partitions.map(({ topic }) => topic));
  const names = [...own, ...(queue.deletedTopics ?? [])].filter((name) => name !== unknownTopicName && !read.has(name));
  const unread = await describeTopics(context, names, "skip", signal);
  const added = partitionsOf(unread).map((partition) => ({ ...partition, status: undefined, error: undefined }));
  return {
    ...queue,
    partitions: [...queue.partitions, ...added],
    unreadTopics: unread.map(({ name }) => name),
  };
}

/**
 * Warns that a purge may have missed jobs, if the queue reads no topic yet, or has read a deleted topic whose name
 * it no longer knows. Its workers would run the jobs of that topic if it is restored or recreated.
 */
export function warnOfUnknownTopics(context: ClientContext, queue: QueueToPurge, scope: QueueScope = {}): void {
  const { groupId, partitions, deletedTopics } = queue;
  const warn = (problem: string) =>
    context.warn(`queue ${groupId} ${problem}; ${startAdvice(groupId)}`, { group: groupId });
  if (scope.topics !== undefined) return;
  if (partitions.length === 0) warn("reads no topic, so no job was dropped");
  else if (deletedTopics?.includes(unknownTopicName))
    warn("has read a deleted topic whose name it does not know, so no job was dropped in a topic that replaces it");
}

function isHeldBack({ status }: QueuePartition): boolean {
  return status !== undefined && status.heldBack > 0;
}

async function reset(
  { brokers }: ClientContext,
  groupId: string,
  partitions: readonly QueuePartition[],
  signal: AbortSignal | undefined,
): Promise<PurgedPartition[]> {
  const purged: PurgedPartition[] = [];
  for (let at = 0; at < partitions.length; at += parallelResetsMax) {
    const some = partitions.slice(at, at + parallelResetsMax);
    const offsets = await brokers.change(
      `purging queue ${groupId}`,
      ({ queues }, within) =>
        Promise.all(some.map((id) => queues.resetQueue(groupId, id, "latest", undefined, within))),
      signal,
    );
    purged.push(...some.map(({ topic, partition }, index) => ({ topic, partition, startOffset: offsets[index]! })));
  }
  return purged;
}

async function purgeStates(
  context: ClientContext,
  groupId: string,
  partition: QueuePartition,
  states: readonly JobState[],
  signal: AbortSignal | undefined,
): Promise<number> {
  let purged = 0;
  // With a fixed end, transactions that begin later cannot prolong the wait.
  let beforeOffset = isHeldBack(partition)
    ? (await listPositions(context, [{ ...partition, position: "latest" }], signal))[0]!.offset
    : undefined;
  for (;;) {
    const step = await callQueueLeader(context, partition, `purging queue ${groupId}`, signal, (queues, id, within) =>
      queues.purgeJobs({ groupId, id, states, beforeOffset }, within),
    );
    purged += step.purged;
    beforeOffset = step.beforeOffset;
    if (!step.more) return purged;
  }
}
