// Keeps clients from changing a mirrored partition.

import { type MetadataImage, mirrorOf, topicByName } from "@varve/metadata";
import type { Failure, PartitionId } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { BrokerContext } from "../context.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";

/**
 * Returns the error for a client's write to a mirrored partition, or undefined if the partition is
 * writable. During a promotion the error is retriable.
 */
export function readOnlyFailure(image: MetadataImage, { config, topicName }: Partition): Failure | undefined {
  const name = config["mirror.name"];
  if (name === "") return undefined;
  const mirror = mirrorOf(image, name);
  if (mirror?.promoting !== false)
    return { code: "LEADER_NOT_AVAILABLE", message: `topic ${topicName} is being promoted` };
  const scope = mirror.isStandby ? "the whole standby" : "all its topics unless --topics names some";
  const message = `topic ${topicName} is a read-only copy; write to its source, or run \`varve mirror promote ${name}\`, which promotes ${scope}`;
  return { code: "POLICY_VIOLATION", message };
}

/**
 * Rechecks the rejection of a write to a mirrored partition. A broker that is cut off from the
 * controllers may have missed a promotion, and a permanent error would then end a healthy client.
 * So the error is retriable unless current metadata confirms it.
 */
export async function confirmReadOnly(context: BrokerContext, id: PartitionId): Promise<Failure> {
  const doubt = await awaitCurrentMetadata(context, new AbortController().signal);
  const partition = doubt === undefined ? context.partitions.get(id) : undefined;
  const message = `the topic was a read-only copy, and may have been promoted${doubt ? `; ${doubt.message}` : ""}`;
  return (
    (partition && readOnlyFailure(context.metadata.image, partition)) ?? { code: "NOT_LEADER_OR_FOLLOWER", message }
  );
}

/**
 * Whether the topic is a mirrored changelog or repartition topic. A pipeline learns of a promotion
 * from such a topic's settings, so they must be described from current metadata.
 */
export function isPipelineCopy(image: MetadataImage, topicName: string): boolean {
  return /\.(changelog|repartition)$/.test(topicName) && Boolean(topicByName(image, topicName)?.config["mirror.name"]);
}
