// Deletes unused queues in bulk, with the dead-letter topics that were created for them and hold nothing.

import { toFailure } from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics, partitionsOf, rangesOf } from "../../connection/routing/partition-ranges.ts";
import { deadLetterTopicKey, describeQueue, type QueueState } from "../queue-state/describe.ts";
import { gatewaysUsing } from "../queue-state/gateway-queues.ts";

export interface PruneOptions extends CallOptions {
  /** Prunes only the queues whose group id starts with this text. */
  readonly prefix?: string | undefined;
  /** Prunes only the queues from which no worker has requested jobs for this long. Default one day. */
  readonly idleMs?: number | undefined;
  /** Also prunes queues that have unfinished jobs. Default false. */
  readonly withJobs?: boolean | undefined;
  /** Lists the queues that would be pruned, and deletes nothing. */
  readonly dryRun?: boolean | undefined;
}

export interface PrunedQueue {
  readonly groupId: string;
  /** How many unfinished jobs the pruned queue had. */
  readonly depth: number;
  /**
   * The dead-letter topic that was deleted with the queue. Undefined if the topic was kept, because it
   * has records, is used by another queue, or is not named `dlq.<group>`.
   */
  readonly deadLetterTopic: string | undefined;
}

export interface PruneTargets {
  readonly groupIds: readonly string[];
  deleteQueue(groupId: string): Promise<void>;
  deleteTopic(name: string): Promise<unknown>;
}

export async function prune(
  context: ClientContext,
  targets: PruneTargets,
  options: PruneOptions & { idleMs: number },
): Promise<PrunedQueue[]> {
  const { prefix = "", dryRun = false, signal } = options;
  const queues = await inParallel(targets.groupIds, (groupId) =>
    unlessChanged(describeQueue(context, groupId, signal)),
  );
  const topicUsers = Map.groupBy(queues.flatMap(topicsOf), (name) => name);
  const idle = queues.filter((queue) => queue.groupId.startsWith(prefix) && isUnused(queue, options));
  // A gateway's queue would get its group back, and with it the jobs that it has finished.
  const gateways = await gatewaysUsing(context, idle, signal);
  const unused = idle.filter(({ groupId }) => gateways.get(groupId) === undefined);
  return inParallel(unused, async (queue) => {
    const { groupId } = queue;
    const name = `dlq.${groupId}`;
    const isOwn = queue.config[deadLetterTopicKey] === name && topicUsers.get(name)?.length === 1;
    if (!dryRun && (await unlessChanged(targets.deleteQueue(groupId).then(() => true))) === undefined) return undefined;
    if (!dryRun && depthOf(queue) === 0) await keepNewJobs(context, queue, signal);
    // Checked after the deletion, when no further dead letter can arrive.
    const deadLetterTopic = isOwn && (await isEmpty(context, name, signal)) ? name : undefined;
    if (!dryRun && deadLetterTopic !== undefined) await targets.deleteTopic(name);
    return { groupId, depth: depthOf(queue), deadLetterTopic };
  });
}

/**
 * Whether a queue is idle enough to be pruned. A queue that reads no topic yet may have been set up for
 * future workers, so it is pruned only with `idleMs: 0`.
 */
function isUnused(queue: QueueState, { idleMs, withJobs }: PruneOptions & { idleMs: number }): boolean {
  const { members, partitions } = queue;
  const isIdle = partitions.every(
    ({ status, error }) => error === undefined && (status === undefined || status.idleMs >= idleMs),
  );
  return (
    members.length === 0 &&
    (partitions.length > 0 || idleMs === 0) &&
    isIdle &&
    (withJobs === true || depthOf(queue) === 0)
  );
}

/**
 * The successor of a queue object starts at the topic's end as of the deletion. This moves that start back to the jobs
 * that were added after the queue was found empty. It needs the right to alter the topic, and does nothing without.
 */
async function keepNewJobs(
  context: ClientContext,
  { groupId, config, partitions }: QueueState,
  signal: AbortSignal | undefined,
): Promise<void> {
  const own = partitions.find(({ topic, partition }) => topic === groupId && partition === 0);
  if (own?.status === undefined || (config["share.policy"] ?? "workers") === "workers") return;
  const [range] = await rangesOf(context, [own], signal);
  if (range!.end <= own.status.startOffset) return;
  const set = new Map([["queue.start.offset", String(own.status.startOffset)]]);
  const change = { topicName: groupId, set, unset: [], validateOnly: false };
  await context.brokers
    .change(`configuring ${groupId}`, ({ admin }, within) => admin.alterConfigs(change, within), signal)
    .catch((error: unknown) => {
      if (!["TOPIC_AUTHORIZATION_FAILED", "UNSUPPORTED_VERSION", "INVALID_CONFIG"].includes(toFailure(error).code))
        throw error;
    });
}

function depthOf({ partitions }: QueueState): number {
  return partitions.reduce((sum, { status }) => sum + (status?.depth ?? 0), 0);
}

function topicsOf({ config, partitions }: QueueState): string[] {
  return [...new Set([config[deadLetterTopicKey] ?? "", ...partitions.map(({ topic }) => topic)])];
}

async function isEmpty(context: ClientContext, name: string, signal: AbortSignal | undefined): Promise<boolean> {
  const ranges = await rangesOf(context, partitionsOf(await describeTopics(context, [name], "skip", signal)), signal);
  return ranges.length > 0 && ranges.every(({ start, end }) => start === end);
}

/** Resolves as `call` does, or with undefined if the call failed because the queue is gone or has a worker. */
function unlessChanged<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (!["GROUP_ID_NOT_FOUND", "NON_EMPTY_GROUP"].includes(toFailure(error).code)) throw error;
    return undefined;
  });
}
