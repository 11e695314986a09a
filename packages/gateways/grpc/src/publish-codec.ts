// Decodes PublishRequest and encodes PublishResponse (records.proto). Unlike a generated decoder, this
// one stops at the limits, yields to the event loop, and leaves text as the bytes that arrived.

import { DeliveryError } from "@varve/client";
import { type Delivery, type GatewayRecord, RecordError, recordHeadersMax } from "@varve/gateway";
import { ClusterError, decodeUtf8, errorTable } from "@varve/model";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { WireReader } from "@varve/transport-grpc";
import protobuf from "protobufjs/minimal.js";
import { publishHeadersMax, publishRecordsMax } from "./limits.ts";
import { namedMessage } from "./named-status.ts";
import { lengthTag, varintTag } from "./tags.ts";

export interface PublishRequest {
  readonly topic: string;
  /** The records to publish. Their keys and values are views into the request message. */
  readonly records: readonly GatewayRecord[];
  readonly headerCount: number;
}

type Header = readonly [name: string, value: Uint8Array | null];

/** How many records are decoded between two checks of the clock. */
const sliceRecords = 64;
const errorCharactersMax = 300;

/**
 * Decodes a Publish request from protobuf.
 * @throws {ClusterError} INVALID_REQUEST, or a `RecordError`.
 */
export async function decodePublishRequest(message: Uint8Array, clock: Clock): Promise<PublishRequest> {
  const reader = new WireReader(message);
  const slicer = new TimeSlicer(clock);
  const records: GatewayRecord[] = [];
  let topic: Uint8Array | undefined;
  let headerCount = 0;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === lengthTag(1)) {
      topic = reader.bytes();
    } else if (tag === lengthTag(2)) {
      if (records.length === publishRecordsMax) throw tooMany(`${publishRecordsMax} records`);
      const record = readRecord(reader, records.length);
      headerCount += record.headers.length;
      if (headerCount > publishHeadersMax) throw tooMany(`${publishHeadersMax} headers`);
      if (records.push(record) % sliceRecords === 0 && slicer.shouldYield) await slicer.yieldNow();
    } else {
      reader.skip(tag);
    }
  }
  if (!topic?.length) throw new ClusterError("INVALID_REQUEST", "the request names no topic");
  if (records.length === 0) throw new ClusterError("INVALID_REQUEST", "the request has no records");
  // Any longer name is invalid, and would be copied to the audit log.
  return { topic: decodeUtf8(topic.subarray(0, 256)), records, headerCount };
}

function tooMany(limit: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `the request has more than ${limit}; split it`);
}

function readRecord(reader: WireReader, index: number): GatewayRecord & { readonly headers: readonly Header[] } {
  const outer = reader.enter();
  const headers: Header[] = [];
  let key: Uint8Array | null = null;
  let value: Uint8Array | null = null;
  let partition: number | undefined;
  let timestamp: number | undefined;
  let delayMs: number | undefined;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === lengthTag(1) || tag === lengthTag(2)) key = reader.bytes();
    else if (tag === lengthTag(3) || tag === lengthTag(4)) value = reader.bytes();
    else if (tag === lengthTag(5)) headers.push(readHeader(reader));
    else if (tag === varintTag(6)) partition = atLeast(0, reader.int32(), "partition", index);
    else if (tag === varintTag(7)) timestamp = atLeast(-1, reader.int64(), "timestamp", index);
    else if (tag === varintTag(8)) delayMs = atLeast(0, reader.int64(), "delay_ms", index);
    else reader.skip(tag);
    if (headers.length > recordHeadersMax)
      throw new RecordError("INVALID_RECORD", index, `it has more than ${recordHeadersMax} headers`);
  }
  reader.leave(outer);
  return { key, value, headers, partition, timestamp, delayMs };
}

function atLeast(min: number, value: number, field: string, index: number): number {
  if (value >= min) return value;
  throw new RecordError("INVALID_RECORD", index, `its ${field} must be at least ${min} and below 2^53`);
}

function readHeader(reader: WireReader): Header {
  const outer = reader.enter();
  let name = "";
  let value: Uint8Array | null = null;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === lengthTag(1)) name = reader.text();
    else if (tag === lengthTag(3) || tag === lengthTag(4)) value = reader.bytes();
    else reader.skip(tag);
  }
  reader.leave(outer);
  return [name, value];
}

export function encodePublishResponse(deliveries: readonly Delivery[]): Uint8Array {
  const writer = protobuf.Writer.create();
  let failed = 0;
  for (const delivery of deliveries) {
    writer.uint32(lengthTag(1)).fork();
    if (delivery.partition !== undefined) writer.uint32(varintTag(1)).int32(delivery.partition);
    if (delivery instanceof DeliveryError) {
      failed += 1;
      writer.uint32(lengthTag(3)).fork();
      writer.uint32(varintTag(1)).int32(errorTable[delivery.code].code);
      writer.uint32(lengthTag(2)).string(namedMessage(delivery).slice(0, errorCharactersMax));
      writer.ldelim();
      writer.uint32(varintTag(4)).bool(delivery.outcome === "unknown");
    } else if (delivery.offset !== undefined) {
      writer.uint32(varintTag(2)).int64(delivery.offset);
    }
    writer.ldelim();
  }
  return writer.uint32(varintTag(2)).uint32(failed).finish();
}
