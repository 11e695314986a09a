// Serves the queue calls of other brokers, and this broker's own.

import type { QueuePeerApi } from "@varve/api";
import type { GroupShard, QueueShard } from "@varve/coordinators";
import { ClusterError, failureOf } from "@varve/model";
import type { ShardHost } from "../../coordinators/shard-host.ts";
import { awaitCurrentMetadata } from "../../metadata/read-barrier.ts";
import { appendTicks } from "../../schedules/append-ticks.ts";
import { findTicks } from "../../schedules/find-ticks.ts";
import { LetterStore } from "../dead-letters/letter-store.ts";
import { heldKeys } from "../growth/held-keys.ts";
import type { QueueRegistry } from "../loaded/queue-registry.ts";
import { noUnusedPermits } from "../loaded/throttle.ts";
import type { QueueMonitor } from "../monitoring/queue-monitor.ts";
import { missingDeadLetterTopic } from "../monitoring/queue-problems.ts";
import { queueStatuses } from "../monitoring/queue-statuses.ts";
import type { QueueContext } from "../queue-context.ts";
import { outcomeOf } from "../routing/outcomes.ts";
import { unavailable } from "../routing/queue-router.ts";
import { withInherited } from "../state/inherited-config.ts";
import { jobPeerApi } from "./job-api.ts";
import { pushChange } from "./settings-push.ts";
import { storeSuccessorStart } from "./successor-start.ts";

export function queuePeerApi(
  context: QueueContext,
  host: ShardHost<QueueShard>,
  registry: QueueRegistry,
  monitor: QueueMonitor,
  groups: ShardHost<GroupShard>,
): QueuePeerApi {
  const { broker, router } = context;
  const letters = new LetterStore(broker, context.letterIndex);
  const shardOf = (groupId: string) => host.shard(router.shardOf(groupId));

  /**
   * Returns the queue coordinator `shard` once this broker's metadata is current. If another broker has
   * taken the coordinator over, the new metadata has closed it by then. Read-only requests need this
   * wait, or a deposed coordinator would respond to them from stale state.
   */
  async function confirmed<Shard>(shard: Shard, signal: AbortSignal): Promise<Shard> {
    const failure = await awaitCurrentMetadata(broker, signal);
    if (failure !== undefined) throw unavailable(failure);
    return shard;
  }

  return {
    ...jobPeerApi(context, host, registry),
    async queueHeartbeat(request) {
      const { groupId, topicNames } = request;
      const shard = shardOf(groupId);
      const missingTopic = missingDeadLetterTopic(
        context,
        shard.configOf(groupId).get("errors.deadletterqueue.topic.name"),
      );
      const { problems, ...response } = shard.heartbeat(request);
      return { ...response, problems: [...monitor.problemsOf(groupId, topicNames), ...problems], missingTopic };
    },
    async queueHeartbeats(heartbeats) {
      for (const heartbeat of heartbeats) {
        try {
          shardOf(heartbeat.groupId).heartbeat(heartbeat);
        } catch (error) {
          failureOf(error);
        }
      }
    },
    describeQueueConfig: async (groupId, signal) =>
      withInherited(broker, await (await confirmed(shardOf(groupId), signal)).config(groupId)),
    async alterQueueConfig(change, signal) {
      const { groupId, set, unset } = change;
      const shard = shardOf(groupId);
      const before = shard.configOf(groupId);
      const isReserved = shard.isReserved(groupId);
      await shard.alterConfig(change);
      // A waiting worker makes no write, so the change would not reach its leader.
      if ([...set.keys(), ...unset].some((key) => before.get(key) !== shard.configOf(groupId).get(key)))
        await pushChange(context, { groupId, topicIds: shard.topicIdsOf(groupId) }, isReserved, signal);
    },
    takeQueuePermits: async (groupId, wanted, unused = noUnusedPermits) =>
      shardOf(groupId).takePermits(groupId, wanted, unused),
    async describeQueue(groupId, signal) {
      const shard = await confirmed(shardOf(groupId), signal);
      const { config, members, topicIds, deletedTopics } = await shard.describe(groupId);
      const partitions = await queueStatuses(context, { groupId, topicIds }, signal);
      return {
        groupId,
        config: withInherited(broker, config),
        members,
        partitions,
        deletedTopics,
        keepsDeletedTopics: true,
      };
    },
    async deleteQueue(groupId, topicIds, ifOwner, signal) {
      const shard = await confirmed(shardOf(groupId), signal);
      const deleted = { groupId, topicIds: topicIds ?? shard.topicIdsOf(groupId) };
      if (ifOwner === undefined && !shard.hasMembers(groupId))
        await storeSuccessorStart(broker, { ...deleted, config: shard.configOf(groupId) }, signal);
      const isReserved = shard.isReserved(groupId);
      await shard.delete(groupId, topicIds, ifOwner);
      if (isReserved) await pushChange(context, deleted, true, signal);
      // This only frees the leaders' memory, so an unreachable one must not delay the response.
      else pushChange(context, deleted, false, context.signal).catch(failureOf);
    },
    listShardQueues: async (partition, after) => host.shard(partition).list(after),
    async letterOwners(shard, id, ofGroups, signal) {
      if (ofGroups) return (await confirmed(groups.shard(shard), signal)).reads.letterOwners(id);
      const queues = await confirmed(host.shard(shard), signal);
      const topic = broker.metadata.image.topics.get(id.topicId);
      return topic === undefined ? [] : queues.letterOwners(topic.name);
    },
    queueReaders: async (shard, id, includesStrict, signal) =>
      (await confirmed(host.shard(shard), signal)).readers(id, includesStrict),

    async loadQueueState(query, signal) {
      const shard = shardOf(query.groupId);
      // The leader may have learned of a new partition before this broker.
      if (!broker.metadata.image.topics.get(query.id.topicId)?.partitions.has(query.id.partition))
        await confirmed(shard, signal);
      return shard.loadState(query).catch(async (error) => {
        if (!(error instanceof ClusterError) || error.code !== "GROUP_ID_NOT_FOUND") throw error;
        return (await confirmed(shard, signal)).loadState(query);
      });
    },
    writeQueueState: (writes) =>
      Promise.all(writes.map((write) => outcomeOf((async () => shardOf(write.groupId).writeState(write))()))),

    queueStatus: (groupId, partitions) =>
      Promise.all(partitions.map((id) => outcomeOf(registry.use(groupId, id, undefined, (queue) => queue.status())))),
    resetQueue: (groupId, id, to, ifOwner) => registry.use(groupId, id, "latest", (queue) => queue.reset(to), ifOwner),
    releaseReservation: (groupId, id, leaderEpoch, from) =>
      registry.use(groupId, id, undefined, (queue) => queue.handover.returnReserved(leaderEpoch, from)),
    heldKeys: (query) => registry.use(query.groupId, query.id, undefined, (queue) => heldKeys(context, queue, query)),
    appendTicks: (ticks, signal) => appendTicks(broker, ticks, signal),
    findTicks: (query, signal) => findTicks(broker, query, signal),
    storeDeadLetters: (request, signal) => letters.store(request, signal),
  };
}
