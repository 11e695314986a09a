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
 * Returns the error for a write that was rejected because its partition is a read-only mirror. The
 * error is permanent only if current metadata confirms that. Otherwise it is retriable, since this
 * broker may have missed a failover that made the partition writable.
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
 * Whether the topic is a mirror's read-only copy of a stream pipeline's changelog or repartition
 * topic. A pipeline learns from these topics' settings that a failover has happened, so a broker must
 * not describe them from stale metadata.
 */
export function isPipelineCopy(image: MetadataImage, topicName: string): boolean {
  return /\.(changelog|repartition)$/.test(topicName) && Boolean(topicByName(image, topicName)?.config["mirror.name"]);
}
