// Routes group requests to the shard that coordinates the group.

import type { CoordinatorApi } from "@varve/api";
import type { GroupShard } from "@varve/coordinators";
import { partitionForId } from "@varve/coordinators";
import { offsetsTopicOf, topicByName } from "@varve/metadata";
import { ClusterError, type ListenerId, offsetsTopicName, validateGroupId } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { loadedShard } from "../coordinators/loaded-shard.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";
import type { GroupCoordinator } from "./group-coordinator.ts";

/**
 * Creates the handlers of consumer group requests for one client listener.
 * @param listener selects which of a broker's addresses these clients can reach.
 */
export function groupApi(context: BrokerContext, coordinator: GroupCoordinator, listener: ListenerId): CoordinatorApi {
  const { metadata } = context;

  function partitionOf(groupId: string): number {
    validateGroupId(groupId);
    const topic = offsetsTopicOf(metadata.image);
    if (topic === undefined)
      throw new ClusterError("NOT_COORDINATOR", `broker ${context.nodeId} does not know ${offsetsTopicName}`);
    return partitionForId(groupId, topic.partitions.size);
  }

  function shardOf(groupId: string): GroupShard {
    return coordinator.shard(partitionOf(groupId));
  }

  /**
   * Runs a group request once this broker's metadata is current. Requests that may respond without writing need
   * this: a deposed coordinator cannot commit a write, but would serve stale offsets until it learns of its
   * successor.
   */
  async function confirmed<T>(
    partition: number,
    signal: AbortSignal,
    request: (shard: GroupShard) => Promise<T>,
  ): Promise<T> {
    const shard = coordinator.shard(partition);
    const failure = await awaitCurrentMetadata(context, signal);
    if (failure !== undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", failure.message);
    return request(shard);
  }

  return {
    async findCoordinator(groupId) {
      validateGroupId(groupId);
      return coordinator.find(groupId, listener);
    },
    heartbeat: async (request, signal) =>
      context.redirects.whileCoordinating(shardOf(request.groupId).membership.heartbeat(request, signal)),
    async commitOffsets(request, signal) {
      const partition = partitionOf(request.groupId);
      const commit = (shard: GroupShard) => shard.writes.commitOffsets(request);
      // An administrative commit may name a topic that was created a moment ago.
      return request.member === undefined ? confirmed(partition, signal, commit) : commit(coordinator.shard(partition));
    },
    fetchOffsets: async (groupId, topics, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.reads.fetchOffsets(groupId, topics)),
    exportGroup: async (groupId, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.reads.exportGroup(groupId)),
    offsetHistory: async (groupId, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.reads.offsetHistory(groupId)),
    deleteOffsets: async (groupId, topics, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.writes.deleteOffsets(groupId, topics)),
    listGroups: (partition, after, signal) => confirmed(partition, signal, (shard) => shard.reads.listGroups(after)),
    async describeGroup(groupId, signal) {
      const partition = partitionOf(groupId);
      const group = await confirmed(partition, signal, (shard) => shard.reads.describeGroup(groupId));
      return {
        ...group,
        writeProblem: coordinator.writeProblem(partition),
        ...context.waits.describe("group", groupId),
      };
    },
    reportWaits: async (report) => context.waits.report(report),
    skipRecord: async (record) => context.waits.requestSkip(record),
    withholdTopic: async (request, signal) =>
      confirmed(partitionOf(request.groupId), signal, (shard) => shard.membership.withholdTopic(request)),
    deleteGroup: async (groupId, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.writes.deleteGroup(groupId)),

    async joinGroup(request, signal) {
      const partition = partitionOf(request.groupId);
      // kafkajs restarts a consumer whose join meets a loading coordinator, as a cluster's first join would.
      if (coordinator.isLoading(partition)) await loadedShard(context.clock, coordinator, partition, signal);
      return shardOf(request.groupId).classic.join(request, signal);
    },
    syncGroup: async (request, signal) => shardOf(request.groupId).classic.sync(request, signal),
    classicHeartbeat: async (sender) => shardOf(sender.groupId).classic.heartbeat(sender),
    leaveGroup: async (groupId, members) => shardOf(groupId).classic.leave(groupId, members),
    consumerHeartbeat: async (request, connection) =>
      shardOf(request.groupId).membership.consumerHeartbeat(request, connection),
    async commitNamedOffsets(sender, offsets, signal, onOrdered) {
      const commit = (shard: GroupShard) => {
        const replicated = shard.writes.commitNamedOffsets(sender, offsets);
        onOrdered?.();
        return context.redirects.whileCoordinating(replicated);
      };
      // The client may have learned of a new partition before this broker.
      const areKnown = offsets.every(({ topicName, partition }) =>
        topicByName(metadata.image, topicName)?.partitions.has(partition),
      );
      return areKnown ? commit(shardOf(sender.groupId)) : confirmed(partitionOf(sender.groupId), signal, commit);
    },
    fetchNamedOffsets: async (groupId, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.reads.fetchNamedOffsets(groupId)),
    deleteNamedOffsets: async (groupId, partitions, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.writes.deleteNamedOffsets(groupId, partitions)),
    async listLocalGroups() {
      const led = [...(offsetsTopicOf(metadata.image)?.partitions ?? [])].filter(
        ([, { leader }]) => leader === context.nodeId,
      );
      return (
        await Promise.all(led.map(async ([partition]) => coordinator.shard(partition).reads.listLocalGroups()))
      ).flat();
    },
    describeAsClassic: async (groupId, signal) =>
      confirmed(partitionOf(groupId), signal, (shard) => shard.reads.describeAsClassic(groupId)),
  };
}
