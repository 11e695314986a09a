// Decodes SubscribeRequest and encodes SubscribeResponse (records.proto). A record is encoded once
// for all of its subscribers.

import type { ConsumerRecord } from "@varve/client";
import type { StreamEvent } from "@varve/gateway";
import { ClusterError, isUtf8, type LogPlace, parseLogPlace } from "@varve/model";
import { WireReader } from "@varve/transport-grpc";
import protobuf from "protobufjs/minimal.js";
import { subscribeBytesMax } from "./limits.ts";
import { lengthTag, varintTag } from "./tags.ts";

export interface SubscribeRequest {
  readonly topics: readonly string[];
  readonly partitions: readonly number[] | undefined;
  readonly start: LogPlace;
  readonly cursor: string | undefined;
  readonly filter: string | undefined;
  /** The number of records after which the stream ends, or Infinity. */
  readonly limit: number;
  readonly asBytes: boolean;
}

/**
 * Decodes a Subscribe request from protobuf.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodeSubscribeRequest(message: Uint8Array, nowMs: number): SubscribeRequest {
  if (message.length > subscribeBytesMax)
    throw invalid(`the request has ${message.length} bytes, the limit is ${subscribeBytesMax}`);
  const reader = new WireReader(message);
  const topics: string[] = [];
  const partitions: number[] = [];
  let [start, cursor, filter] = ["", "", ""];
  let limit = 0;
  let asBytes = false;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === lengthTag(1)) topics.push(reader.text());
    else if (tag === lengthTag(2)) start = reader.text();
    else if (tag === lengthTag(3)) cursor = reader.text();
    else if (tag === lengthTag(4)) filter = reader.text();
    else if (tag === varintTag(5)) limit = reader.uint64();
    else if (tag === varintTag(6)) asBytes = reader.uint32() !== 0;
    else if (tag === varintTag(7)) partitions.push(reader.uint32());
    else if (tag === lengthTag(7))
      for (const packed = new WireReader(reader.bytes()); packed.more;) partitions.push(packed.uint32());
    else reader.skip(tag);
  }
  const parsed = parseLogPlace("start", start || "end", nowMs);
  if ("problem" in parsed) throw invalid(parsed.problem);
  return {
    topics,
    partitions: partitions.length === 0 ? undefined : partitions,
    start: parsed.place,
    cursor: cursor || undefined,
    filter: filter.trim() || undefined,
    limit: limit || Number.POSITIVE_INFINITY,
    asBytes,
  };
}

function invalid(message: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", message);
}

export function encodeSubscribeResponse(event: StreamEvent, cursor: string, asBytes: boolean): Uint8Array {
  const writer = protobuf.Writer.create();
  if (event.kind === "records") {
    for (const record of event.records)
      writer.uint32(lengthTag(1)).bytes(record.encoded(asBytes ? encodeAsBytes : encodeAsText));
  } else if (event.kind === "gap") {
    writer
      .uint32(lengthTag(3))
      .fork()
      .uint32(lengthTag(1))
      .string(event.topic)
      .uint32(varintTag(2))
      .int32(event.partition);
    writer
      .uint32(varintTag(3))
      .int64(event.from)
      .uint32(varintTag(4))
      .int64(event.to)
      .uint32(lengthTag(5))
      .string(event.reason)
      .ldelim();
  } else if (event.kind === "topic") {
    writer
      .uint32(lengthTag(4))
      .fork()
      .uint32(lengthTag(1))
      .string(event.topic)
      .uint32(lengthTag(2))
      .string(event.change)
      .ldelim();
  }
  return writer.uint32(lengthTag(2)).string(cursor).finish();
}

function encodeAsBytes(record: ConsumerRecord): Uint8Array {
  return encodeRecord(record, () => false);
}

function encodeAsText(record: ConsumerRecord): Uint8Array {
  return encodeRecord(record, isUtf8);
}

function encodeRecord(record: ConsumerRecord, isText: (bytes: Uint8Array) => boolean): Uint8Array {
  const writer = protobuf.Writer.create();
  // The bytes form of a field has the number after its text form.
  const writeField = (textField: number, bytes: Uint8Array | null) => {
    if (bytes !== null) writer.uint32(lengthTag(isText(bytes) ? textField : textField + 1)).bytes(bytes);
  };
  writeField(1, record.key);
  writeField(3, record.value);
  for (const { key, value } of record.headers) {
    writer.uint32(lengthTag(5)).fork().uint32(lengthTag(1)).string(key);
    writeField(3, value);
    writer.ldelim();
  }
  writer.uint32(varintTag(6)).int32(record.partition).uint32(varintTag(7)).int64(record.timestamp);
  return writer.uint32(varintTag(8)).int64(record.offset).uint32(lengthTag(9)).string(record.topic).finish();
}
