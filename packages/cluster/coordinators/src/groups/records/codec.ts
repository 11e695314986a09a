// Encodes group records in the layouts of Kafka's `__consumer_offsets`. Varve's own fields are
// tagged from 1000 up, which Kafka's readers skip. See docs/formats/consumer-offsets.md.

import type { AssignorName, OffsetHistoryCause, RebalanceCause } from "@varve/api";
import { ClusterError } from "@varve/model";
import { type StoredRecord, schema } from "../../shard/index.ts";
import { byTopic, flatten, type OwnedPartition } from "../assignment.ts";
import { fromOffsetValue, offsetValue, toOffsetValue } from "./offset-value.ts";
import type { GroupRecord, OffsetPlace } from "./record.ts";

const { array, blob, boolean, int8, int32, int64, keyString, keyStruct, long, nullableString } = schema;
const { string, struct, tagged, topicId } = schema;

type Kind = GroupRecord["kind"];
type ValueOf<K extends Kind> = NonNullable<Extract<GroupRecord, { kind: K }>["value"]>;

/** How one kind of record is stored. `Stored` has Kafka's field names. */
interface Layout<K extends Kind = Kind, Stored = unknown> {
  readonly kind: K;
  readonly type: number;
  readonly version: number;
  readonly key: schema.Schema<{ groupId: string }>;
  readonly value: schema.Schema<Stored>;
  toStored(value: ValueOf<K>): NoInfer<Stored>;
  fromStored(stored: NoInfer<Stored>): ValueOf<K>;
}

function layout<K extends Kind, Stored>(definition: Layout<K, Stored>): Layout {
  return definition as unknown as Layout;
}

function required<T>(value: T | undefined): T {
  if (value === undefined)
    throw new ClusterError("INVALID_RECORD", "a group record lacks a tagged field that Varve always writes");
  return value;
}

const groupKey = keyStruct({ groupId: keyString });
const memberKey = keyStruct({ groupId: keyString, memberId: keyString });
const partitionKey = keyStruct({ groupId: keyString, topicName: keyString, partition: int32 });
const rebalance = struct({
  groupEpoch: int32,
  timeMs: long,
  cause: string as schema.Schema<RebalanceCause>,
  detail: string,
  movedPartitions: int32,
});
const ownedTopics = array(struct({ topicId, partitions: array(int32), epochs: tagged(1000, array(int32)) }));
type OwnedTopics = ReturnType<typeof ownedTopics.read>;

function toOwnedTopics(owned: readonly OwnedPartition[]): OwnedTopics {
  return [...Map.groupBy(owned, (id) => id.topicId)].map(([topicId, ids]) => ({
    topicId,
    partitions: ids.map((id) => id.partition),
    epochs: ids.map((id) => id.sinceEpoch),
  }));
}

function fromOwnedTopics(topics: OwnedTopics): OwnedPartition[] {
  return topics.flatMap(({ topicId, partitions, epochs }) =>
    partitions.map((partition, at) => ({ topicId, partition, sinceEpoch: required(epochs?.[at]) })),
  );
}

