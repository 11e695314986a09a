// Turns records of any producer into what a consumer receives. Format: docs/formats/pulsar.md.

import { FrameError } from "@varve/listener";
import { decodeUtf8, encodeUtf8, isQueueHeader, isSameList, isUtf8, toBase64 } from "@varve/model";
import type { LogRecord } from "@varve/record";
import { pulsarFramePaddingBytes, pulsarHeadBytesMax, pulsarMessageBytesMax, pulsarPropertiesMax } from "../limits.ts";
import type { Entry, OutgoingEntry } from "../wire/frames.ts";
import { type EntryMetadata, memberMetadata, type StoredMetadata, storedMetadata } from "../wire/metadata.ts";
import { decode, Writer } from "../wire/protobuf.ts";
import { isOpaque, metadataHeader } from "./incoming.ts";

export interface Message extends Entry {
  readonly offset: number;
  /** The record's key. */
  readonly key: Uint8Array | null;
  /** The message's index in its producer's batch. The batch size is 1 if there was none. */
  readonly batchIndex: number;
  readonly batchSize: number;
  /** An upper bound on the message's size in a frame. */
  readonly bytes: number;
}

/** The bytes that are allowed for the numbers and tags in a message's metadata. */
const fixedBytes = 192;
const propertyFramingBytes = 12;
const entryBytesMax = pulsarMessageBytesMax + pulsarFramePaddingBytes / 2;
/**
 * The payload size of each chunk of an oversized message. It leaves space for the largest key, properties and
 * stored metadata.
 */
const chunkBytes = 1_048_576;
const foreignProducer = encodeUtf8("varve");
const memberWriter = new Writer(65_536);
const noBytes = new Uint8Array(0);

/** Decodes the Pulsar metadata in a record's header. Undefined if there is none, or it is malformed. */
export function storedMetadataOf({ headers }: LogRecord): { stored: StoredMetadata; bytes: number } | undefined {
  const value = headers.findLast(({ key }) => key === metadataHeader)?.value;
  if (value === undefined || value === null || value.length > pulsarHeadBytesMax) return undefined;
  try {
    return { stored: decode(storedMetadata, value), bytes: value.length };
  } catch (error) {
    if (error instanceof FrameError) return undefined;
    throw error;
  }
}

export function messageOf(record: LogRecord): Message {
  const { offset, timestamp, value } = record;
  const found = storedMetadataOf(record);
  const stored = found?.stored ?? { producerName: foreignProducer, sequenceId: offset };
  const { batchIndex = 0, batchSize = 1 } = stored;
  const payload = value ?? noBytes;
  const metadata = stored as EntryMetadata;
  metadata.publishTime = Math.max(0, timestamp);
  if (value === null) metadata.isValueNull = true;
  if (!isOpaque(stored)) metadata.uncompressedSize = payload.length;
  const key = record.key !== null && record.key.length <= pulsarHeadBytesMax ? record.key : null;
  if (key !== null) {
    if (!metadata.isKeyBase64 && !(key.every((byte) => byte < 128) || isUtf8(key))) metadata.isKeyBase64 = true;
    metadata.key = metadata.isKeyBase64 ? encodeUtf8(toBase64(key)) : key;
  }
  const headBytes = fixedBytes + (found?.bytes ?? 0) + (metadata.key?.length ?? 0) + addProperties(metadata, record);
  return { offset, key, batchIndex, batchSize, metadata, payload, bytes: headBytes + payload.length };
}

/**
 * Adds a record's headers to a message as properties, except those beyond a message's limits.
 * @returns their size.
 */
function addProperties(metadata: EntryMetadata, { headers }: LogRecord): number {
  let bytes = 0;
  for (const header of headers) {
    const { key } = header;
    if (key.startsWith("varve.via.") || isQueueHeader(key)) continue;
    const value = decodeUtf8(header.value ?? noBytes);
    const size = propertyFramingBytes + utf8Length(key) + utf8Length(value);
    metadata.properties ??= [];
    if (bytes + size > pulsarHeadBytesMax || metadata.properties.length >= pulsarPropertiesMax) continue;
    metadata.properties.push({ key, value });
    bytes += size;
  }
  return bytes;
}

function utf8Length(text: string): number {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > 127) return encodeUtf8(text).length;
  return text.length;
}

/** Whether the messages fit into one frame. */
export function fitsFrame(bytes: number): boolean {
  return bytes <= entryBytesMax;
}

/** Splits a message that a client would reject as too large into chunks, each with the message's id. */
export function* chunksOf({ metadata, payload, offset }: Message): Generator<Entry, void> {
  const chunkCount = Math.ceil(payload.length / chunkBytes);
  const chunked = { chunkedMessageId: encodeUtf8(`varve-${offset}`), chunkCount, chunkedBytes: payload.length };
  for (let chunkIndex = 0; chunkIndex < chunkCount; chunkIndex += 1) {
    const chunk = payload.subarray(chunkIndex * chunkBytes, (chunkIndex + 1) * chunkBytes);
    yield { metadata: { ...metadata, ...chunked, chunkIndex }, payload: chunk };
  }
}

/** Restores a producer's batch, or a part of one, without its compression. */
export function batchOf(messages: readonly Message[]): OutgoingEntry {
  const parts: Uint8Array[] = [];
  let uncompressedSize = 0;
  for (const { metadata, payload } of messages) {
    const { properties, key, eventTime, isKeyBase64, orderingKey, sequenceId, isValueNull, isKeyNull } = metadata;
    const payloadSize = payload.length;
    memberWriter.sized(memberMetadata, {
      properties,
      key,
      payloadSize,
      eventTime,
      isKeyBase64,
      orderingKey,
      sequenceId,
      isValueNull,
      isKeyNull,
    });
    uncompressedSize += memberWriter.length + payloadSize;
    parts.push(memberWriter.take(), payload);
  }
  const { producerName, sequenceId, publishTime, schemaVersion } = messages[0]!.metadata;
  const messageCount = messages.length;
  return {
    metadata: { producerName, sequenceId, publishTime, schemaVersion, messageCount, uncompressedSize },
    payload: parts,
  };
}

/** Whether `next` followed `last` in its producer's batch. */
export function continuesBatch(last: Message, next: Message): boolean {
  return (
    next.offset === last.offset + 1 &&
    next.batchIndex === last.batchIndex + 1 &&
    next.batchSize === last.batchSize &&
    isSame(next.metadata.producerName, last.metadata.producerName) &&
    isSame(next.metadata.schemaVersion, last.metadata.schemaVersion)
  );
}

function isSame(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === other || (one !== undefined && other !== undefined && isSameList(one, other));
}

/** Groups the messages of each batch that is whole and fits into a frame. Every other message comes alone. */
export function* groupByBatch(records: Iterable<LogRecord>): Generator<readonly Message[], void> {
  let group: Message[] = [];
  let bytes = 0;
  for (const record of records) {
    const message = messageOf(record);
    const [first] = group;
    const continues =
      message.batchIndex === group.length &&
      message.batchSize === first?.batchSize &&
      message.offset === first.offset + group.length &&
      fitsFrame(bytes + message.bytes);
    if (!continues) {
      for (const single of group) yield [single];
      [group, bytes] = [[], 0];
    }
    group.push(message);
    bytes += message.bytes;
    if (group.length < message.batchSize && (continues || message.batchIndex === 0)) continue;
    yield group;
    [group, bytes] = [[], 0];
  }
  for (const single of group) yield [single];
}
