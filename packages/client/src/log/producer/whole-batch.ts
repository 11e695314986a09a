// Records that must get consecutive offsets, and therefore share one batch. The jobs of a flow are such records.

import { type HeaderList, type RecordField, recordBytesBound } from "@varve/record";
import { checkedHeaders, checkFields, type ProducerRecord } from "../../base/records/producer-record.ts";

export interface WholeBatch {
  readonly records: readonly { readonly key: RecordField; readonly value: RecordField; readonly headers: HeaderList }[];
  /** An upper bound on the size of the encoded records. */
  readonly bytes: number;
}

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
