// Removes the topic and the share group of a deleted lasting queue, for the reaper.
//
// A request from a stalled reaper may arrive after a successor or a user has taken the name. So a topic is
// deleted by id, a purge ends at an offset, and a group changes only if it still has its `share.owner`. All three
// are read before the reaper confirms its turn.

import { exchangesTable } from "@varve/api";
import type { TopicId, Varve } from "@varve/client";
import type { Gateway, QueueTopics } from "@varve/gateway";
import { deletedQueueOwnerPrefix, hasOwnQueueSettings } from "@varve/model";
import { hasCode } from "../stores/group/failures.ts";
import { baseSettings, isForeign, placeOf, queueTopicConfig } from "../stores/group/layout.ts";
import type { Queue } from "./contract.ts";

export interface Removal {
  readonly gateway: Gateway;
  readonly topics: QueueTopics;
  readonly queue: Queue;
  /** Resolves if the queue's name is still reserved, so that it has no successor. Also refreshes the metadata. */
  confirm(): Promise<void>;
  readonly signal: AbortSignal;
}

/** Safe to repeat. @throws {ClusterError} */
export async function removeLastingStorage(removal: Removal): Promise<void> {
  const { gateway, topics, queue, confirm, signal } = removal;
  const { topic, groupId } = placeOf(queue);
  const varve = await gateway.node.client();
  const tryRemoveGroup = (deletedId?: TopicId) =>
    removeGroup(removal, varve, deletedId).catch((error) => {
      // Without its topic a group holds nothing, and the name must not wait for its workers to leave.
      if (!hasCode(error, "GROUP_ID_NOT_FOUND", "NON_EMPTY_GROUP")) throw error;
    });
  const topicId = (queue.topicId as TopicId | undefined) ?? (await topics.leftoverOf(topic, queueTopicConfig, signal));
  if (topicId === undefined) return gateway.topicOf(topic) === undefined ? tryRemoveGroup() : undefined;
  const config = await varve.admin.queues.config(groupId, { signal });
  const isWorkers = isForeign(config) && config["share.owner"] !== queue.id;
  const isCreator = queue.storage.kind === "topic" && queue.storage.ownsTopic;
  const own = { table: exchangesTable.name, groupId: isWorkers ? undefined : groupId };
  const release = () => topics.release({ ...own, topic, topicId, isCreator, confirm }, signal);
  if (!(await release())) {
    await tryRemoveGroup();
    // Another protocol's queue may have left meanwhile, and kept the topic for this one's group.
    if (!(await release())) return;
  }
  await tryRemoveGroup(topicId);
}

/** Deletes the group, unless it is a worker's or still reads a topic. */
async function removeGroup(removal: Removal, { admin, raw }: Varve, deletedId: TopicId | undefined): Promise<void> {
  const { gateway, queue, confirm, signal } = removal;
  const { topic, groupId } = placeOf(queue);
  const { config, partitions } = await raw.jobs.describe(groupId, signal);
  // A group without settings is a Kafka client's.
  if (!hasOwnQueueSettings(Object.keys(config)) || isForeign(config)) return;
  const owner = config["share.owner"] ?? "";
  const read = partitions.filter(
    (one) => one.topicId !== deletedId && gateway.topicOf(one.topic)?.topicId === one.topicId,
  );
  if (read.length === 0) {
    await confirm();
    return raw.jobs.deleteIfOwner(groupId, owner, signal);
  }
  const adopted = read.filter(({ topicId }) => topicId === queue.topicId);
  const ends = adopted.length === 0 ? [] : await admin.listOffsets(topic, "latest", { signal });
  await confirm();
  // The group stays, or a new queue of that name would get the finished messages again.
  const set = { ...baseSettings, "share.retention.strict": "true", "share.owner": deletedQueueOwnerPrefix + queue.id };
  await raw.jobs.configureIfOwner(groupId, owner, new Map(Object.entries(set)), signal).catch((error) => {
    // An earlier reaper's request has come first, and its purge may not follow.
    if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
  });
  for (const one of adopted)
    await raw.jobs.purgeBefore(
      groupId,
      one,
      ends.find(({ partition }) => partition === one.partition)!.offset!,
      signal,
    );
}
