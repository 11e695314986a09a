// Removes the topic and the share group of a deleted lasting queue, for the reaper.
//
// A request from a stalled reaper may arrive after a successor or a user has taken the name. So a topic is
// deleted by id, a purge ends at an offset, and a group changes only if it still has its `share.owner`. All three
// are read before the reaper confirms its turn.

import type { TopicId, Varve } from "@varve/client";
import type { Gateway, KnownTopic } from "@varve/gateway";
import { hasOwnQueueSettings } from "@varve/model";
import { gatewayNodePrincipal } from "@varve/security";
import { hasCode } from "../stores/group/failures.ts";
import { baseSettings, isForeign, placeOf, queueTopicConfig } from "../stores/group/layout.ts";
import type { Queue } from "./contract.ts";

export interface Removal {
  readonly gateway: Gateway;
  readonly queue: Queue;
  /** Resolves if the queue's name is still reserved, so that it has no successor. Also refreshes the metadata. */
  confirm(): Promise<void>;
  readonly signal: AbortSignal;
}

/** Safe to repeat. @throws {ClusterError} */
export async function removeLastingStorage(removal: Removal): Promise<void> {
  const { gateway, queue, confirm, signal } = removal;
  const varve = await gateway.node.client();
  await confirm();
  const known = gateway.topicOf(placeOf(queue).topic);
  let deletedId: TopicId | undefined;
  if (queue.topicId !== undefined) {
    if (queue.storage.kind === "topic" && queue.storage.ownsTopic) deletedId = queue.topicId as TopicId;
  } else if (known !== undefined) {
    if (!(await isLeftover(removal, varve, known))) return;
    await confirm();
    deletedId = known.topicId;
  }
  if (deletedId !== undefined) {
    using lease = await gateway.acquire(gatewayNodePrincipal("amqp"), signal);
    await lease.varve.raw.deleteTopic(deletedId, signal);
  }
  await removeGroup(removal, varve, deletedId).catch((error) => {
    // Without its topic a group holds nothing, and the name must not wait for its workers to leave.
    if (!hasCode(error, "GROUP_ID_NOT_FOUND", "NON_EMPTY_GROUP")) throw error;
  });
}

/** Whether an unfinished declaration has made the topic: it has a queue's settings and has never had a record. */
async function isLeftover({ queue, signal }: Removal, { admin }: Varve, { config }: KnownTopic): Promise<boolean> {
  const settings = new Map(Object.entries(config));
  if (Object.entries(queueTopicConfig).some(([key, value]) => String(settings.get(key)) !== String(value)))
    return false;
  const ends = await admin.listOffsets(placeOf(queue).topic, "latest", { isolation: "read-uncommitted", signal });
  return ends.every(({ offset }) => offset === 0);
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
  const set = { ...baseSettings, "share.retention.strict": "true", "share.owner": `deleted ${queue.id}` };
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
