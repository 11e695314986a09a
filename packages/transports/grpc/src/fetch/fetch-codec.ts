// Custom protobuf codecs for the fetch messages of data.proto. They avoid copying batches.

import type { FetchEntry, FetchRequest, FetchResult } from "@varve/api";
import { ClusterError, type Failure, type Offset, type TopicId, type TopicIds } from "@varve/model";
import type { OutgoingMessage } from "@varve/runtime";
import { entriesMax, fetchBytesMax, fetchWaitMsMax } from "../limits.ts";
import { invalid, repeatedPartition } from "../server/request-validation.ts";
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
import { decodeResult, encodeResult, resultSize } from "./fetch-result-codec.ts";
import { type Run, readRun, runsSize, runsTag, writeRuns } from "./runs.ts";

/**
 * A decoded message of a fetch stream's client: a grant of flow-control credit, a valid request, or an invalid
 * request whose entries all fail. Entries that repeat the previous request are left out, and `runs` says which.
 */
export type DecodedFetch =
  | { readonly kind: "credit"; readonly creditBytes: number }
  | {
      readonly kind: "request";
      readonly correlation: number;
      readonly creditBytes: number;
      readonly request: FetchRequest;
      readonly runs?: readonly Run[];
    }
  | {
      readonly kind: "invalid";
      readonly correlation: number;
      readonly creditBytes: number;
      readonly entries: readonly FetchEntry[];
      readonly runs?: readonly Run[];
      readonly failure: Failure;
    };

export interface FetchResponse {
  readonly correlation: number;
  /**
   * One result per entry, in request order. Results that repeat the previous response are left out, and `runs`
   * says which.
   */
  readonly results: readonly FetchResult[];
  readonly runs?: readonly Run[];
}

const invalidTopicId = "" as TopicId;

/** Protobuf tags: field number * 8 + wire type. */
const requestTag = {
  correlation: 8,
  maxWaitMs: 16,
  minBytes: 24,
  maxBytes: 32,
  entries: 42,
  creditBytes: 48,
  readCommitted: 56,
  rack: 66,
} as const;
const entryTag = { topicId: 10, partition: 16, from: 24, maxBytes: 32, leaderEpoch: 40, leaderOnly: 48 } as const;
const responseTag = { correlation: 8, results: 18 } as const;

/**
 * Decodes a message of a fetch stream's client.
 * @throws {ClusterError} INVALID_REQUEST if malformed or over `entriesMax` entries.
 */
export function decodeFetchRequest(message: Uint8Array, topicIds: TopicIds): DecodedFetch {
  const reader = new WireReader(message);
  const entries: FetchEntry[] = [];
  let correlation = 0;
  let maxWaitMs = 0;
  let minBytes = 0;
  let maxBytes = 0;
  let creditBytes = 0;
  let isReadCommitted = false;
  let rack = "";
  let usesRuns = false;
  const runs: Run[] = [];
  let failure: Failure | undefined;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case requestTag.correlation:
        correlation = reader.uint32();
        break;
      case requestTag.maxWaitMs:
        maxWaitMs = reader.uint32();
        break;
      case requestTag.minBytes:
        minBytes = reader.uint32();
        break;
      case requestTag.maxBytes:
        maxBytes = reader.uint32();
        break;
      case requestTag.readCommitted:
        isReadCommitted = reader.uint64() !== 0;
        break;
      case runsTag.usesRuns:
        usesRuns = reader.uint64() !== 0;
        break;
      case runsTag.runs:
        readRun(reader, runs);
        break;
      case requestTag.rack:
        rack = reader.text();
        break;
      case requestTag.entries: {
        if (entries.length === entriesMax)
          throw new ClusterError("INVALID_REQUEST", `more than ${entriesMax} entries in a fetch request`);
        const outer = reader.enter();
        const entry = decodeEntry(reader, topicIds);
        reader.leave(outer);
        if (entry.id.topicId === invalidTopicId)
          failure ??= invalid(`entry ${entries.length}: a topic id must have 16 bytes`);
        if (!(entry.from >= 0)) failure ??= invalid(`entry ${entries.length}: from_offset is not in [0, 2^53)`);
        entries.push(entry);
        break;
      }
      case requestTag.creditBytes: {
        // Clamp a grant beyond 2^53 instead of rejecting it.
        const granted = reader.uint64();
        creditBytes = Number.isNaN(granted) ? Number.MAX_SAFE_INTEGER : granted;
        break;
      }
      default:
        reader.skip(tag);
    }
  }
  if (entries.length === 0 && !usesRuns) return { kind: "credit", creditBytes };
  failure ??= repeatedPartition(entries);
  if (failure !== undefined)
    return { kind: "invalid", correlation, creditBytes, entries, failure, ...(usesRuns && { runs }) };
  const request = {
    maxWaitMs: Math.min(maxWaitMs, fetchWaitMsMax),
    minBytes,
    maxBytes: Math.min(maxBytes, fetchBytesMax),
    entries,
    ...(rack === "" ? {} : { rack }),
  };
  return {
    kind: "request",
    correlation,
    creditBytes,
    request: isReadCommitted ? { ...request, isolation: "read-committed" } : request,
    ...(usesRuns && { runs }),
  };
}

