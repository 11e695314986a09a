// DescribeHealth, DescribeTraffic, SetDraining, RemoveBroker and AddController.

import type { AffectedPartitions, BrokerTraffic, ClusterHealth, HealthFinding } from "@varve/api";
import type { AclResourceType, NodeId } from "@varve/model";
import { adminMethods, type contract } from "@varve/proto";
import type { Nothing } from "./cluster.ts";
import { type AdminOperation, operation } from "./operation.ts";
import { fromPartitionId, toPartitionId, toSafeInteger } from "./values.ts";

export const describeHealth: AdminOperation<Nothing, ClusterHealth> = operation(adminMethods.DescribeHealth, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ clusterId, featureLevel, controllerId, controllers, brokers, partitionCount, findings, ...affected }) => ({
    clusterId,
    featureLevel,
    controllerId,
    controllers,
    brokers: brokers.map((broker) => ({ ...broker, epoch: toSafeInteger(broker.epoch, "epoch") })),
    partitionCount,
    leaderless: toAffected(affected.leaderless),
    underReplicated: toAffected(affected.underReplicated),
    belowMinInSync: toAffected(affected.belowMinInSync),
    findings: findings.map(toFinding),
  }),
  fromResult: ({ leaderless, underReplicated, belowMinInSync, findings = [], ...health }) => ({
    ...health,
    leaderless: fromAffected(leaderless),
    underReplicated: fromAffected(underReplicated),
    belowMinInSync: fromAffected(belowMinInSync),
    findings: findings.map(fromFinding),
  }),
  call: (api, _request, signal) => api.describeHealth(signal),
});

export const describeTraffic: AdminOperation<NodeId, BrokerTraffic> = operation(adminMethods.DescribeTraffic, {
  toRequest: ({ brokerId }) => brokerId,
  fromRequest: (brokerId) => ({ brokerId }),
  toResult: ({ timeMs, producedRecords, producedBytes, fetchedBytes }) => ({
    timeMs: toSafeInteger(timeMs, "time_ms"),
    producedRecords: toSafeInteger(producedRecords, "produced_records"),
    producedBytes: toSafeInteger(producedBytes, "produced_bytes"),
    fetchedBytes: toSafeInteger(fetchedBytes, "fetched_bytes"),
  }),
  fromResult: (traffic) => traffic,
  call: (api, brokerId, signal) => api.describeTraffic(brokerId, signal),
});

export interface SetDrainingRequest {
  readonly brokerId: NodeId;
  readonly isDraining: boolean;
}

export const setDraining: AdminOperation<SetDrainingRequest, void> = operation(adminMethods.SetDraining, {
  toRequest: (request) => request,
  fromRequest: (request) => request,
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, { brokerId, isDraining }, signal) => api.setDraining(brokerId, isDraining, signal),
});

export const removeBroker: AdminOperation<NodeId, void> = operation(adminMethods.RemoveBroker, {
  toRequest: ({ brokerId }) => brokerId,
  fromRequest: (brokerId) => ({ brokerId }),
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, brokerId, signal) => api.removeBroker(brokerId, signal),
});

export interface AddControllerRequest {
  readonly nodeId: NodeId;
  readonly address: string;
}

export const addController: AdminOperation<AddControllerRequest, void> = operation(adminMethods.AddController, {
  toRequest: (request) => request,
  fromRequest: (request) => request,
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, { nodeId, address }, signal) => api.addController(nodeId, address, signal),
});

function toAffected(message: contract.AffectedPartitions | null): AffectedPartitions {
  const { count, first } = message ?? { count: 0, first: [] };
  return { count, first: first.map(({ topicName, ...id }) => ({ topicName, id: toPartitionId(id) })) };
}

function fromAffected({ count, first }: AffectedPartitions): contract.AffectedPartitionsInput {
  return { count, first: first.map(({ topicName, id }) => ({ topicName, ...fromPartitionId(id) })) };
}

export function toFinding({ kind, isProblem, what, next, brokerId, ...names }: contract.HealthFinding): HealthFinding {
  const typed = (type: AclResourceType, list: readonly string[]) => list.map((name) => ({ type, name }));
  const resources = [
    ...typed("topic", names.topicNames),
    ...typed("group", names.groupIds),
    ...typed("transactional-id", names.transactionalIds),
  ];
  return { kind, severity: isProblem ? "problem" : "warning", what, next, brokerId, resources };
}

export function fromFinding({ severity, resources, ...finding }: HealthFinding): contract.HealthFindingInput {
  const named = (type: AclResourceType) => resources.filter((resource) => resource.type === type).map(({ name }) => name);
  return {
    ...finding,
    isProblem: severity === "problem",
    topicNames: named("topic"),
    groupIds: named("group"),
    transactionalIds: named("transactional-id"),
  };
}
