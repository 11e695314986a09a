// Adds partitions to a topic. Existing records do not move, so keys may map to new partitions.

import type { ReplicaAssignments } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError } from "@varve/model";
import type { Decision } from "./decision.ts";
import { findTopic, rejectMirrored } from "./find-topic.ts";
import { checkAssignments } from "./manual-assignments.ts";
import { checkPartitionCount, checkPartitionLimits, checkReplicationFactor, newPartitions } from "./new-partitions.ts";
import { place, placementOrder, upCount } from "./placement.ts";

export interface CreatePartitionsRequest {
  readonly topicName: string;
  /** The number of partitions that the topic should have in total. */
  readonly partitionCount: number;
  readonly validateOnly: boolean;
  readonly assignments?: ReplicaAssignments | undefined;
}

/**
 * Adds partitions to a topic that is not mirrored.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION; INVALID_PARTITIONS when the total is not above the present
 * one, or too high; INVALID_REPLICATION_FACTOR when there are fewer brokers than replicas;
 * INVALID_REPLICA_ASSIGNMENT; POLICY_VIOLATION.
 */
export function createPartitions(image: MetadataImage, request: CreatePartitionsRequest): Decision<void> {
  const topic = findTopic(image, { name: request.topicName });
  rejectMirrored(topic);
  if (topic.config["job.steps"])
    throw new ClusterError(
      "POLICY_VIOLATION",
      `${topic.name} has durable steps, and cannot grow; spread the jobs over several queues`,
    );
  if (topic.config["key.index"]) {
    const problem = `${topic.name} has key.index, and cannot grow, since each key's history must stay in one partition`;
    throw new ClusterError("POLICY_VIOLATION", `${problem}; copy it to a larger topic with \`varve replay\``);
  }
  return addPartitions(image, request);
}

/** Adds partitions to a topic, as `createPartitions` does, but also to a mirrored one. */
export function addPartitions(image: MetadataImage, request: CreatePartitionsRequest): Decision<void> {
  const { partitionCount, validateOnly, assignments } = request;
  const topic = findTopic(image, { name: request.topicName });
  const { name, partitions } = topic;
  checkPartitionCount(name, partitionCount);
  const present = partitions.size;
  if (partitionCount <= present) {
    throw new ClusterError(
      "INVALID_PARTITIONS",
      `${name} already has ${present} partitions; ${partitionCount} is not an increase`,
    );
  }
  const { replicas, targetReplicas, addingReplicas = [] } = partitions.get(0)!;
  const replicationFactor = targetReplicas.length || replicas.length;
  const added = partitionCount - present;
  const none = { partitionCount: 0, replicaCount: 0 };
  checkPartitionLimits(image, name, none, { partitionCount: added, replicaCount: added * replicationFactor });
  if (assignments !== undefined) checkAssignments(image, name, assignments, added, replicationFactor);
  checkReplicationFactor(image, name, replicationFactor, upCount(image));
  if (validateOnly) return { records: [], response: undefined };
  // While the topic waits for replicas on fenced nodes, its new partitions do so too.
  const startCount = Math.min(replicationFactor, Math.max(replicas.length - addingReplicas.length, upCount(image)));
  const places = placementOrder(image, startCount);
  const first = Math.max(
    places.findIndex(({ id }) => id === replicas[0]),
    0,
  );
  const placed = assignments ?? place(places, first, present, partitionCount, startCount);
  return { records: newPartitions(image, topic, present, placed, replicationFactor), response: undefined };
}
