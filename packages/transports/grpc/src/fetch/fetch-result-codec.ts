// The custom protobuf codec for one partition's result in a fetch response.

import type { AbortedTransaction, FetchResult } from "@varve/api";
import { ClusterError, errorName, errorTable, type NodeId, type Offset } from "@varve/model";
import type { WireReader } from "../wire/wire-reader.ts";
import type { WireWriter } from "../wire/wire-writer.ts";

const noBytes = new Uint8Array(0);

/** Protobuf tags: field number * 8 + wire type. */
const resultTag = {
  errorCode: 8,
  errorMessage: 18,
  highWatermark: 24,
  logStart: 32,
  resumeAt: 40,
  batches: 50,
  lastStableOffset: 56,
  aborted: 66,
  preferredReplica: 72,
} as const;
const abortedTag = { producerId: 8, firstOffset: 16 } as const;

export function encodeResult(writer: WireWriter, result: FetchResult): void {
  if (result.kind === "failed") {
    writer.int64(resultTag.errorCode, errorTable[result.failure.code].code);
    writer.text(resultTag.errorMessage, result.failure.message);
  }
  if (result.highWatermark !== undefined) writer.int64(resultTag.highWatermark, result.highWatermark);
  if (result.logStart !== undefined) writer.int64(resultTag.logStart, result.logStart);
  if (result.kind === "failed") {
    if (result.resumeAt !== undefined) writer.int64(resultTag.resumeAt, result.resumeAt);
    return;
  }
  if (result.lastStableOffset !== undefined) writer.int64(resultTag.lastStableOffset, result.lastStableOffset);
  if (result.aborted !== undefined) for (const aborted of result.aborted) encodeAborted(writer, aborted);
  if (result.preferredReplica !== undefined) writer.int64(resultTag.preferredReplica, result.preferredReplica);
  if (result.byteLength > 0) writer.attach(resultTag.batches, result.chunks);
}

function encodeAborted(writer: WireWriter, { producerId, firstOffset }: AbortedTransaction): void {
  const start = writer.enter(resultTag.aborted);
  writer.int64(abortedTag.producerId, producerId);
  writer.int64(abortedTag.firstOffset, firstOffset);
  writer.leave(start);
}

export function decodeResult(reader: WireReader): FetchResult {
  let errorCode = 0;
  let message = "";
  let highWatermark: Offset | undefined;
  let logStart: Offset | undefined;
  let resumeAt: Offset | undefined;
  let lastStableOffset: Offset | undefined;
  let aborted: AbortedTransaction[] | undefined;
  let preferredReplica: NodeId | undefined;
  let batches: Uint8Array = noBytes;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case resultTag.errorCode:
        errorCode = reader.int32();
        break;
      case resultTag.errorMessage:
        message = reader.text();
        break;
      case resultTag.highWatermark:
        highWatermark = readOffset(reader, "high_watermark");
        break;
      case resultTag.logStart:
        logStart = readOffset(reader, "log_start_offset");
        break;
      case resultTag.resumeAt:
        resumeAt = readOffset(reader, "resume_at_offset");
        break;
      case resultTag.lastStableOffset:
        lastStableOffset = readOffset(reader, "last_stable_offset");
        break;
      case resultTag.aborted:
        aborted ??= [];
        aborted.push(decodeAborted(reader));
        break;
      case resultTag.preferredReplica:
        preferredReplica = reader.int32() as NodeId;
        break;
      case resultTag.batches:
        batches = reader.bytes();
        break;
      default:
        reader.skip(tag);
    }
  }
  const zero = 0 as Offset;
  if (errorCode === 0) {
    const chunks = batches.length === 0 ? [] : [batches];
    return {
      kind: "batches",
      highWatermark: highWatermark ?? zero,
      logStart: logStart ?? zero,
      chunks,
      byteLength: batches.length,
      ...(lastStableOffset === undefined ? {} : { lastStableOffset }),
      ...(aborted === undefined ? {} : { aborted }),
      ...(preferredReplica === undefined ? {} : { preferredReplica }),
    };
  }
  return {
    kind: "failed",
    failure: { code: errorName(errorCode), message },
    ...(highWatermark === undefined ? {} : { highWatermark }),
    ...(logStart === undefined ? {} : { logStart }),
    ...(resumeAt === undefined ? {} : { resumeAt }),
  };
}

function decodeAborted(reader: WireReader): AbortedTransaction {
  const outer = reader.enter();
  let producerId = 0;
  let firstOffset = 0 as Offset;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === abortedTag.producerId) producerId = readOffset(reader, "producer_id");
    else if (tag === abortedTag.firstOffset) firstOffset = readOffset(reader, "first_offset");
    else reader.skip(tag);
  }
  reader.leave(outer);
  return { producerId, firstOffset };
}

function readOffset(reader: WireReader, field: string): Offset {
  const value = reader.int64();
  if (value >= 0) return value as Offset;
  throw new ClusterError("INVALID_REQUEST", `${field} is not in [0, 2^53)`);
}
