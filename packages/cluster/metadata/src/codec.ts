// Converts metadata records to and from protobuf (proto/varve/v1/metadata.proto). Both directions
// validate against record-rules.ts, so an unreadable record is never written.

import type { Demotion, Offset, TopicId } from "@varve/model";
import {
  ClusterError,
  InvariantError,
  requireFeatureLevel,
  supportedFeatureLevels,
  uuidFromText,
  uuidToText,
} from "@varve/model";
import type { contract } from "@varve/proto";
import { decodeMetadataRecord, encodeMetadataRecord } from "@varve/proto";
import { balanceMessage, balanceRecordOf } from "./balance-records.ts";
import type { MetadataRecord, PartitionChangeRecord, PartitionRecord, SettingResourceType } from "./record.ts";
import { recordProblem } from "./record-rules.ts";
import { securityRecordOf } from "./security-codec.ts";

/**
 * Encodes a metadata record into a new buffer.
 * @throws {InvariantError} if the record is invalid.
 */
export function encodeRecord(record: MetadataRecord): Uint8Array {
  const problem = recordProblem(record);
  if (problem !== undefined) throw new InvariantError(`${record.kind} record: ${problem}`);
  return encodeMetadataRecord(toMessage(record));
}

/**
 * Decodes a stored metadata record.
 * @throws {InvariantError} for a malformed or invalid record. Storage verifies checksums, so this indicates a bug.
 * @throws {ClusterError} UNSUPPORTED_VERSION for an unknown record kind or feature level.
 */
export function decodeRecord(bytes: Uint8Array): MetadataRecord {
  return decodeOr(bytes, (message, cause) => new InvariantError(message, { cause }));
}

/**
 * Decodes a metadata record whose bytes come from a client.
 * @throws {ClusterError} INVALID_REQUEST; UNSUPPORTED_VERSION
 */
export function decodeForeignRecord(bytes: Uint8Array): MetadataRecord {
  return decodeOr(bytes, (message) => new ClusterError("INVALID_REQUEST", message));
}

function decodeOr(bytes: Uint8Array, malformed: (message: string, cause?: unknown) => Error): MetadataRecord {
  let record: MetadataRecord;
  try {
    record = fromMessage(decodeMetadataRecord(bytes));
  } catch (error) {
    if (error instanceof ClusterError && error.code === "UNSUPPORTED_VERSION") throw error;
    throw malformed(`metadata record: ${error instanceof Error ? error.message : String(error)}`, error);
  }
  const problem = recordProblem(record);
  if (problem !== undefined) throw malformed(`${record.kind} record: ${problem}`);
  return record;
}

function toMessage(record: MetadataRecord): contract.MetadataRecordInput {
  switch (record.kind) {
    case "cluster":
      return { cluster: { clusterId: record.clusterId } };
    case "feature-level":
      return {
        featureLevel: {
          level: record.level,
          quorumId: record.quorumId === undefined ? undefined : uuidFromText(record.quorumId),
        },
      };
    case "broker": {
      const { incarnation, directoryId, isFenced, isDraining, addresses } = record;
      const ids = { incarnation: uuidFromText(incarnation), directoryId: uuidFromText(directoryId) };
      return { broker: { ...record, ...ids, addresses: [...addresses], fenced: isFenced, draining: isDraining } };
    }
    case "remove-broker":
      return { removeBroker: { brokerId: record.brokerId } };
    case "broker-epochs":
      return { brokerEpochs: { lastBrokerEpoch: record.lastBrokerEpoch } };
    case "controllers":
      return { controllers: { controllers: record.controllers } };
    case "topic":
      return { topic: { ...record, topicId: uuidFromText(record.topicId) } };
    case "growth":
      return { growth: { ...record, topicId: uuidFromText(record.topicId) } };
    case "partition":
      return { partition: partitionMessage(record) };
    case "partition-change":
      return { partitionChange: partitionMessage(record) };
    case "remove-topic":
      return { removeTopic: { topicId: uuidFromText(record.topicId) } };
    case "removed-topic":
      return { removedTopic: { topicId: uuidFromText(record.topicId), holders: record.holders } };
    case "topic-config":
      return { topicConfig: { topicId: uuidFromText(record.topicId), key: record.key, value: record.value } };
    case "producer-ids":
      return { producerIds: { nextProducerId: record.nextProducerId } };
    case "setting":
      return { setting: record };
    case "balance-plan":
    case "retired-broker":
      return balanceMessage(record);
    case "user":
      return { user: { ...record.user, userId: uuidFromText(record.user.userId) } };
    case "remove-user":
      return { removeUser: { name: record.name } };
    case "acl":
      return { acl: record.acl };
    case "remove-acl":
      return { removeAcl: record.acl };
    case "quota": {
      const { producer_byte_rate: producerByteRate, consumer_byte_rate: consumerByteRate, connections } = record.values;
      return {
        quota: { user: record.user, clientId: record.clientId, producerByteRate, consumerByteRate, connections },
      };
    }
  }
}

