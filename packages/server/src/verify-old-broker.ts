// Has a broker of 0.3.0, which lacks `VerifyLog`, read a replica through the call of `varve partition verify`.

import type { VerifiedRange, VerifyLogQuery } from "@varve/api";
import type { Broker } from "@varve/broker";
import { ClusterError, featureLevels, internalTopicNames, type NodeId, type Offset } from "@varve/model";
import type { Gateways } from "./gateways.ts";

/** This node's broker and its gateways; undefined on a node that is only a controller. */
export interface LocalClientSource {
  readonly broker: Pick<Broker, "image"> | undefined;
  readonly gateways: Pick<Gateways, "load"> | undefined;
}

/**
 * Verifies part of a replica on a broker of version 0.3.0, which lacks the `VerifyLog` call. Uses the call behind
 * `varve partition verify` instead.
 * @throws {ClusterError} CORRUPT_MESSAGE at a corrupt range.
 */
export async function verifyOldBroker(
  { broker, gateways }: LocalClientSource,
  brokerId: NodeId,
  { id: { topicId, partition }, fromOffset }: VerifyLogQuery,
  signal: AbortSignal,
): Promise<VerifiedRange> {
  // Below that level, a broker may not know the principal with which a node makes a client's calls.
  if (broker === undefined || broker.image.featureLevel < featureLevels.protocolGateways)
    throw new ClusterError("UNSUPPORTED_VERSION", `this node cannot have broker ${brokerId} verify its log`);
  if (gateways === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", "this node is starting");
  const topic = broker.image.topics.get(topicId)?.name;
  if (topic === undefined) throw new ClusterError("UNKNOWN_TOPIC_ID", `this broker does not know topic ${topicId}`);
  if (internalTopicNames.includes(topic))
    throw new ClusterError("UNSUPPORTED_VERSION", `a node's client may not read ${topic} on broker ${brokerId}`);
  const { admin } = await (await gateways.load()).node.client();
  const options = { partitions: [partition], signal };
  const [[first], [end], [sizes]] = await Promise.all([
    admin.listOffsets(topic, "earliest", options),
    admin.listOffsets(topic, "latest", options),
    broker.image.topics.get(topicId)?.config["remote.storage.enable"] ? admin.describeSizes([topic], { signal }) : [],
  ]);
  const localStart = sizes?.partitions[partition]?.tier?.localStartOffset ?? 0;
  const below = end!.offset!;
  const from = Math.max(fromOffset, first!.offset!, localStart) as Offset;
  if (from >= below) return { nextOffset: from, logEnd: below };
  const { nextOffset } = await admin.checksumRecords(brokerId, { topic, partition, from, below }, { signal });
  if (nextOffset <= from) throw new ClusterError("OFFSET_NOT_AVAILABLE", `broker ${brokerId} is behind its leader`);
  return { nextOffset, logEnd: below };
}