function decodeEntry(reader: WireReader, topicIds: TopicIds): FetchEntry {
  let topicId: TopicId | undefined;
  let partition = 0;
  let from = 0;
  let maxBytes = 0;
  let leaderEpoch: number | undefined;
  let isLeaderOnly = false;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case entryTag.topicId:
        topicId = reader.topicId(topicIds);
        break;
      case entryTag.partition:
        partition = reader.int32();
        break;
      case entryTag.from:
        from = reader.int64();
        break;
      case entryTag.maxBytes:
        maxBytes = reader.uint32();
        break;
      case entryTag.leaderEpoch:
        leaderEpoch = reader.int32();
        break;
      case entryTag.leaderOnly:
        isLeaderOnly = reader.uint64() !== 0;
        break;
      default:
        reader.skip(tag);
    }
  }
  const entry = { id: { topicId: topicId ?? invalidTopicId, partition }, from: from as Offset, maxBytes, leaderEpoch };
  return isLeaderOnly ? { ...entry, isLeaderOnly } : entry;
}

/** Encodes a fetch request. One without entries only grants credit and gets no response. */
export function encodeFetchRequest(
  correlation: number,
  request: FetchRequest,
  creditBytes: number,
  topicIds: TopicIds,
  runs?: readonly Run[],
): OutgoingMessage {
  let size = 1 + uint32Size(correlation) + 1 + uint32Size(request.maxWaitMs) + 1 + uint32Size(request.minBytes);
  size += 1 + uint32Size(request.maxBytes) + runsSize(runs);
  for (const entry of request.entries) size += 1 + lengthSize(entrySize(entry));
  if (creditBytes > 0) size += 1 + int64Size(creditBytes);
  if (request.isolation === "read-committed") size += 1 + 1;
  const rack = request.rack === undefined ? undefined : utf8Bytes(request.rack);
  if (rack !== undefined) size += 1 + lengthSize(rack.length);
  const writer = new WireWriter(size);
  writer.tag(requestTag.correlation);
  writer.uint32(correlation);
  writer.tag(requestTag.maxWaitMs);
  writer.uint32(request.maxWaitMs);
  writer.tag(requestTag.minBytes);
  writer.uint32(request.minBytes);
  writer.tag(requestTag.maxBytes);
  writer.uint32(request.maxBytes);
  for (const entry of request.entries) {
    writer.tag(requestTag.entries);
    writer.uint32(entrySize(entry));
    writer.tag(entryTag.topicId);
    writer.bytes(topicIds.bytes(entry.id.topicId));
    writer.tag(entryTag.partition);
    writer.int32(entry.id.partition);
    writer.tag(entryTag.from);
    writer.int64(entry.from);
    writer.tag(entryTag.maxBytes);
    writer.uint32(entry.maxBytes);
    if (entry.leaderEpoch !== undefined) {
      writer.tag(entryTag.leaderEpoch);
      writer.int32(entry.leaderEpoch);
    }
    if (entry.isLeaderOnly) {
      writer.tag(entryTag.leaderOnly);
      writer.uint32(1);
    }
  }
  if (creditBytes > 0) {
    writer.tag(requestTag.creditBytes);
    writer.int64(creditBytes);
  }
  if (request.isolation === "read-committed") {
    writer.tag(requestTag.readCommitted);
    writer.uint32(1);
  }
  if (rack !== undefined) {
    writer.tag(requestTag.rack);
    writer.bytes(rack);
  }
  writeRuns(writer, runs);
  return writer.finish();
}

function entrySize(entry: FetchEntry): number {
  const epoch = entry.leaderEpoch === undefined ? 0 : 1 + int32Size(entry.leaderEpoch);
  return (
    1 +
    lengthSize(16) +
    1 +
    int32Size(entry.id.partition) +
    1 +
    int64Size(entry.from) +
    1 +
    uint32Size(entry.maxBytes) +
    epoch +
    (entry.isLeaderOnly ? 2 : 0)
  );
}

/** Encodes a fetch response. The returned message references large batches instead of copying them. */
export function encodeFetchResponse(response: FetchResponse): {
  readonly message: OutgoingMessage;
  readonly byteLength: number;
} {
  let byteLength = 1 + uint32Size(response.correlation) + runsSize(response.runs);
  let attached = 0;
  for (const result of response.results) {
    byteLength += 1 + lengthSize(resultSize(result));
    if (result.kind === "batches") for (const { length } of result.chunks) attached += length - copiedSize(length);
  }
  const size = byteLength - attached;
  const writer = new WireWriter(size);
  writer.tag(responseTag.correlation);
  writer.uint32(response.correlation);
  writeRuns(writer, response.runs);
  for (const result of response.results) {
    writer.tag(responseTag.results);
    writer.uint32(resultSize(result));
    encodeResult(writer, result);
  }
  return { message: writer.finish(), byteLength };
}

/**
 * Decodes a fetch response, and takes ownership of `message`: the batches are views into it.
 * @throws {ClusterError} INVALID_REQUEST for a malformed message.
 */
export function decodeFetchResponse(message: Uint8Array): FetchResponse {
  const reader = new WireReader(message);
  const results: FetchResult[] = [];
  const runs: Run[] = [];
  let usesRuns = false;
  let correlation = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case responseTag.correlation:
        correlation = reader.uint32();
        break;
      case runsTag.usesRuns:
        usesRuns = reader.uint64() !== 0;
        break;
      case runsTag.runs:
        readRun(reader, runs);
        break;
      case responseTag.results: {
        const outer = reader.enter();
        results.push(decodeResult(reader));
        reader.leave(outer);
        break;
      }
      default:
        reader.skip(tag);
    }
  }
  return usesRuns ? { correlation, results, runs } : { correlation, results };
}
