// Records that must get consecutive offsets, and therefore share one batch. The jobs of a flow are such records.

import { type HeaderList, type RecordField, recordBytesBound } from "@varve/record";
import { checkedHeaders, checkFields, headerFields, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { Receipt } from "../../base/records/receipt.ts";
import type { Tracing } from "../../base/telemetry/tracing.ts";

export interface WholeBatch {
  readonly records: readonly { readonly key: RecordField; readonly value: RecordField; readonly headers: HeaderList }[];
  /** An upper bound on the size of the encoded records. */
  readonly bytes: number;
}

const noRecord: ProducerRecord = { value: null };

/**
 * Validates records that must share one batch, and returns them with an upper bound on their size.
 * @throws {ClusterError} INVALID_RECORD
 */
export function wholeBatchOf(given: readonly ProducerRecord[]): WholeBatch {
  const records = given.map(({ key = null, value, headers = [] }) => {
    checkFields(key, value);
    return { key, value, headers: checkedHeaders(headers) };
  });
  return { records, bytes: bytesBoundOf(records) };
}

/** An upper bound on the encoded size of these records. */
export function bytesBoundOf(records: WholeBatch["records"]): number {
  return records.reduce((sum, { key, value, headers }) => sum + recordBytesBound(key, value, headers), 0);
}

/** Calls `send` for a group of records within one producer span, and adds that span's trace headers to each record. */
export function traceWhole<Stored extends Receipt>(
  tracing: Tracing,
  topic: string,
  records: readonly ProducerRecord[],
  send: (records: readonly ProducerRecord[]) => Promise<Stored>,
): Promise<Stored> {
  if (!tracing.wants(noRecord, true)) return send(records);
  return tracing.send(topic, noRecord, ({ headers = [] }) => {
    const headersOf = (record: ProducerRecord) =>
      [record.headers ?? [], headers].flatMap(headerFields).map(({ key, value }) => [key, value] as const);
    return send(records.map((record) => ({ ...record, headers: headersOf(record) })));
  }) as Promise<Stored>;
}
