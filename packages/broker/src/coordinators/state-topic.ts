// Creates a coordinator's internal topic on first use and keeps it fully replicated as the cluster grows.

import type { Reassignment } from "@varve/api";
import { type MetadataImage, stateTopicOf, type TopicImage } from "@varve/metadata";
import { ClusterError, countNodes, failureOf, type NodeId, nodeOfBroker } from "@varve/model";
import type { BrokerContext } from "../context.ts";

export interface StateTopicOptions {
  readonly partitionCount: number;
  readonly segmentBytes: number;
  /** The internal topic's replication factor, which is capped by the number of nodes with a registered broker. */
  readonly replicationFactor: number;
}

export interface StateTopic extends StateTopicOptions {
  readonly name: string;
  /** The plural noun by which errors name what needs the topic, such as "transactions". */
  readonly feature: string;
}

/**
 * Creates the internal topic in which a coordinator stores its state.
 * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE if a retry can help, else the cause.
 */
export async function createStateTopic(
  { link, metadata, logs }: BrokerContext,
  options: StateTopic,
  signal: AbortSignal,
): Promise<TopicImage> {
  const { name, feature } = options;
  const { topicIds, brokers } = metadata.image;
  if (topicIds.has(name)) {
    const message = `${feature} need the topic name ${name}, but a user topic has it; copy its records and delete it`;
    throw new ClusterError("INVALID_TOPIC_EXCEPTION", message);
  }
  const config = new Map([
    ["cleanup.policy", "compact"],
    ["segment.bytes", String(options.segmentBytes)],
  ]);
  const nodeCount = countNodes(brokers.keys());
  const replicationFactor = Math.min(options.replicationFactor, nodeCount);
  const topic = { name, partitionCount: options.partitionCount, replicationFactor, config };
  const failure =
    (nodeCount === 1 ? logs.rejectionOf("state") : undefined) ??
    (await link
      .createTopics([topic], false, signal)
      .then(([outcome]) => (outcome?.kind === "failed" ? outcome.failure : undefined), failureOf));
  const created = stateTopicOf(metadata.image, name);
  if (created !== undefined) return created;
  const code = (["UNSUPPORTED_VERSION", "POLICY_VIOLATION", "INVALID_TOPIC_EXCEPTION"] as const).find(
    (code) => code === failure?.code,
  );
  const why = failure?.message ?? `${name} is being created`;
  throw new ClusterError(code ?? "COORDINATOR_NOT_AVAILABLE", `${feature} are not available: ${why}`);
}

/**
 * Returns the reassignments that bring the internal topic's partitions led by `leader` up to their replication
 * factor. The topic may have been created before all brokers had registered. Nodes that an operator has moved a
 * partition off are not used.
 */
export function missingReplicas(
  image: MetadataImage,
  leader: NodeId,
  { name, replicationFactor }: StateTopic,
): Reassignment[] {
  const topic = stateTopicOf(image, name);
  if (topic === undefined) return [];
  return addedReplicas(image, topic, replicationFactor).filter(
    ({ id }) => topic.partitions.get(id.partition)!.leader === leader,
  );
}

/** Returns the reassignments that bring all partitions of a topic up to `replicationFactor`. See `missingReplicas`. */
export function addedReplicas(image: MetadataImage, topic: TopicImage, replicationFactor: number): Reassignment[] {
  return [...topic.partitions].flatMap(([partition, state]) => {
    if (state.replicas.length >= replicationFactor || state.targetReplicas.length > 0) return [];
    const excluded = [...state.replicas, ...(topic.formerReplicas.get(partition) ?? [])].map(nodeOfBroker);
    const spare = [...image.brokers.values()].filter(
      ({ id, isFenced, isDraining }) => !isFenced && !isDraining && !excluded.includes(nodeOfBroker(id)),
    );
    const nodes = [...Map.groupBy(spare, ({ id }) => nodeOfBroker(id)).values()];
    const added = nodes.map((_, at) => {
      const brokers = nodes[(partition + at) % nodes.length]!;
      return brokers[Math.floor(partition / nodes.length) % brokers.length]!.id;
    });
    const replicas = [...state.replicas, ...added].slice(0, replicationFactor);
    return added.length === 0 ? [] : [{ id: { topicId: topic.topicId, partition }, replicas }];
  });
}
