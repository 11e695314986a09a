// Encodes the records of the transaction topic. See docs/formats/transaction-state.md.

import { ClusterError, type PartitionId } from "@varve/model";
import { type StoredRecord, schema } from "../shard/index.ts";
import { activeOf, isCompleting, type Phase, type TransactionEntry, type TransactionRecord } from "./state.ts";

const { array, int8, int32, keyString, keyStruct, long, string, struct, tagged, topicId } = schema;

/** The type of Varve's transaction record. Kafka's has type 0 and another layout, and its tools skip other types. */
const recordType = 1000;
const version = 0;
/** The transaction states, indexed by Kafka's status codes. */
const states = ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"] as const;

const identity = keyStruct({ producerId: long, producerEpoch: int32 });
const topics = array(struct({ topicId, partitions: array(int32) }));
const keySchema = keyStruct({ transactionalId: keyString });
const valueSchema = struct({
  producer: identity,
  timeoutMs: int32,
  updateTimeMs: long,
  transactionNumber: long,
  status: int8,
  previous: tagged(0, identity),
  active: tagged(1, struct({ writer: identity, startTimeMs: long, topics })),
  markerEpoch: tagged(2, int32),
  ended: tagged(3, struct({ writer: identity, isCommit: int8, response: identity })),
  producerKey: tagged(4, string),
  reserved: tagged(5, topics),
});
type Stored = ReturnType<typeof valueSchema.read>;
type StoredTopics = ReturnType<typeof topics.read>;

export function encode(record: TransactionRecord): StoredRecord {
  return {
    key: schema.encode(recordType, keySchema, record),
    value: record.value === undefined ? null : schema.encode(version, valueSchema, toStored(record.value)),
  };
}

/**
 * Decodes a record of the transaction topic.
 * @throws {ClusterError} INVALID_RECORD; UNSUPPORTED_VERSION for a record of a newer release.
 */
export function decode({ key, value }: StoredRecord): TransactionRecord {
  const type = schema.prefixOf(key);
  if (type !== recordType || (value !== null && schema.prefixOf(value) !== version)) {
    throw new ClusterError("UNSUPPORTED_VERSION", `this release cannot read a transaction record of type ${type}`);
  }
  return {
    ...schema.decode(keySchema, key),
    value: value === null ? undefined : fromStored(schema.decode(valueSchema, value)),
  };
}

function toStored(entry: TransactionEntry): Stored {
  const { phase, ended, reservation } = entry;
  const active = activeOf(entry);
  return {
    ...entry,
    status: states.indexOf(phase.state),
    active: active && { ...active, topics: byTopic(active.partitions) },
    markerEpoch: isCompleting(phase) ? phase.markerEpoch : undefined,
    ended: ended && { ...ended, isCommit: Number(ended.outcome === "commit") },
    reserved: reservation && byTopic(reservation.partitions),
  };
}

function byTopic(ids: readonly PartitionId[]): StoredTopics {
  return [...Map.groupBy(ids, (id) => id.topicId)].map(([topicId, ids]) => ({
    topicId,
    partitions: ids.map((id) => id.partition),
  }));
}

function partitionsOf(stored: StoredTopics): PartitionId[] {
  return stored.flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition })));
}

function fromStored(stored: Stored): TransactionEntry {
  const { producer, previous, producerKey, timeoutMs, updateTimeMs, transactionNumber, ended, reserved } = stored;
  return {
    producer,
    previous,
    producerKey,
    timeoutMs,
    updateTimeMs,
    transactionNumber,
    phase: phaseOf(stored),
    ended: ended && { writer: ended.writer, outcome: ended.isCommit ? "commit" : "abort", response: ended.response },
    reservation: reserved && { kind: "inherited", partitions: partitionsOf(reserved) },
  };
}

function phaseOf({ status, active, markerEpoch }: Stored): Phase {
  const state = states[status];
  if (state === "Empty" || state === "CompleteCommit" || state === "CompleteAbort") return { state };
  if (state !== undefined && active !== undefined) {
    const { writer, startTimeMs } = active;
    const partitions = partitionsOf(active.topics);
    if (state === "Ongoing") return { state, writer, startTimeMs, partitions };
    if (markerEpoch !== undefined) return { state, writer, startTimeMs, partitions, markerEpoch };
  }
  throw new ClusterError("INVALID_RECORD", `a transaction record with status ${status} is incomplete`);
}
