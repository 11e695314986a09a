// Custom protobuf codecs for the produce messages of data.proto. They avoid copying batches, and
// leave topic-level validation to the API.

import type { Acks, ProduceEntry, ProduceRequest, ProduceResult, TransactionalWrite } from "@varve/api";
import {
  appended,
  ClusterError,
  type ErrorDetails,
  errorName,
  errorTable,
  type Failure,
  type Offset,
  type TopicId,
  type TopicIds,
  toFailure,
} from "@varve/model";
import type { OutgoingMessage } from "@varve/runtime";
import { entriesMax, produceTimeoutMsDefault, produceTimeoutMsMax } from "../limits.ts";
import { invalid, repeatedPartition } from "../server/request-validation.ts";
import { toProtocol, toTransactionalId } from "../transactions/values.ts";
import { decodeErrorDetails, encodeErrorDetails } from "../wire/error-details.ts";
import { releasedProduceDetails } from "../wire/released-errors.ts";
import { WireReader } from "../wire/wire-reader.ts";
import {
  copiedSize,
  int32Size,
  int64Size,
  lengthSize,
  uint32Size,
  utf8Bytes,
  WireWriter,
} from "../wire/wire-writer.ts";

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

/** The results of one request. A `ProduceResponse` carries several. */
export interface ProduceAnswer {
  readonly correlation: number;
  /** One result per entry, in request order. */
  readonly results: readonly ProduceResult[];
}

export interface ProduceResponse {
  readonly answers: readonly ProduceAnswer[];
  readonly creditBytes: number;
}

const acksNames: readonly Acks[] = ["all", "leader", "none"];
/**
 * The wire value for acks=all in a transaction. Older brokers reject it; they would ignore the transaction's own
 * fields.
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
const entryTag = { topicId: 10, partition: 16, leaderEpoch: 24, batch: 34 } as const;
const responseTag = { answers: 10, creditBytes: 16 } as const;
const answerTag = { correlation: 8, results: 18 } as const;
const resultTag = {
  errorCode: 8,
  errorMessage: 18,
  baseOffset: 24,
  appendTimeMs: 32,
  logStart: 40,
  errorDetails: 50,
} as const;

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
      default:
        reader.skip(tag);
    }
  }
  return { id: { topicId: topicId ?? invalidTopicId, partition }, leaderEpoch, batch };
}

/**
 * Encodes a produce request. The returned message references the batches, which must not change until the response
 * arrives. With acks=none there is no response, so they are copied.
 */
export function encodeProduceRequest(
  correlation: number,
  request: ProduceRequest,
  topicIds: TopicIds,
): { readonly message: OutgoingMessage; readonly byteLength: number } {
  const expectsResponse = request.acks !== "none";
  let byteLength = 1 + uint32Size(correlation) + 1 + 1 + 1 + uint32Size(request.timeoutMs);
  const transaction = request.transaction && {
    id: utf8Bytes(request.transaction.transactionalId),
    protocol: request.transaction.protocol,
  };
  if (transaction !== undefined) byteLength += 1 + lengthSize(transaction.id.length) + 1 + 1;
  let attached = 0;
  for (const entry of request.entries) {
    byteLength += 1 + lengthSize(entrySize(entry));
    if (expectsResponse) attached += entry.batch.length - copiedSize(entry.batch.length);
  }
  const writer = new WireWriter(byteLength - attached);
  writer.tag(requestTag.correlation);
  writer.uint32(correlation);
  writer.tag(requestTag.acks);
  writer.uint32(transaction !== undefined && request.acks === "all" ? transactionalAcks : acksNumbers[request.acks]);
  writer.tag(requestTag.timeoutMs);
  writer.uint32(request.timeoutMs);
  if (transaction !== undefined) {
    writer.tag(requestTag.transactionalId);
    writer.bytes(transaction.id);
    writer.tag(requestTag.transactionProtocol);
    writer.uint32(transaction.protocol);
  }
  for (const entry of request.entries) {
    writer.tag(requestTag.entries);
    writer.uint32(entrySize(entry));
    writer.tag(entryTag.topicId);
    writer.bytes(topicIds.bytes(entry.id.topicId));
    writer.tag(entryTag.partition);
    writer.int32(entry.id.partition);
    if (entry.leaderEpoch !== undefined) {
      writer.tag(entryTag.leaderEpoch);
      writer.int32(entry.leaderEpoch);
    }
    writer.tag(entryTag.batch);
    writer.uint32(entry.batch.length);
    if (expectsResponse) writer.attach(entry.batch);
    else writer.raw(entry.batch);
  }
  return { message: writer.finish(), byteLength };
}

function entrySize(entry: ProduceEntry): number {
  const epoch = entry.leaderEpoch === undefined ? 0 : 1 + int32Size(entry.leaderEpoch);
  return 1 + lengthSize(16) + 1 + int32Size(entry.id.partition) + epoch + 1 + lengthSize(entry.batch.length);
}