export const layouts: readonly Layout[] = [
  layout({
    kind: "offset",
    type: 1,
    version: 4,
    key: partitionKey,
    value: offsetValue,
    toStored: toOffsetValue,
    fromStored: fromOffsetValue,
  }),
  layout({
    kind: "pending",
    type: 1000,
    version: 0,
    key: keyStruct({ groupId: keyString, producerId: long, topicName: keyString, partition: int32 }),
    value: struct({
      producerEpoch: int32,
      transactionNumber: long,
      commit: offsetValue,
      repairId: tagged(1000, string),
    }),
    toStored: (value) => ({ ...value, commit: toOffsetValue(value), repairId: value.repairId }),
    fromStored: ({ commit, ...transaction }) => ({ ...fromOffsetValue(commit), ...transaction }),
  }),
  layout({
    kind: "repair",
    type: 1010,
    version: 0,
    key: partitionKey,
    value: struct({
      id: string,
      position: long,
      until: long,
      leaderEpoch: int32,
      finished: string,
      firsts: string,
      renewed: string,
    }),
    toStored: (repair) => repair,
    fromStored: (repair) => repair,
  }),
  layout({
    kind: "classic",
    type: 2,
    version: 4,
    key: groupKey,
    value: struct({
      protocolType: string,
      generation: int32,
      protocol: nullableString,
      leader: nullableString,
      currentStateTimestamp: int64,
      members: array(
        struct({
          memberId: string,
          groupInstanceId: nullableString,
          clientId: string,
          clientHost: string,
          rebalanceTimeout: int32,
          sessionTimeout: int32,
          subscription: blob,
          assignment: blob,
          protocolNames: tagged(1000, array(string)),
        }),
      ),
      rebalancing: tagged(1000, int8),
    }),
    toStored: (group) => ({
      ...group,
      protocol: group.members.length === 0 ? null : group.protocolName,
      leader: group.leaderId || null,
      currentStateTimestamp: BigInt(group.changedAtMs),
      members: group.members.map((member) => ({
        ...member,
        groupInstanceId: member.instanceId ?? null,
        rebalanceTimeout: member.rebalanceTimeoutMs,
        sessionTimeout: member.sessionTimeoutMs,
      })),
      rebalancing: group.isRebalancing ? 1 : undefined,
    }),
    fromStored: (stored) => ({
      protocolType: stored.protocolType,
      generation: stored.generation,
      protocolName: stored.protocol ?? "",
      leaderId: stored.leader ?? "",
      changedAtMs: Number(stored.currentStateTimestamp),
      isRebalancing: stored.rebalancing === 1,
      members: stored.members.map(
        ({ groupInstanceId, rebalanceTimeout, sessionTimeout, protocolNames, ...member }) => ({
          ...member,
          instanceId: groupInstanceId ?? undefined,
          rebalanceTimeoutMs: rebalanceTimeout,
          sessionTimeoutMs: sessionTimeout,
          protocolNames: required(protocolNames),
        }),
      ),
    }),
  }),
  layout({
    kind: "group",
    type: 3,
    version: 0,
    key: groupKey,
    value: struct({
      epoch: int32,
      rebalances: tagged(1000, array(rebalance)),
      lastPattern: tagged(1001, string),
      deadLetterTopic: tagged(1002, string),
      isSdk: tagged(1003, boolean),
    }),
    toStored: (metadata) => ({ deadLetterTopic: undefined, isSdk: undefined, ...metadata }),
    fromStored: ({ rebalances = [], ...metadata }) => ({ ...metadata, rebalances }),
  }),
  layout({
    kind: "topics",
    type: 4,
    version: 0,
    key: groupKey,
    value: struct({
      topics: array(
        struct({
          topicId,
          topicName: string,
          numPartitions: int32,
          partitionMetadata: array(struct({ partition: int32, racks: array(string) })),
          firstAddedPartition: tagged(1000, int32),
          unsubscribedAtMs: tagged(1001, long),
        }),
      ),
    }),
    toStored: (topics) => ({
      topics: topics.map((topic) => ({ ...topic, numPartitions: topic.partitionCount, partitionMetadata: [] })),
    }),
    fromStored: ({ topics }) =>
      topics.map((topic) => ({
        topicId: topic.topicId,
        topicName: topic.topicName,
        partitionCount: topic.numPartitions,
        firstAddedPartition: required(topic.firstAddedPartition),
        unsubscribedAtMs: topic.unsubscribedAtMs,
      })),
  }),
  layout({
    kind: "member",
    type: 5,
    version: 0,
    key: memberKey,
    value: struct({
      instanceId: nullableString,
      rackId: nullableString,
      clientId: string,
      clientHost: string,
      subscribedTopicNames: array(string),
      subscribedTopicRegex: nullableString,
      rebalanceTimeoutMs: int32,
      serverAssignor: nullableString,
      sessionTimeoutMs: tagged(1000, int32),
      disconnectTimeoutMs: tagged(1001, int32),
      classicProtocols: tagged(1002, array(string)),
    }),
    toStored: (settings) => ({
      ...settings,
      instanceId: settings.instanceId ?? null,
      rackId: settings.rackId ?? null,
      clientHost: settings.clientHost ?? "",
      subscribedTopicNames: settings.topicNames,
      subscribedTopicRegex: settings.topicPattern ?? null,
      serverAssignor: settings.assignor ?? null,
      classicProtocols: settings.classicProtocols,
    }),
    fromStored: (stored) => ({
      topicNames: stored.subscribedTopicNames,
      topicPattern: stored.subscribedTopicRegex ?? undefined,
      assignor: (stored.serverAssignor as AssignorName | null) ?? undefined,
      instanceId: stored.instanceId ?? undefined,
      clientId: stored.clientId,
      clientHost: stored.clientHost || undefined,
      rackId: stored.rackId ?? undefined,
      classicProtocols: stored.classicProtocols,
      sessionTimeoutMs: required(stored.sessionTimeoutMs),
      rebalanceTimeoutMs: stored.rebalanceTimeoutMs,
      disconnectTimeoutMs: required(stored.disconnectTimeoutMs),
    }),
  }),
  layout({
    kind: "target",
    type: 7,
    version: 0,
    key: memberKey,
    value: struct({ topicPartitions: array(struct({ topicId, partitions: array(int32) })) }),
    toStored: (partitions) => ({ topicPartitions: byTopic(partitions) }),
    fromStored: ({ topicPartitions }) => flatten(topicPartitions),
  }),
  layout({
    kind: "current",
    type: 8,
    version: 0,
    key: memberKey,
    value: struct({
      memberEpoch: int32,
      previousMemberEpoch: int32,
      state: int8,
      assignedPartitions: ownedTopics,
      partitionsPendingRevocation: ownedTopics,
      assignmentVersion: tagged(1000, int32),
    }),
    toStored: (current) => ({
      memberEpoch: current.epoch,
      // As in Kafka, the oldest epoch that a heartbeat may carry.
      previousMemberEpoch: current.joinedInEpoch,
      state: current.revoking.length > 0 ? 1 : 0,
      assignedPartitions: toOwnedTopics(current.assigned),
      partitionsPendingRevocation: toOwnedTopics(current.revoking),
      assignmentVersion: current.version,
    }),
    fromStored: (stored) => ({
      epoch: stored.memberEpoch,
      joinedInEpoch: stored.previousMemberEpoch,
      version: required(stored.assignmentVersion),
      assigned: fromOwnedTopics(stored.assignedPartitions),
      revoking: fromOwnedTopics(stored.partitionsPendingRevocation),
    }),
  }),
  layout({
    kind: "history",
    type: 1001,
    version: 0,
    key: keyStruct({ groupId: keyString, slot: int32 }),
    value: struct({
      sequence: long,
      cause: string as schema.Schema<OffsetHistoryCause>,
      timeMs: long,
      sinceMs: long,
      isIdle: boolean,
      positions: string,
    }),
    toStored: (entry) => entry,
    fromStored: (entry) => entry,
  }),
];

