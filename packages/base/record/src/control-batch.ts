// Encodes and decodes control batches, such as transaction markers. They occupy offsets but are
// hidden from applications.
//
//   key    version int16 (0) | type int16
//   value  ABORT and COMMIT: version int16 (0) | coordinatorEpoch int32; otherwise type-specific

import { ClusterError, type Compression, readInt16, readInt32, writeInt16, writeInt32 } from "@varve/model";
import { BatchBuilder } from "./batch-builder.ts";
import { attributesOf, baseOffsetOf, isControl, stampBatch, stampChecksum } from "./header.ts";
import { attributesAt, batchHeaderBytes, controlBit, none } from "./layout.ts";
import { type LogRecord, readRecords } from "./read-records.ts";

/** The types of control record, indexed by the type field of the record's key. */
export const controlTypes = [
  "ABORT",
  "COMMIT",
  "LEADER_CHANGE",
  "SNAPSHOT_HEADER",
  "SNAPSHOT_FOOTER",
  "KRAFT_VERSION",
  "KRAFT_VOTERS",
] as const;
export type ControlType = (typeof controlTypes)[number];
/** How a transaction ended. */
export type TransactionOutcome = "ABORT" | "COMMIT";

export interface ControlBatchPlace {
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly timestampMs: number;
}

export interface EndTransactionMarker {
  readonly outcome: TransactionOutcome;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
}

export type ControlRecord =
  | {
      readonly type: TransactionOutcome;
      readonly offset: number;
      readonly timestamp: number;
      readonly coordinatorEpoch: number;
    }
  | {
      /** The control record's type. UNKNOWN is a type from a later version, which readers should skip. */
      readonly type: Exclude<ControlType, TransactionOutcome> | "UNKNOWN";
      readonly offset: number;
      readonly timestamp: number;
      readonly value: Uint8Array | null;
    };

const keyBytes = 4;
const markerValueBytes = 6;

/** Builds a control batch with one commit or abort marker. Its offset, leader epoch and checksum are set. */
export function buildEndTransactionMarker(
  marker: EndTransactionMarker,
  place: ControlBatchPlace,
  compression: Compression,
): Uint8Array {
  const value = new Uint8Array(markerValueBytes);
  writeInt32(value, 2, marker.coordinatorEpoch);
  return buildControlBatch(marker.outcome, value, place, compression, marker);
}

/** Builds a control batch of one record, whose `value` is the encoded message of its type. A transaction's end needs `marker`. */
export function buildControlBatch(
  type: ControlType,
  value: Uint8Array,
  place: ControlBatchPlace,
  compression: Compression,
  marker?: EndTransactionMarker,
): Uint8Array {
  const key = new Uint8Array(keyBytes);
  writeInt16(key, 2, controlTypes.indexOf(type));
  const bytesMax = 2 * batchHeaderBytes + keyBytes + value.length;
  const builder = new BatchBuilder({ bytesTarget: bytesMax, bytesMax }, compression);
  builder.append(place.timestampMs, key, value);
  const producer = marker && { id: marker.producerId, epoch: marker.producerEpoch, baseSequence: none };
  const batch = builder.finish({ producer, isTransactional: marker !== undefined });
  stampBatch(batch, 0, place.baseOffset, place.leaderEpoch);
  writeInt16(batch, attributesAt, attributesOf(batch, 0) | controlBit);
  stampChecksum(batch, 0, compression);
  return batch;
}

/**
 * Decodes the control batch at `at`, which normally has one record.
 * @throws {ClusterError} INVALID_RECORD if it is not a control batch or a key or value is too
 * short; otherwise as `RecordReader`.
 */
export function readControlBatch(bytes: Uint8Array, at: number, compression: Compression): readonly ControlRecord[] {
  const records = [...readRecords(bytes, at, compression)];
  if (!isControl(attributesOf(bytes, at))) {
    throw new ClusterError("INVALID_RECORD", `the batch at offset ${baseOffsetOf(bytes, at)} is not a control batch`);
  }
  return records.map(readControlRecord);
}

function readControlRecord(record: LogRecord): ControlRecord {
  const { offset, timestamp, key, value } = record;
  if (key === null || key.length < keyBytes || readInt16(key, 0) < 0) {
    throw new ClusterError(
      "INVALID_RECORD",
      `the control record at offset ${offset} has no version and type in its key`,
    );
  }
  const type = controlTypes[readInt16(key, 2)] ?? "UNKNOWN";
  if (type !== "ABORT" && type !== "COMMIT") return { type, offset, timestamp, value };
  if (value === null || value.length < markerValueBytes) {
    throw new ClusterError("INVALID_RECORD", `the ${type} marker at offset ${offset} has no coordinator epoch`);
  }
  return { type, offset, timestamp, coordinatorEpoch: readInt32(value, 2) };
}
