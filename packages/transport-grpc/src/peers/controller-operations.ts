// The operations of `ControllerApi`. Forwarded client requests reuse the messages and conversions
// of src/admin and src/security under a different method path.

import type {
  BrokerHeartbeat,
  BrokerHeartbeatResult,
  BrokerRegistration,
  ConfigChange,
  ControllerApi,
  CorruptReplica,
  DeletedTopic,
  InSyncChange,
  Outcome,
  ProducerIdBlock,
  QuorumDescription,
  Reassignment,
  TopicReference,
  TopicSummary,
  UserChange,
} from "@varve/api";
import { type Acl, type AclFilter, type NodeId, type TopicId, uuidFromText } from "@varve/model";
import { clusterMethods } from "@varve/proto";
import type { Nothing } from "../admin/cluster.ts";
import * as configs from "../admin/configs.ts";
import * as health from "../admin/health.ts";
import { type Operation, operation } from "../admin/operation.ts";
import * as partitions from "../admin/partitions.ts";
import * as topics from "../admin/topics.ts";
import {
  bounded,
  fromOutcome,
  fromPartitionId,
  fromTopicId,
  toOffset,
  toOutcome,
  toPartitionId,
  toSafeInteger,
  toTopicId,
  toUuid,
} from "../admin/values.ts";
import * as security from "../security/operations.ts";

export type ControllerOperation<Request, Result> = Operation<ControllerApi, Request, Result>;

export const createTopics: ControllerOperation<topics.CreateTopicsRequest, readonly Outcome<TopicSummary>[]> = {
  ...topics.createTopics,
  path: clusterMethods.CreateTopics.path,
  call: (api, request, signal) => api.createTopics(request.topics, request.validateOnly, signal),
};

export const deleteTopics: ControllerOperation<readonly TopicReference[], readonly Outcome<DeletedTopic>[]> = {
  ...topics.deleteTopics,
  path: clusterMethods.DeleteTopics.path,
  call: (api, references, signal) => api.deleteTopics(references, signal),
};

export const createPartitions: ControllerOperation<topics.CreatePartitionsRequest, void> = {
  ...topics.createPartitions,
  path: clusterMethods.CreatePartitions.path,
  call: (api, request, signal) => api.createPartitions(request.topicName, request.target, request.validateOnly, signal),
};

export const alterConfigs: ControllerOperation<ConfigChange, void> = {
  ...configs.alterConfigs,
  path: clusterMethods.AlterConfigs.path,
  call: (api, change, signal) => api.alterConfigs(change, signal),
};

export const electLeaders: ControllerOperation<partitions.ElectLeadersRequest, readonly Outcome<partitions.ElectedLeader>[]> = {
  ...partitions.electLeaders,
  path: clusterMethods.ElectLeaders.path,
  call: (api, request, signal) => api.electLeaders(request.partitions, request.kind, signal),
};

export const reassignPartitions: ControllerOperation<readonly Reassignment[], readonly Outcome<void>[]> = {
  ...partitions.reassignPartitions,
  path: clusterMethods.ReassignPartitions.path,
  call: (api, changes, signal) => api.reassignPartitions(changes, signal),
};

export const removeBroker: ControllerOperation<NodeId, void> = {
  ...health.removeBroker,
  path: clusterMethods.RemoveBroker.path,
  call: (api, brokerId, signal) => api.removeBroker(brokerId, signal),
};

export const addController: ControllerOperation<health.AddControllerRequest, void> = {
  ...health.addController,
  path: clusterMethods.AddController.path,
  call: (api, { nodeId, address }, signal) => api.addController(nodeId, address, signal),
};

export const alterUsers: ControllerOperation<readonly UserChange[], readonly Outcome<void>[]> = {
  ...security.alterUsers,
  path: clusterMethods.AlterUsers.path,
};

export const createAcls: ControllerOperation<readonly Acl[], readonly Outcome<void>[]> = {
  ...security.createAcls,
  path: clusterMethods.CreateAcls.path,
};

export const deleteAcls: ControllerOperation<readonly AclFilter[], readonly Outcome<readonly Acl[]>[]> = {
  ...security.deleteAcls,
  path: clusterMethods.DeleteAcls.path,
};