export function encode(record: GroupRecord): StoredRecord {
  const { type, version, key, value, toStored } = layouts.find(({ kind }) => kind === record.kind)!;
  return {
    key: schema.encode(type, key, record),
    value: record.value === undefined ? null : schema.encode(version, value, toStored(record.value)),
  };
}

/**
 * Decodes a record of the offsets topic.
 * @throws {ClusterError} INVALID_RECORD; UNSUPPORTED_VERSION for a record of a newer release.
 */
export function decode({ key, value }: StoredRecord): GroupRecord {
  const type = schema.prefixOf(key);
  const found = layouts.find(
    (known) => known.type === type && (value === null || known.version === schema.prefixOf(value)),
  );
  if (found === undefined)
    throw new ClusterError("UNSUPPORTED_VERSION", `this release cannot read a group record of type ${type}`);
  const decoded = value === null ? undefined : found.fromStored(schema.decode(found.value, value));
  return { kind: found.kind, ...schema.decode(found.key, key), value: decoded } as GroupRecord;
}

/** The committed offset that a record's key names. Undefined for other records, also those of a newer release. */
export function offsetPlaceOf(key: Uint8Array): OffsetPlace | undefined {
  const isOffset = layouts.some(({ kind, type }) => kind === "offset" && type === schema.prefixOf(key));
  return isOffset ? (decode({ key, value: null }) as OffsetPlace) : undefined;
}
