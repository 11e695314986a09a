// A validated record on its way into a batch.

import type { Compression, TopicId } from "@varve/model";
import { type HeaderList, type RecordField, recordBytesBound } from "@varve/record";
import type { Settled } from "../../base/errors/errors.ts";
import {
  checkedHeaders,
  checkFields,
  checkIsRecord,
  checkNumbers,
  ownField,
  type ProducerRecord,
} from "../../base/records/producer-record.ts";
import type { BatchFormat } from "./batch-format.ts";
import { unitsOf } from "./batch-records.ts";
import type { PendingBatch } from "./pending-batch.ts";
import { namesPartition } from "./ticket.ts";
import { bytesBoundOf, type WholeBatch } from "./whole-batch.ts";

/** A validated record. It uses the caller's buffers until `own` is called, and is a class for the reason given at `Waiter`. */
export class OutgoingRecord {
  key: RecordField;
  value: RecordField;
  headers: HeaderList | undefined;
  readonly timestamp: number;
  /** The partition that the caller chose, if any. */
  readonly partition: number | undefined;
  readonly format: BatchFormat;
  settled: Settled | undefined;
  /** If set, this entry stands for these records, and `settled` gets the first one's receipt. */
  whole: WholeBatch | undefined;
  /** The record's place in its topic's call order; see `ticketOf`. */
  ticket = 0;
  /** The partition in whose lane the record waits, if it does. */
  lane: number | undefined;
  /** As in `PendingBatch`, for a record that was taken out of its batch. */
  inDoubtTopicIds: readonly TopicId[] | undefined;

  /**
   * Validates a record.
   * @param nowMs returns the timestamp for a record that has none.
   * @throws {ClusterError} INVALID_RECORD, INVALID_REQUEST, INVALID_TIMESTAMP
   */
  constructor(record: ProducerRecord, nowMs: () => number, format: BatchFormat, settled: Settled | undefined) {
    if (record?.value === undefined) checkIsRecord(record);
    const { key = null, value, headers } = record;
    checkFields(key, value);
    checkNumbers(record);
    this.key = key;
    this.value = value;
    this.headers = headers === undefined ? undefined : checkedHeaders(headers);
    this.timestamp = record.timestamp ?? nowMs();
    this.partition = record.partition;
    this.format = format;
    this.settled = settled;
  }

  /** An upper bound on the encoded size. */
  get bytesBound(): number {
    return this.whole?.bytes ?? recordBytesBound(this.key, this.value, this.headers);
  }

  /** Copies the caller's buffers, which the caller may reuse while the record waits. */
  own(): void {
    this.key = ownField(this.key);
    this.value = ownField(this.value);
    this.headers = this.headers?.map((header) =>
      "key" in header ? [header.key, ownField(header.value)] : [header[0], ownField(header[1])],
    );
  }
}

/**
 * Decodes a batch back into records, after their topic grew or was recreated. Only records whose sender chose the
 * partition keep it.
 */
export function outgoingRecordsOf(batch: PendingBatch, partition: number, compression: Compression): OutgoingRecord[] {
  return unitsOf(batch, compression).map((unit) => {
    const { timestamp, key, value, headers, settled, ticket } = unit[0]!;
    const fields = { key, value, partition: namesPartition(ticket) ? partition : undefined };
    const record = new OutgoingRecord(fields, () => timestamp, batch.format, settled);
    record.headers = headers;
    record.whole = unit.length > 1 ? { records: unit, bytes: bytesBoundOf(unit) } : undefined;
    record.ticket = ticket;
    record.inDoubtTopicIds = batch.inDoubtTopicIds;
    return record;
  });
}