export const alterQuotas: ControllerOperation<security.AlterQuotasRequest, readonly Outcome<void>[]> = {
  ...security.alterQuotas,
  path: clusterMethods.AlterQuotas.path,
};

export const removeController: ControllerOperation<NodeId, boolean> = operation(clusterMethods.RemoveController, {
  toRequest: ({ nodeId }) => nodeId,
  fromRequest: (nodeId) => ({ nodeId }),
  toResult: ({ removed }) => removed,
  fromResult: (removed) => ({ removed }),
  call: (api, nodeId, signal) => api.removeController(nodeId, signal),
});

export const registerBroker: ControllerOperation<BrokerRegistration, { readonly epoch: number }> = operation(
  clusterMethods.RegisterBroker,
  {
    toRequest: ({
      incarnation,
      directoryId,
      addresses,
      listeners,
      lostPartitions,
      featureLevels,
      generations,
      confirmsStale,
      ...registration
    }) => ({
      ...registration,
      ...(generations.length === 0 ? {} : { generations: bounded(generations, "generations") }),
      ...(confirmsStale ? { confirmsStale } : {}),
      ...(featureLevels === null ? {} : { featureLevels }),
      ...(listeners.length === 0 ? {} : { listeners }),
      lostPartitions: bounded(lostPartitions, "lost_partitions").map(toPartitionId),
      addresses: bounded(addresses, "addresses"),
      incarnation: toUuid(incarnation, "incarnation"),
      directoryId: toUuid(directoryId, "directory_id"),
    }),
    fromRequest: (registration) => ({
      ...registration,
      incarnation: uuidFromText(registration.incarnation),
      directoryId: uuidFromText(registration.directoryId),
      lostPartitions: registration.lostPartitions.map(fromPartitionId),
    }),
    toResult: ({ epoch }) => ({ epoch: toSafeInteger(epoch, "epoch") }),
    fromResult: (result) => result,
    call: (api, registration, signal) => api.registerBroker(registration, signal),
  },
);

export const heartbeat: ControllerOperation<BrokerHeartbeat, BrokerHeartbeatResult> = operation(clusterMethods.Heartbeat, {
  toRequest: ({ brokerId, brokerEpoch, draining, problem, listeners, generation }) => ({
    brokerId,
    brokerEpoch: toSafeInteger(brokerEpoch, "broker_epoch"),
    isDraining: draining,
    problem,
    ...(listeners.length === 0 ? {} : { listeners }),
    ...(generation === null ? {} : { generation }),
  }),
  fromRequest: ({ isDraining, ...beat }) => ({ ...beat, draining: isDraining }),
  toResult: ({ fenced, leaderCount }) => ({ isFenced: fenced, leaderCount }),
  fromResult: ({ isFenced, leaderCount }) => ({ fenced: isFenced, leaderCount }),
  call: (api, beat, signal) => api.heartbeat(beat, signal),
});

export interface ConfirmRemovalRequest {
  readonly brokerId: NodeId;
  readonly topicIds: readonly TopicId[];
}

export const confirmRemoval: ControllerOperation<ConfirmRemovalRequest, void> = operation(clusterMethods.ConfirmRemoval, {
  toRequest: ({ brokerId, topicIds }) => ({
    brokerId,
    topicIds: bounded(topicIds, "topic_ids").map((topicId) => toTopicId(topicId, "topic_ids")),
  }),
  fromRequest: ({ brokerId, topicIds }) => ({ brokerId, topicIds: topicIds.map(fromTopicId) }),
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, { brokerId, topicIds }, signal) => api.confirmRemoval(brokerId, topicIds, signal),
});

export const allocateProducerIds: ControllerOperation<Nothing, ProducerIdBlock> = operation(clusterMethods.AllocateProducerIds, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ first, count }) => ({ first: toOffset(first, "first"), count }),
  fromResult: (block) => block,
  call: (api, _request, signal) => api.allocateProducerIds(signal),
});

export interface AlterInSyncRequest {
  readonly brokerId: NodeId;
  readonly brokerEpoch: number;
  readonly changes: readonly InSyncChange[];
}