export function encodeProduceResponse(response: ProduceResponse): {
  readonly message: OutgoingMessage;
  readonly byteLength: number;
} {
  const credit = response.creditBytes === 0 ? 0 : 1 + int64Size(response.creditBytes);
  const sizes = response.answers.map(answerSize);
  const size = sizes.reduce(addField, credit);
  const writer = new WireWriter(size);
  for (let index = 0; index < sizes.length; index += 1) {
    const answer = response.answers[index]!;
    writer.tag(responseTag.answers);
    writer.uint32(sizes[index]!);
    writer.tag(answerTag.correlation);
    writer.uint32(answer.correlation);
    for (const result of answer.results) {
      writer.tag(answerTag.results);
      writer.uint32(resultSize(result));
      encodeResult(writer, result);
    }
  }
  if (credit > 0) {
    writer.tag(responseTag.creditBytes);
    writer.int64(response.creditBytes);
  }
  return { message: writer.finish(), byteLength: size };
}

/** Adds a length-delimited field and its tag to a size. */
function addField(size: number, length: number): number {
  return size + 1 + lengthSize(length);
}

function answerSize({ correlation, results }: ProduceAnswer): number {
  return results.map(resultSize).reduce(addField, 1 + uint32Size(correlation));
}

function resultSize(result: ProduceResult): number {
  if (result.kind === "failed") {
    const { code, message, details } = result.failure;
    const detailsSize = details === undefined ? 0 : 1 + lengthSize(encodeErrorDetails(details).length);
    return 1 + int32Size(errorTable[code].code) + 1 + lengthSize(utf8Bytes(message).length) + detailsSize;
  }
  const time = result.appendTimeMs === undefined ? 0 : 1 + int64Size(result.appendTimeMs);
  return 1 + int64Size(result.baseOffset) + time + 1 + int64Size(result.logStart);
}

function encodeResult(writer: WireWriter, result: ProduceResult): void {
  if (result.kind === "failed") {
    writer.tag(resultTag.errorCode);
    writer.int32(errorTable[result.failure.code].code);
    writer.tag(resultTag.errorMessage);
    writer.bytes(utf8Bytes(result.failure.message));
    if (result.failure.details !== undefined) {
      writer.tag(resultTag.errorDetails);
      writer.bytes(encodeErrorDetails(result.failure.details));
    }
    return;
  }
  writer.tag(resultTag.baseOffset);
  writer.int64(result.baseOffset);
  if (result.appendTimeMs !== undefined) {
    writer.tag(resultTag.appendTimeMs);
    writer.int64(result.appendTimeMs);
  }
  writer.tag(resultTag.logStart);
  writer.int64(result.logStart);
}

/**
 * Decodes a produce response.
 * @throws {ClusterError} INVALID_REQUEST for a malformed message.
 */
export function decodeProduceResponse(message: Uint8Array): ProduceResponse {
  const reader = new WireReader(message);
  const answers: ProduceAnswer[] = [];
  let creditBytes = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case responseTag.answers: {
        const outer = reader.enter();
        answers.push(decodeAnswer(reader));
        reader.leave(outer);
        break;
      }
      case responseTag.creditBytes:
        creditBytes = checkRange(reader.uint64(), "credit_bytes");
        break;
      default:
        reader.skip(tag);
    }
  }
  return { answers, creditBytes };
}

function decodeAnswer(reader: WireReader): ProduceAnswer {
  const results: ProduceResult[] = [];
  let correlation = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case answerTag.correlation:
        correlation = reader.uint32();
        break;
      case answerTag.results: {
        const outer = reader.enter();
        results.push(decodeResult(reader));
        reader.leave(outer);
        break;
      }
      default:
        reader.skip(tag);
    }
  }
  return { correlation, results };
}

function decodeResult(reader: WireReader): ProduceResult {
  let errorCode = 0;
  let message = "";
  let details: ErrorDetails | undefined;
  let baseOffset = 0;
  let appendTimeMs: number | undefined;
  let logStart = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case resultTag.errorCode:
        errorCode = reader.int32();
        break;
      case resultTag.errorMessage:
        message = reader.text();
        break;
      case resultTag.errorDetails:
        details = decodeErrorDetails(reader.bytes());
        break;
      case resultTag.baseOffset:
        baseOffset = reader.int64();
        break;
      case resultTag.appendTimeMs:
        appendTimeMs = reader.int64();
        break;
      case resultTag.logStart:
        logStart = reader.int64();
        break;
      default:
        reader.skip(tag);
    }
  }
  if (errorCode !== 0) {
    const failure = { code: errorName(errorCode), message };
    details ??= releasedProduceDetails(failure);
    return { kind: "failed", failure: details === undefined ? failure : { ...failure, details } };
  }
  if (Number.isNaN(appendTimeMs)) throw new ClusterError("INVALID_REQUEST", "append_time_ms is beyond 2^53");
  return {
    kind: "stored",
    baseOffset: checkRange(baseOffset, "base_offset") as Offset,
    appendTimeMs,
    logStart: checkRange(logStart, "log_start_offset") as Offset,
  };
}

function checkRange(value: number, field: string): number {
  if (value >= 0) return value;
  throw new ClusterError("INVALID_REQUEST", `${field} is not in [0, 2^53)`);
}
