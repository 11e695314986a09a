// Routes clients' transaction requests to the transaction or group shard that handles them.

import type { BrokerTransactionApi, TransactionalProducer, TransactionalWrite } from "@varve/api";
import type { CommitTransaction, GroupShard } from "@varve/coordinators";
import { partitionForId } from "@varve/coordinators";
import { topicByName } from "@varve/metadata";
import {
  ClusterError,
  type ListenerId,
  offsetsTopicName,
  type PartitionId,
  validateGroupId,
  validateTransactionalId,
} from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { rejectInternal } from "../coordinators/internal-topic.ts";
import { loadedShard } from "../coordinators/loaded-shard.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";
import { shardOf, type TransactionCoordinator } from "./transaction-coordinator.ts";
import type { TransactionPeers } from "./transaction-peers.ts";

export interface TransactionApiOptions {
  readonly context: BrokerContext;
  readonly coordinator: TransactionCoordinator;
  readonly groups: GroupCoordinator;
  readonly peers: TransactionPeers;
}

/**
 * Creates the handlers of transaction requests for one client listener.
 * @param listener selects which of a broker's addresses these clients can reach.
 */
export function transactionApi(
  { context, coordinator, groups, peers }: TransactionApiOptions,
  listener: ListenerId,
): BrokerTransactionApi {
  const { clock, metadata } = context;
  const exists = ({ topicId, partition }: PartitionId) =>
    metadata.image.topics.get(topicId)?.partitions.has(partition) === true;

  /**
   * Brings this broker's metadata up to date. That stops a coordinator that has been deposed, and shows topics
   * that were created a moment ago.
   */
  async function refreshMetadata(signal: AbortSignal): Promise<void> {
    const failure = await awaitCurrentMetadata(context, signal);
    if (failure !== undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", failure.message);
  }

  async function groupTarget(
    producer: TransactionalProducer & TransactionalWrite,
    groupId: string,
    signal: AbortSignal,
  ): Promise<[GroupShard, CommitTransaction]> {
    const { transactionalId, producerId, producerEpoch, protocol } = producer;
    validateTransactionalId(transactionalId);
    validateGroupId(groupId);
    const { topic } = groups;
    if (topic === undefined)
      throw new ClusterError("NOT_COORDINATOR", `broker ${context.nodeId} does not know ${offsetsTopicName}`);
    const id = { topicId: topic.topicId, partition: partitionForId(groupId, topic.partitions.size) };
    const verify = async () => {
      const outcome = await peers.verify({ transactionalId, producerId, producerEpoch, protocol, partitions: [id] });
      if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
      return outcome.value.transactionNumber;
    };
    return [await loadedShard(clock, groups, id.partition, signal), { producerId, producerEpoch, verify }];
  }

  return {
    async findTransactionCoordinator(transactionalId) {
      validateTransactionalId(transactionalId);
      return coordinator.find(transactionalId, listener);
    },
    async initTransactions(request, signal) {
      const shard = await shardOf(clock, coordinator, request.transactionalId, signal);
      return shard.init(request, signal);
    },
    endTransaction: async (request, signal) =>
      (await shardOf(clock, coordinator, request.transactionalId, signal)).end(request),
    abortTransaction: async (transactionalId, signal) =>
      (await shardOf(clock, coordinator, transactionalId, signal)).abort(transactionalId),

    async addPartitions(producer, partitions, signal) {
      const shard = await shardOf(clock, coordinator, producer.transactionalId, signal);
      if (!partitions.every(exists)) await refreshMetadata(signal);
      for (const id of partitions) {
        const name = metadata.image.topics.get(id.topicId)?.name;
        if (!exists(id))
          throw new ClusterError(
            "UNKNOWN_TOPIC_OR_PARTITION",
            `there is no partition ${name ?? id.topicId}-${id.partition}`,
          );
        rejectInternal(metadata.image, name!);
      }
      return shard.addPartitions(producer, partitions);
    },
    async addGroup(producer, groupId, signal) {
      validateGroupId(groupId);
      const shard = await shardOf(clock, coordinator, producer.transactionalId, signal);
      const { topicId, partitions } = await groups.ensureTopic();
      return shard.addPartitions(producer, [{ topicId, partition: partitionForId(groupId, partitions.size) }]);
    },
    async commitOffsetsInTransaction(producer, request, signal) {
      if (!request.offsets.every(({ id }) => exists(id))) await refreshMetadata(signal);
      const [shard, transaction] = await groupTarget({ ...producer, protocol: 2 }, request.groupId, signal);
      return shard.writes.commitOffsets(request, transaction);
    },
    async commitNamedOffsetsInTransaction(producer, sender, offsets, signal) {
      const areKnown = offsets.every(({ topicName, partition }) =>
        topicByName(metadata.image, topicName)?.partitions.has(partition),
      );
      if (!areKnown) await refreshMetadata(signal);
      const [shard, transaction] = await groupTarget(producer, sender.groupId, signal);
      return shard.writes.commitNamedOffsets(sender, offsets, transaction);
    },

    async listTransactions(partition, after, signal) {
      const shard = await loadedShard(clock, coordinator, partition, signal);
      await refreshMetadata(signal);
      return shard.list(after);
    },
    async describeTransaction(transactionalId, signal) {
      const shard = await shardOf(clock, coordinator, transactionalId, signal);
      await refreshMetadata(signal);
      return shard.describe(transactionalId);
    },
    async listLocalTransactions() {
      const led = [...(coordinator.topic?.partitions ?? [])].filter(([, { leader }]) => leader === context.nodeId);
      return (await Promise.all(led.map(async ([partition]) => coordinator.shard(partition).listAll()))).flat();
    },
  };
}