export const alterInSync: ControllerOperation<AlterInSyncRequest, readonly Outcome<{ readonly partitionEpoch: number }>[]> = operation(
  clusterMethods.AlterInSync,
  {
    toRequest: ({ brokerId, brokerEpoch, changes }) => ({
      brokerId,
      brokerEpoch: toSafeInteger(brokerEpoch, "broker_epoch"),
      changes: bounded(changes, "changes").map((change) => ({
        id: toPartitionId(change),
        leaderEpoch: change.leaderEpoch,
        partitionEpoch: change.partitionEpoch,
        inSyncReplicas: bounded(change.inSyncReplicas, "in_sync_replicas").map(({ nodeId, incarnation }) => ({
          nodeId,
          incarnation: toUuid(incarnation, "incarnation"),
        })),
      })),
    }),
    fromRequest: ({ changes, ...broker }) => ({
      ...broker,
      changes: changes.map(({ id, inSyncReplicas, ...change }) => ({
        ...change,
        ...fromPartitionId(id),
        inSyncReplicas: inSyncReplicas.map(({ nodeId, incarnation }) => ({ nodeId, incarnation: uuidFromText(incarnation) })),
      })),
    }),
    toResult: ({ results }) => results.map((result) => toOutcome(result, ({ partitionEpoch }) => ({ partitionEpoch }))),
    fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, (changed) => changed)) }),
    call: (api, { brokerId, brokerEpoch, changes }, signal) => api.alterInSync(brokerId, brokerEpoch, changes, signal),
  },
);

export interface ReportDamageRequest {
  readonly brokerId: NodeId;
  readonly brokerEpoch: number;
  readonly replicas: readonly CorruptReplica[];
}

export const reportDamage: ControllerOperation<ReportDamageRequest, readonly Outcome<{ readonly leaderEpoch: number }>[]> = operation(
  clusterMethods.ReportDamage,
  {
    toRequest: ({ brokerId, brokerEpoch, replicas }) => ({
      brokerId,
      brokerEpoch: toSafeInteger(brokerEpoch, "broker_epoch"),
      replicas: bounded(replicas, "replicas").map((replica) => ({ id: toPartitionId(replica), leaderEpoch: replica.leaderEpoch })),
    }),
    fromRequest: ({ replicas, ...broker }) => ({
      ...broker,
      replicas: replicas.map(({ id, leaderEpoch }) => ({ ...fromPartitionId(id), leaderEpoch })),
    }),
    toResult: ({ results }) => results.map((result) => toOutcome(result, ({ leaderEpoch }) => ({ leaderEpoch }))),
    fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, (reported) => reported)) }),
    call: (api, { brokerId, brokerEpoch, replicas }, signal) => api.reportDamage(brokerId, brokerEpoch, replicas, signal),
  },
);

export const committedIndex: ControllerOperation<Nothing, number> = operation(clusterMethods.CommittedIndex, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ index }) => toSafeInteger(index, "index"),
  fromResult: (index) => ({ index }),
  call: (api, _request, signal) => api.committedIndex(signal),
});

export const describeQuorum: ControllerOperation<Nothing, QuorumDescription> = operation(clusterMethods.DescribeQuorum, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ leaderId, term, commitIndex, replicas }) => ({ leaderId, term, commitIndex, replicas: bounded(replicas, "replicas") }),
  fromResult: (quorum) => quorum,
  call: (api, _request, signal) => api.describeQuorum(signal),
});

/** An operation with its request and result types erased. */
// biome-ignore lint/suspicious/noExplicitAny: the types differ per operation.
type AnyControllerOperation = ControllerOperation<any, any>;

/** Operations that a node forwards on behalf of clients. */
export const forwardedOperations: readonly AnyControllerOperation[] = [
  createTopics,
  deleteTopics,
  createPartitions,
  alterConfigs,
  electLeaders,
  reassignPartitions,
  removeBroker,
  addController,
  removeController,
  alterUsers,
  createAcls,
  deleteAcls,
  alterQuotas,
];

/** All controller operations that the cluster listener serves. */
export const controllerOperations: readonly AnyControllerOperation[] = [
  ...forwardedOperations,
  registerBroker,
  heartbeat,
  confirmRemoval,
  allocateProducerIds,
  alterInSync,
  reportDamage,
  committedIndex,
  describeQuorum,
];
