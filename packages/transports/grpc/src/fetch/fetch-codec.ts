// Custom protobuf codecs for the fetch messages of data.proto. They avoid copying batches.

import type { FetchEntry, FetchRequest, FetchResult } from "@varve/api";
import { ClusterError, type Failure, type Offset, type TopicId, type TopicIds } from "@varve/model";
import type { OutgoingMessage } from "@varve/runtime";
import { entriesMax, fetchBytesMax, fetchWaitMsMax } from "../limits.ts";
import { invalid, repeatedPartition } from "../wire/request-validation.ts";
import { WireReader } from "../wire/wire-reader.ts";
import { type EncodedMessage, WireWriter } from "../wire/wire-writer.ts";
import { decodeResult, encodeResult } from "./fetch-result-codec.ts";
import { type RepeatedRun, readRun, runsTag, writeRuns } from "./repeated-runs.ts";

/**
 * A decoded message of a fetch stream's client: a grant of flow-control credit, which may also stop a
 * fetch; a valid request; or an invalid request whose entries all fail. Entries that repeat the previous request are
 * left out, and `runs` says which.
 */
export type DecodedFetch =
  | { readonly kind: "credit"; readonly creditBytes: number; readonly stoppedCorrelation?: number }
  | {
      readonly kind: "request";
      readonly correlation: number;
      readonly creditBytes: number;
      readonly request: FetchRequest;
      readonly isStanding?: true;
      readonly runs?: readonly RepeatedRun[];
    }
  | {
      readonly kind: "invalid";
      readonly correlation: number;
      readonly creditBytes: number;
      readonly entries: readonly FetchEntry[];
      readonly runs?: readonly RepeatedRun[];
      readonly failure: Failure;
    };

export interface FetchResponse {
  readonly correlation: number;
  /**
   * One result per entry, in request order. Results that repeat the previous response are left out, and `runs`
   * says which.
   */
  readonly results: readonly FetchResult[];
  readonly runs?: readonly RepeatedRun[];
  /** Whether the request is a standing fetch that goes on after this response. */
  readonly continues?: boolean;
}

/** What a fetch stream adds to a request. */
export interface FetchExtras {
  readonly runs?: readonly RepeatedRun[] | undefined;
  /** Makes the request a standing fetch or, without entries, stops a fetch. */
  readonly flag?: "standing" | "stop" | undefined;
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
  standing: 96,
  stop: 104,
} as const;
const entryTag = {
  topicId: 10,
  partition: 16,
  from: 24,
  maxBytes: 32,
  leaderEpoch: 40,
  leaderOnly: 48,
  keyHash: 56,
} as const;
const responseTag = { correlation: 8, results: 18, continues: 96 } as const;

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
  let isStanding = false;
  let isStop = false;
  let usesRuns = false;
  const runs: RepeatedRun[] = [];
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
      case requestTag.standing:
        isStanding = reader.uint64() !== 0;
        break;
      case requestTag.stop:
        isStop = reader.uint64() !== 0;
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
  if (entries.length === 0 && (!usesRuns || isStop))
    return { kind: "credit", creditBytes, ...(isStop && { stoppedCorrelation: correlation }) };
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
    ...(isStanding && { isStanding }),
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
  let keyHash: number | undefined;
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
      case entryTag.keyHash:
        keyHash = reader.uint32();
        break;
      default:
        reader.skip(tag);
    }
  }
  const entry = { id: { topicId: topicId ?? invalidTopicId, partition }, from: from as Offset, maxBytes, leaderEpoch };
  const keyed = keyHash === undefined ? entry : { ...entry, keyHash };
  return isLeaderOnly ? { ...keyed, isLeaderOnly } : keyed;
}

/** Encodes a fetch request. One without entries gets no response. */
export function encodeFetchRequest(
  correlation: number,
  request: FetchRequest,
  creditBytes: number,
  topicIds: TopicIds,
  { runs, flag }: FetchExtras = {},
): OutgoingMessage {
  const writer = new WireWriter();
  writer.uint32(requestTag.correlation, correlation);
  writer.uint32(requestTag.maxWaitMs, request.maxWaitMs);
  writer.uint32(requestTag.minBytes, request.minBytes);
  writer.uint32(requestTag.maxBytes, request.maxBytes);
  for (const entry of request.entries) {
    const start = writer.enter(requestTag.entries);
    writer.bytes(entryTag.topicId, topicIds.bytes(entry.id.topicId));
    writer.int64(entryTag.partition, entry.id.partition);
    writer.int64(entryTag.from, entry.from);
    writer.uint32(entryTag.maxBytes, entry.maxBytes);
    if (entry.leaderEpoch !== undefined) writer.int64(entryTag.leaderEpoch, entry.leaderEpoch);
    if (entry.isLeaderOnly) writer.uint32(entryTag.leaderOnly, 1);
    // A hash of 0 is left out, which costs its reader only the speed.
    if (entry.keyHash) writer.uint32(entryTag.keyHash, entry.keyHash);
    writer.leave(start);
  }
  if (creditBytes > 0) writer.int64(requestTag.creditBytes, creditBytes);
  if (request.isolation === "read-committed") writer.uint32(requestTag.readCommitted, 1);
  if (request.rack !== undefined) writer.text(requestTag.rack, request.rack);
  writeRuns(writer, runs);
  if (flag !== undefined) writer.uint32(requestTag[flag], 1);
  return writer.finish().message;
}

/** Encodes a fetch response. The returned message references large batches instead of copying them. */
export function encodeFetchResponse({ correlation, results, runs, continues }: FetchResponse): EncodedMessage {
  const writer = new WireWriter();
  writer.uint32(responseTag.correlation, correlation);
  writeRuns(writer, runs);
  for (const result of results) {
    const start = writer.enter(responseTag.results);
    encodeResult(writer, result);
    writer.leave(start);
  }
  if (continues) writer.uint32(responseTag.continues, 1);
  return writer.finish();
}

/**
 * Decodes a fetch response, and takes ownership of `message`: the batches are views into it.
 * @throws {ClusterError} INVALID_REQUEST for a malformed message.
 */
export function decodeFetchResponse(message: Uint8Array): FetchResponse {
  const reader = new WireReader(message);
  const results: FetchResult[] = [];
  const runs: RepeatedRun[] = [];
  let usesRuns = false;
  let continues = false;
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
      case responseTag.continues:
        continues = reader.uint64() !== 0;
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
  return { correlation, results, ...(usesRuns && { runs }), ...(continues && { continues }) };
}
