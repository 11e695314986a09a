// Creates a queue ahead of its workers.

import { newWorkGroup } from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { describeTopics, partitionsOf } from "../../connection/routing/partition-ranges.ts";
import { checkChoice } from "../../log/group/group-options.ts";
import { callQueueLeader } from "../queue-state/leader-call.ts";
import { warnOfEarlierRecords } from "../settings/first-start.ts";
import { GroupSettings } from "../settings/group-settings.ts";
import { settingsOf } from "../settings/option-settings.ts";
import type { WorkOptions, workBounds } from "../settings/work-options.ts";
import { topicNames } from "../worker/queue-worker.ts";

/** The options of `admin.queues.create`: the topics, and the options of `work` that apply to the whole queue. */
export interface CreateQueueOptions
  extends Omit<WorkOptions, "group" | "onError" | "clientId" | keyof typeof workBounds> {
  readonly topics: string | readonly string[];
}

export async function createQueue(context: ClientContext, groupId: string, options: CreateQueueOptions): Promise<void> {
  const { from = "earliest", signal } = options;
  checkChoice("from", from, ["earliest", "latest", "start", "end"]);
  const start = from === "latest" || from === "end" ? "latest" : "earliest";
  const topics = topicNames(options.topics);
  const settings = new GroupSettings(context, topics, groupId, settingsOf(options), newWorkGroup);
  const partitions = partitionsOf(await describeTopics(context, topics, "throw", signal));
  await settings.store(signal ?? context.brokers.signal);
  await startQueue(context, groupId, partitions, start, signal);
  if (settings.isNew && start === "earliest") await warnOfEarlierRecords(context, groupId, topics, signal);
}

/** Stores the queue's start offset in each of these partitions, unless it already has one there. */
export async function startQueue(
  context: ClientContext,
  groupId: string,
  partitions: readonly TopicPartition[],
  start: "earliest" | "latest",
  signal: AbortSignal | undefined,
): Promise<void> {
  await inParallel(partitions, (partition) =>
    callQueueLeader(context, partition, `creating queue ${groupId}`, signal, (queues, id, within) =>
      queues.startQueue(groupId, id, start, undefined, within),
    ),
  );
}
