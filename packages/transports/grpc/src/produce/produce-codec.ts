// The custom protobuf codec for the produce request of data.proto. It avoids copying batches, and
// leaves topic-level validation to the API.

import type { Acks, ProduceEntry, ProduceRequest, TransactionalWrite } from "@varve/api";
import { appended, ClusterError, type Failure, type TopicId, type TopicIds, toFailure } from "@varve/model";
import { entriesMax, produceTimeoutMsDefault, produceTimeoutMsMax } from "../limits.ts";
import { toProtocol, toTransactionalId } from "../operations/values/transactions.ts";
import { invalid, repeatedPartition } from "../wire/request-validation.ts";
import { WireReader } from "../wire/wire-reader.ts";
import { type EncodedMessage, WireWriter } from "../wire/wire-writer.ts";

/** A decoded produce request: a valid one, or an invalid one whose entries all fail. */
export type DecodedProduce =
  | { readonly kind: "request"; readonly correlation: number; readonly request: ProduceRequest }
  | {
      readonly kind: "invalid";
      readonly correlation: number;
      readonly acks: Acks;
      readonly entryCount: number;
      readonly failure: Failure;
    };

const acksNames: readonly Acks[] = ["all", "leader", "none"];
/**
 * The wire value for acks=all in a transaction.
 */
const transactionalAcks = 3;
const acksNumbers: Readonly<Record<Acks, number>> = { all: 0, leader: 1, none: 2 };
const invalidTopicId = "" as TopicId;
const noBytes = new Uint8Array(0);

/** Protobuf tags: field number * 8 + wire type. */
const requestTag = {
  correlation: 8,
  acks: 16,
  timeoutMs: 24,
  entries: 34,
  transactionalId: 42,
  transactionProtocol: 48,
} as const;
const entryTag = { topicId: 10, partition: 16, leaderEpoch: 24, batch: 34, placedUnder: 40 } as const;
/**
 * Decodes a produce request, and takes ownership of `message`: the batches are views into it.
 * @throws {ClusterError} INVALID_REQUEST if malformed or over `entriesMax` entries.
 */
export function decodeProduceRequest(message: Uint8Array, topicIds: TopicIds): DecodedProduce {
  const reader = new WireReader(message);
  let entries: ProduceEntry[] = [];
  let correlation = 0;
  let acksNumber = 0;
  let timeoutMs = 0;
  let transactionalId: string | undefined;
  let protocol = 0;
  let failure: Failure | undefined;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case requestTag.correlation:
        correlation = reader.uint32();
        break;
      case requestTag.acks:
        acksNumber = reader.int32();
        break;
      case requestTag.timeoutMs:
        timeoutMs = reader.uint32();
        break;
      case requestTag.transactionalId:
        transactionalId = reader.text();
        break;
      case requestTag.transactionProtocol:
        protocol = reader.uint32();
        break;
      case requestTag.entries: {
        if (entries.length === entriesMax)
          throw new ClusterError("INVALID_REQUEST", `more than ${entriesMax} entries in a produce request`);
        const outer = reader.enter();
        const entry = decodeEntry(reader, topicIds);
        reader.leave(outer);
        if (entry.id.topicId === invalidTopicId)
          failure ??= invalid(`entry ${entries.length}: a topic id must have 16 bytes`);
        entries = appended(entries, entry);
        break;
      }
      default:
        reader.skip(tag);
    }
  }
  const acks = acksNumber === transactionalAcks && transactionalId !== undefined ? "all" : acksNames[acksNumber];
  if (acks === undefined)
    failure ??= { code: "INVALID_REQUIRED_ACKS", message: `acks ${acksNumber} is not one of ${acksNames.join(", ")}` };
  failure ??= repeatedPartition(entries);
  let transaction: TransactionalWrite | undefined;
  try {
    if (transactionalId !== undefined)
      transaction = { transactionalId: toTransactionalId(transactionalId), protocol: toProtocol(protocol) };
  } catch (error) {
    failure ??= toFailure(error);
  }
  if (failure !== undefined)
    return { kind: "invalid", correlation, acks: acks ?? "all", entryCount: entries.length, failure };
  const limitedMs = timeoutMs === 0 ? produceTimeoutMsDefault : Math.min(timeoutMs, produceTimeoutMsMax);
  const request = { acks: acks ?? "all", timeoutMs: limitedMs, entries };
  return { kind: "request", correlation, request: transaction === undefined ? request : { ...request, transaction } };
}

function decodeEntry(reader: WireReader, topicIds: TopicIds): ProduceEntry {
  let topicId: TopicId | undefined;
  let partition = 0;
  let leaderEpoch: number | undefined;
  let batch: Uint8Array = noBytes;
  let placedUnder: number | undefined;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case entryTag.topicId:
        topicId = reader.topicId(topicIds);
        break;
      case entryTag.partition:
        partition = reader.int32();
        break;
      case entryTag.leaderEpoch:
        leaderEpoch = reader.int32();
        break;
      case entryTag.batch:
        batch = reader.bytes();
        break;
      case entryTag.placedUnder:
        placedUnder = reader.uint32() || undefined;
        break;
      default:
        reader.skip(tag);
    }
  }
  return { id: { topicId: topicId ?? invalidTopicId, partition }, leaderEpoch, batch, placedUnder };
}

/**
 * Encodes a produce request. The returned message references the batches, which must not change until the response
 * arrives. With acks=none there is no response, so they are copied.
 */
export function encodeProduceRequest(correlation: number, request: ProduceRequest, topicIds: TopicIds): EncodedMessage {
  const { acks, transaction } = request;
  const writer = new WireWriter();
  writer.uint32(requestTag.correlation, correlation);
  writer.uint32(requestTag.acks, transaction !== undefined && acks === "all" ? transactionalAcks : acksNumbers[acks]);
  writer.uint32(requestTag.timeoutMs, request.timeoutMs);
  if (transaction !== undefined) {
    writer.text(requestTag.transactionalId, transaction.transactionalId);
    writer.uint32(requestTag.transactionProtocol, transaction.protocol);
  }
  for (const { id, leaderEpoch, batch, placedUnder } of request.entries) {
    const start = writer.enter(requestTag.entries);
    writer.bytes(entryTag.topicId, topicIds.bytes(id.topicId));
    writer.int64(entryTag.partition, id.partition);
    if (leaderEpoch !== undefined) writer.int64(entryTag.leaderEpoch, leaderEpoch);
    writer.attach(entryTag.batch, [acks === "none" ? new Uint8Array(batch) : batch]);
    if (placedUnder !== undefined) writer.uint32(entryTag.placedUnder, placedUnder);
    writer.leave(start);
  }
  return writer.finish();
}
