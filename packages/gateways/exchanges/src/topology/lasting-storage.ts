// Removes the topic and the share group of a deleted queue that had its own topic (a lasting queue), for the
// background cleanup in reaper.ts.
//
// A request from a stalled reaper may arrive after a successor or a user has taken the name. So a topic is
// deleted by id, a purge ends at an offset, and a group changes only if it still has its `share.owner`. All three
// are read before the reaper confirms its turn.

import { exchangesTable } from "@varve/api";
import type { TopicId } from "@varve/client";
import { type Gateway, ignoreInUse } from "@varve/gateway";
import { deletedQueueOwnerPrefix } from "@varve/model";
import { baseSettings, isForeign, placeOf, queueTopicConfig } from "../stores/group/layout.ts";
import type { Queue } from "./contract.ts";
import type { Model } from "./model.ts";

/**
 * A check during the cleanup of a deleted queue: that its topic name is still reserved for it, so that no new
 * queue uses the topic. It also refreshes this node's metadata.
 */
type Confirm = () => Promise<void>;

/**
 * Removes the share group and topic that a deleted queue has left. Safe to repeat.
 * @throws {ClusterError}
 */
export async function removeLasting(model: Model, queue: Queue, confirm: Confirm, signal: AbortSignal): Promise<void> {
  const { topics } = model;
  const { gateway } = model.context;
  const { topic, groupId } = placeOf(queue);
  // Without its topic a group holds nothing, and the name must not wait for its workers to leave.
  const tryRemoveGroup = async (deletedId?: TopicId) => {
    await removeGroup(gateway, queue, deletedId, confirm, signal).catch(ignoreInUse);
  };
  const topicId = (queue.topicId as TopicId | undefined) ?? (await topics.leftoverOf(topic, queueTopicConfig, signal));
  if (topicId === undefined) return gateway.topicOf(topic) === undefined ? tryRemoveGroup() : undefined;
  const found = await gateway.queueGroups.find(groupId, signal);
  const isWorkers = isForeign(found) && found.owner !== queue.id;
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

/** Deletes a deleted queue's share group, unless it is an SDK worker's or still reads a topic. */
async function removeGroup(
  gateway: Gateway,
  queue: Queue,
  deletedId: TopicId | undefined,
  confirm: Confirm,
  signal: AbortSignal,
) {
  const { topic, groupId } = placeOf(queue);
  const found = await gateway.queueGroups.describe(groupId, signal);
  if (!found?.hasSettings || isForeign(found)) return;
  const { owner, partitions } = found;
  const read = partitions.filter(
    (one) => one.topicId !== deletedId && gateway.topicOf(one.topic)?.topicId === one.topicId,
  );
  if (read.length === 0) {
    await confirm();
    return gateway.queueGroups.delete(groupId, owner, signal);
  }
  const { admin, raw } = await gateway.node.client();
  const adopted = read.filter(({ topicId }) => topicId === queue.topicId);
  const ends = adopted.length === 0 ? [] : await admin.listOffsets(topic, "latest", { signal });
  await confirm();
  // The group stays, or a new queue of that name would get the finished messages again.
  const retired = { ...baseSettings, "share.owner": deletedQueueOwnerPrefix + queue.id };
  await gateway.queueGroups.retire(groupId, owner, signal, retired);
  for (const one of adopted)
    await raw.jobs.purgeBefore(groupId, one, ends.find((end) => end.partition === one.partition)!.offset!, signal);
}
