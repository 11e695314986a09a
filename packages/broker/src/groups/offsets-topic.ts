// Creates the offsets topic on first use and keeps it fully replicated as the cluster grows.

import type { Reassignment } from "@varve/api";
import { offsetsTopicOf } from "@varve/group";
import type { MetadataImage, TopicImage } from "@varve/metadata";
import { ClusterError, failureOf, type NodeId, offsetsTopicName } from "@varve/model";
import type { BrokerContext } from "../context.ts";

export interface OffsetsTopicOptions {
  readonly partitionCount: number;
  readonly segmentBytes: number;
  /** Capped by the number of registered brokers. */
  readonly replicationFactor: number;
}

/** @throws {ClusterError} COORDINATOR_NOT_AVAILABLE if a retry can help, else the cause. */
export async function createOffsetsTopic(
  { link, metadata, logs }: BrokerContext,
  options: OffsetsTopicOptions,
  signal: AbortSignal,
): Promise<TopicImage> {
  const { topicIds, brokers } = metadata.image;
  if (topicIds.has(offsetsTopicName)) {
    const message = `consumer groups need the topic name ${offsetsTopicName}, but a user topic has it; copy its records and delete it`;
    throw new ClusterError("INVALID_TOPIC_EXCEPTION", message);
  }
  const config = new Map([
    ["cleanup.policy", "compact"],
    ["segment.bytes", String(options.segmentBytes)],
  ]);
  const replicationFactor = Math.min(options.replicationFactor, brokers.size);
  const topic = { name: offsetsTopicName, partitionCount: options.partitionCount, replicationFactor, config };
  const failure =
    (brokers.size === 1 ? logs.writeRejection : undefined) ??
    (await link
      .createTopics([topic], false, signal)
      .then(([outcome]) => (outcome?.kind === "failed" ? outcome.failure : undefined), failureOf));
  const created = offsetsTopicOf(metadata.image);
  if (created !== undefined) return created;
  const code = (["UNSUPPORTED_VERSION", "POLICY_VIOLATION", "INVALID_TOPIC_EXCEPTION"] as const).find((code) => code === failure?.code);
  const why = failure?.message ?? `${offsetsTopicName} is being created`;
  throw new ClusterError(code ?? "COORDINATOR_NOT_AVAILABLE", `consumer groups are not available: ${why}`);
}

/**
 * The first group can arrive before all brokers have registered. This adds the missing replicas to
 * the partitions that `leader` leads, except on brokers that an operator has moved them off.
 */
export function missingReplicas(image: MetadataImage, leader: NodeId, replicationFactor: number): Reassignment[] {
  const topic = offsetsTopicOf(image);
  if (topic === undefined) return [];
  return [...topic.partitions].flatMap(([partition, state]) => {
    if (state.leader !== leader || state.replicas.length >= replicationFactor || state.targetReplicas.length > 0) return [];
    const excluded = [...state.replicas, ...(topic.formerReplicas.get(partition) ?? [])];
    const spare = [...image.brokers.values()].filter(({ id, isFenced, isDraining }) => !isFenced && !isDraining && !excluded.includes(id));
    const added = spare.map((_, at) => spare[(partition + at) % spare.length]!.id);
    const replicas = [...state.replicas, ...added].slice(0, replicationFactor);
    return added.length === 0 ? [] : [{ id: { topicId: topic.topicId, partition }, replicas }];
  });
}
