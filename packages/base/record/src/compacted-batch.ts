// The batches that compaction writes: filtered, emptied, and gap batches. The log cleaner decides
// which records stay. Layout: docs/formats/segment.md, "Compacted segments".

import {
  ClusterError,
  type Codec,
  type Compression,
  codecs,
  type Steps,
  topicConfigTable,
  writeInt16,
  writeInt32,
  writeInt64,
} from "@varve/model";
import { crc32c, joinedCrc32c } from "./crc32c.ts";
import * as header from "./header.ts";
import * as layout from "./layout.ts";
import type { RecordReader } from "./record-reader.ts";
import { varlongSize, writeVarint, writeVarlong } from "./varint.ts";

/** The most bytes that a record's length, attributes and timestamp delta take together. */
const recordPrefixBytesMax = 16;

/** A range of offsets of one leader epoch whose batches compaction has removed. It spans at most 2^31 offsets. */
export interface Gap {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly leaderEpoch: number;
  /** The latest timestamp of the removed batches, kept so that time-based retention is unaffected. */
  readonly maxTimestamp: number;
}

/** Builds a batch without records or producer, which stands in for a range of offsets that compaction has removed. */
export function buildGapBatch(gap: Gap, compression: Compression): Uint8Array {
  const batch = new Uint8Array(layout.batchHeaderBytes);
  batch[layout.magicAt] = layout.magicValue;
  writeInt32(batch, layout.lastOffsetDeltaAt, gap.lastOffset - gap.baseOffset);
  writeInt64(batch, layout.maxTimestampAt, gap.maxTimestamp);
  header.writeProducer(batch, 0, undefined);
  header.stampBatch(batch, 0, gap.baseOffset, gap.leaderEpoch);
  return seal(batch, 0, layout.none, 0, compression);
}

/** Returns a copy of `batch` without its records. The header still carries the producer's sequence. */
export function emptyBatch(batch: Uint8Array, compression: Compression): Uint8Array {
  const attributes = header.attributesOf(batch, 0) & ~(layout.codecMask | layout.deleteHorizonBit | layout.redrivenBit);
  return seal(Uint8Array.from(batch.subarray(0, layout.batchHeaderBytes)), attributes, layout.none, 0, compression);
}

/**
 * The header of a batch that has some records of an uncompressed `original`, as if compaction had removed the others.
 * @param records the bytes that follow the header: `count` records, exactly as `original` encodes them.
 * @param lastOffset the offset of the last of those records.
 */
export function subsetHeader(
  original: Uint8Array,
  records: Uint8Array,
  count: number,
  lastOffset: number,
  compression: Compression,
): Uint8Array {
  const bytes = new Uint8Array(original.subarray(0, layout.batchHeaderBytes));
  writeInt32(bytes, layout.lastOffsetDeltaAt, lastOffset - header.baseOffsetOf(original, 0));
  writeInt32(bytes, layout.recordCountAt, count);
  writeInt32(bytes, layout.batchLengthAt, bytes.length + records.length - layout.batchLengthOffsetBytes);
  const ofHeader = crc32c(bytes, layout.checksummedAt, bytes.length, compression);
  const ofRecords = crc32c(records, 0, records.length, compression);
  writeInt32(bytes, layout.crcAt, joinedCrc32c(ofHeader, ofRecords, records.length) | 0);
  return bytes;
}

/** Rewrites batches with a subset of their records, reusing one buffer. */
export class BatchFilter {
  readonly #compression: Compression;
  #buffer = new Uint8Array(layout.batchHeaderBytes);

  constructor(compression: Compression) {
    this.#compression = compression;
  }

  /**
   * Rewrites a batch with only the records that `keep` accepts.
   * @param reader is open on `batch`, before its first record.
   * @param keep is asked for the reader's current record; true for at least one.
   * @param deleteHorizonMs becomes the base timestamp (KIP-534); undefined keeps the present one.
   * @returns a batch that is valid until the next call.
   * @throws {ClusterError} MESSAGE_TOO_LARGE if no codec yields a batch that can be replicated.
   */
  *filter(
    batch: Uint8Array,
    reader: RecordReader,
    keep: () => boolean,
    deleteHorizonMs: number | undefined,
  ): Steps<Uint8Array> {
    const baseTimestamp = deleteHorizonMs ?? header.baseTimestampOf(batch, 0);
    const attributes = header.attributesOf(batch, 0) | (deleteHorizonMs === undefined ? 0 : layout.deleteHorizonBit);
    this.#buffer.set(batch.subarray(0, layout.recordsAt));
    let end = layout.recordsAt;
    let count = 0;
    yield* reader.scan(() => {
      if (!keep()) return;
      const { encodedFields } = reader;
      const delta = header.isLogAppendTime(attributes) ? 0 : reader.timestamp - baseTimestamp;
      const buffer = this.#reserve(end + recordPrefixBytesMax + encodedFields.length);
      end = writeVarint(buffer, end, 1 + varlongSize(delta) + encodedFields.length);
      buffer[end] = 0;
      end = writeVarlong(buffer, end + 1, delta);
      buffer.set(encodedFields, end);
      end += encodedFields.length;
      count += 1;
    });
    const { codec, section } = this.#compress(batch, this.#buffer.subarray(layout.recordsAt, end));
    end = layout.recordsAt + section.length;
    if (codec !== "none") this.#reserve(end).set(section, layout.recordsAt);
    const withCodec = (attributes & ~layout.codecMask) | codecs.indexOf(codec);
    return seal(this.#buffer.subarray(0, end), withCodec, baseTimestamp, count, this.#compression);
  }

  /**
   * Compresses a filtered batch's records. Keeps the original codec, unless the result would exceed the size limit.
   */
  #compress(batch: Uint8Array, records: Uint8Array): { codec: Codec; section: Uint8Array } {
    const bytesMax = topicConfigTable["max.message.bytes"].max;
    for (const codec of new Set([header.codecOf(header.attributesOf(batch, 0)), ...codecs])) {
      const section = codec === "none" ? records : this.#compression.compress(codec, records);
      if (layout.recordsAt + section.length <= bytesMax) return { codec, section };
    }
    throw new ClusterError(
      "MESSAGE_TOO_LARGE",
      `the batch at offset ${header.baseOffsetOf(batch, 0)} is too large to rewrite`,
    );
  }

  #reserve(bytes: number): Uint8Array {
    if (bytes > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(bytes, 2 * this.#buffer.length));
      grown.set(this.#buffer);
      this.#buffer = grown;
    }
    return this.#buffer;
  }
}

function seal(
  batch: Uint8Array,
  attributes: number,
  baseTimestamp: number,
  count: number,
  compression: Compression,
): Uint8Array {
  writeInt32(batch, layout.batchLengthAt, batch.length - layout.batchLengthOffsetBytes);
  writeInt16(batch, layout.attributesAt, attributes);
  writeInt64(batch, layout.baseTimestampAt, baseTimestamp);
  writeInt32(batch, layout.recordCountAt, count);
  header.stampChecksum(batch, 0, compression);
  return batch;
}
