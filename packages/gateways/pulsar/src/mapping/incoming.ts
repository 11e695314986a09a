// Turns what a producer sends into records, one per message. Format: docs/formats/pulsar.md.

import { FrameError } from "@varve/listener";
import { type Compression, DecompressionError, fromBase64, queueHeaders, subjectOfBytes } from "@varve/model";
import { batchHeaderBytes, type HeaderField, recordBytesBound } from "@varve/record";
import { notAllowed } from "../errors.ts";
import { pulsarBatchBytesMax, pulsarPropertiesMax } from "../limits.ts";
import { type Entry, endOfSized } from "../wire/frames.ts";
import {
  type EntryMetadata,
  type MemberMetadata,
  memberMetadata,
  type Property,
  type StoredMetadata,
  storedMetadata,
} from "../wire/metadata.ts";
import { decode, type Long, Writer } from "../wire/protobuf.ts";

export const metadataHeader = "varve.via.pulsar.metadata";

export interface NewRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly HeaderField[];
}

export interface NewRecords {
  readonly records: readonly NewRecord[];
  /** An upper bound on the records' size in a batch. */
  readonly bytes: number;
}

export interface Origin {
  readonly producerName: Uint8Array;
  readonly sequenceId: Long;
  /** The sequence id of the entry's last message. */
  readonly highestSequenceId: Long;
  readonly isUnordered: true | undefined;
}

/** Pulsar's compression codecs, in the order of their numbers on the wire, starting at 1. */
const codecs = ["lz4", "zlib", "zstd", "snappy"] as const;
const headerWriter = new Writer(65_536);

/**
 * Converts a producer's entry to records.
 * @param bytesMax the largest record batch.
 * @throws {PulsarError} NotAllowedError
 */
export function recordsOf(entry: Entry, origin: Origin, bytesMax: number, compression: Compression): NewRecords {
  const records: NewRecord[] = [];
  let bytes = 0;
  const add = (record: NewRecord) => {
    records.push(record);
    bytes += recordBytesBound(record.key, record.value, record.headers);
    if (bytes + batchHeaderBytes > bytesMax)
      throw notAllowed(`the message or batch takes more than the ${bytesMax} bytes that the topic allows`);
  };
  if (entry.metadata.messageCount === undefined) add(singleRecord(entry, origin, compression));
  else {
    try {
      splitBatch(entry, origin, compression, add);
    } catch (error) {
      throw error instanceof FrameError ? notAllowed(`the batch is malformed: ${error.message}`) : error;
    }
  }
  return { records, bytes };
}

/** Whether an entry must be stored undecoded, since only a consumer can decompress a chunk or an encrypted message. */
export function isOpaque({ chunkCount = 1, encryptionKeys }: StoredMetadata): boolean {
  return chunkCount > 1 || encryptionKeys !== undefined;
}

function singleRecord(entry: Entry, origin: Origin, compression: Compression): NewRecord {
  const { metadata } = entry;
  const stored: StoredMetadata = { ...metadata, ...origin, highestSequenceId: undefined };
  if (isOpaque(metadata)) return recordOf(metadata, entry.payload, stored, metadata.deliverAt);
  stored.compression = undefined;
  stored.uncompressedSize = undefined;
  return recordOf(metadata, decompressed(entry, compression), stored, metadata.deliverAt);
}

function splitBatch(entry: Entry, origin: Origin, compression: Compression, add: (record: NewRecord) => void): void {
  const { messageCount: count = 0, schemaVersion, deliverAt } = entry.metadata;
  if (isOpaque(entry.metadata)) throw notAllowed("an encrypted batch cannot be split into records; disable batching");
  if (count < 1) throw new FrameError(`it claims ${count} messages`);
  const payload = decompressed(entry, compression);
  for (let index = 0, at = 0; index < count; index += 1) {
    const start = endOfSized(payload, at, "metadata of a message");
    const member = decode(memberMetadata, payload, at + 4, start);
    at = start + member.payloadSize;
    if (at < start || at > payload.length) throw new FrameError("a message is truncated");
    const sequenceId = member.sequenceId ?? origin.sequenceId;
    const isLast = index === count - 1;
    if (isLast && at < payload.length) throw new FrameError("bytes follow its last message");
    const stored: StoredMetadata = {
      producerName: origin.producerName,
      sequenceId,
      highestSequenceId: isLast && origin.highestSequenceId !== sequenceId ? origin.highestSequenceId : undefined,
      isUnordered: origin.isUnordered,
      schemaVersion,
      eventTime: member.eventTime,
      orderingKey: member.orderingKey,
      isKeyBase64: member.isKeyBase64 || undefined,
      isKeyNull: member.isKeyNull || undefined,
      batchIndex: count > 1 ? index : undefined,
      batchSize: count > 1 ? count : undefined,
      properties: undefined,
    };
    add(recordOf(member, payload.subarray(start, at), stored, deliverAt));
  }
}

function recordOf(
  { key, isKeyBase64, isValueNull, properties = [] }: EntryMetadata | MemberMetadata,
  payload: Uint8Array,
  stored: StoredMetadata,
  deliverAt: number | undefined,
): NewRecord {
  if (properties.length > pulsarPropertiesMax)
    throw notAllowed(`a message has ${properties.length} properties; the limit is ${pulsarPropertiesMax}`);
  // As headers, these would control queues and other gateways.
  const isReserved = ({ key: name }: Property) => name.startsWith("varve.");
  stored.properties = properties.some(isReserved) ? properties.filter(isReserved) : undefined;
  const headers: HeaderField[] = properties.filter((property) => !isReserved(property));
  if (deliverAt !== undefined && deliverAt > 0) headers.push({ key: queueHeaders.deliverAt, value: String(deliverAt) });
  headerWriter.message(storedMetadata, stored);
  headers.push({ key: metadataHeader, value: headerWriter.take() });
  const keyBytes = key !== undefined && isKeyBase64 ? decodeKey(key) : key;
  return { key: keyBytes ?? null, value: isValueNull && !isOpaque(stored) ? null : payload, headers };
}

function decodeKey(text: Uint8Array): Uint8Array {
  try {
    return fromBase64(subjectOfBytes(text));
  } catch {
    throw notAllowed("a key is marked as base64, but is not");
  }
}

function decompressed({ metadata, payload }: Entry, compression: Compression): Uint8Array {
  const { compression: number = 0, uncompressedSize: size = 0 } = metadata;
  if (number === 0) return payload;
  const codec = codecs[number - 1];
  if (codec === undefined) throw notAllowed(`the compression type ${number} is unknown`);
  if (size < 0 || size > pulsarBatchBytesMax)
    throw notAllowed(`the payload decompresses to ${size} bytes; the limit is ${pulsarBatchBytesMax}`);
  if (size === 0) return payload.subarray(0, 0);
  try {
    const bytes =
      codec === "lz4" || codec === "zlib"
        ? compression.decompressBlock?.(codec, payload, size)
        : compression.decompress(codec, payload, size);
    if (bytes?.length === size) return bytes;
  } catch (error) {
    if (!(error instanceof DecompressionError)) throw error;
  }
  throw notAllowed(`the payload does not decompress with ${codec} to the ${size} bytes that it claims`);
}