function partitionMessage({
  topicId,
  leader,
  ...state
}: PartitionRecord | PartitionChangeRecord): contract.PartitionRecordInput {
  return { ...state, topicId: uuidFromText(topicId), leaderId: leader };
}

function fromMessage(message: contract.MetadataRecord): MetadataRecord {
  if (message.cluster != null) return { kind: "cluster", clusterId: message.cluster.clusterId };
  if (message.featureLevel != null) {
    const { level, quorumId } = message.featureLevel;
    if (level > supportedFeatureLevels.max) requireFeatureLevel("this node", supportedFeatureLevels, level);
    return { kind: "feature-level", level, quorumId: quorumId.length === 0 ? undefined : uuidToText(quorumId) };
  }
  if (message.broker != null) {
    const { brokerId, incarnation, epoch, addresses, clusterAddress, rack, host, directoryId, fenced, draining } =
      message.broker;
    const ids = { incarnation: uuidToText(incarnation), directoryId: uuidToText(directoryId) };
    const { listeners, generation, fencings, demotion } = message.broker;
    const location = { addresses, ...(listeners.length === 0 ? {} : { listeners }), clusterAddress, rack, host };
    const state = { ...(generation == null ? {} : { generation }), isFenced: fenced, isDraining: draining };
    const optional = { ...(fencings > 0 && { fencings }), ...(demotion != null && { demotion: demotion as Demotion }) };
    return { kind: "broker", brokerId, ...ids, epoch, ...location, ...state, ...optional };
  }
  if (message.removeBroker != null) return { kind: "remove-broker", brokerId: message.removeBroker.brokerId };
  if (message.brokerEpochs != null)
    return { kind: "broker-epochs", lastBrokerEpoch: message.brokerEpochs.lastBrokerEpoch };
  if (message.controllers != null) return { kind: "controllers", controllers: message.controllers.controllers };
  if (message.topic != null) {
    const { topicId: id, name, relaxedUntilEpoch } = message.topic;
    return { kind: "topic", topicId: topicId(id), name, ...(relaxedUntilEpoch === 0 ? {} : { relaxedUntilEpoch }) };
  }
  if (message.growth != null) {
    const { topicId: id, growingTo } = message.growth;
    const growths = message.growth.growths.map(({ points }) => ({ points: points as Offset[] }));
    return { kind: "growth", topicId: topicId(id), growths, ...(growingTo !== 0 && { growingTo }) };
  }
  if (message.partition != null) return { kind: "partition", ...partitionOf(message.partition) };
  if (message.partitionChange != null) return { kind: "partition-change", ...partitionOf(message.partitionChange) };
  if (message.removeTopic != null) return { kind: "remove-topic", topicId: topicId(message.removeTopic.topicId) };
  if (message.removedTopic != null) {
    return {
      kind: "removed-topic",
      topicId: topicId(message.removedTopic.topicId),
      holders: message.removedTopic.holders,
    };
  }
  if (message.topicConfig != null) {
    const { topicId: id, key, value } = message.topicConfig;
    return { kind: "topic-config", topicId: topicId(id), key, value: value ?? undefined };
  }
  if (message.producerIds != null) return { kind: "producer-ids", nextProducerId: message.producerIds.nextProducerId };
  if (message.setting != null) {
    const { resourceType, resourceName, key, value } = message.setting;
    return {
      kind: "setting",
      resourceType: resourceType as SettingResourceType,
      resourceName,
      key,
      value: value ?? undefined,
    };
  }
  const other = securityRecordOf(message) ?? balanceRecordOf(message);
  if (other !== undefined) return other;
  throw new ClusterError(
    "UNSUPPORTED_VERSION",
    "the metadata log holds a record of a kind that this version does not know",
  );
}

function partitionOf(message: contract.PartitionRecord): Omit<PartitionRecord, "kind"> {
  const { partition, replicas, inSyncReplicas, eligibleReplicas, targetReplicas, leaderEpoch, partitionEpoch } =
    message;
  const { addingReplicas, lostReplicas, throttleBytesPerSecond } = message;
  return {
    topicId: topicId(message.topicId),
    partition,
    replicas,
    inSyncReplicas,
    eligibleReplicas,
    targetReplicas,
    ...(addingReplicas.length === 0 ? {} : { addingReplicas }),
    ...(throttleBytesPerSecond === 0 ? {} : { throttleBytesPerSecond }),
    ...(lostReplicas.length === 0 ? {} : { lostReplicas }),
    leader: message.leaderId ?? undefined,
    leaderEpoch,
    partitionEpoch,
  };
}

function topicId(bytes: Uint8Array): TopicId {
  return uuidToText(bytes) as TopicId;
}
