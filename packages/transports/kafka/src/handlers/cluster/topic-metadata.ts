// Cluster and topic descriptions shared by Metadata, DescribeCluster and DescribeTopicPartitions.

import type { ClusterDescription, PartitionDescription, TopicView } from "@varve/api";
import { isStateTopic, type NodeId } from "@varve/model";
import type { RequestContext } from "../../handler.ts";
import type { Metadata } from "../../schemas/index.ts";
import type { Decoded } from "../../wire/schema.ts";
import { errorNumber } from "../values.ts";

type PartitionMetadata = Decoded<typeof Metadata.response>["topics"][number]["partitions"][number];

/**
 * The node to report as controller. Clients send admin requests there, so it must be a live broker; any broker
 * forwards them.
 */
export function advertisedController({ controllerId, brokers }: ClusterDescription): NodeId {
  return (brokers.find(({ id }) => id === controllerId) ?? brokers[0])?.id ?? -1;
}

/**
 * Describes a partition for a Metadata response.
 * @param reachable the unfenced brokers that have this listener.
 */
export function partitionMetadata(
  { partition, leader, leaderEpoch, replicas, inSyncReplicas }: PartitionDescription,
  reachable: ReadonlySet<NodeId>,
): PartitionMetadata {
  const hasLeader = leader !== undefined && reachable.has(leader);
  return {
    errorCode: hasLeader ? 0 : errorNumber("LEADER_NOT_AVAILABLE"),
    partitionIndex: partition,
    leaderId: hasLeader ? leader : -1,
    leaderEpoch,
    replicaNodes: replicas,
    isrNodes: inSyncReplicas,
    offlineReplicas: replicas.filter((id) => !reachable.has(id)),
  };
}

/** The topics for a request that names none. */
export function* listedTopics({ api, listsInternalTopics }: RequestContext): Iterable<TopicView> {
  const listsAll = listsInternalTopics();
  for (const topic of api.viewTopics()) if (listsAll || !isStateTopic(topic.name, topic.config)) yield topic;
}
