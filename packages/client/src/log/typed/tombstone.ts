// `tombstone`: the record that deletes a key, whatever the topic's schema.

import { ClusterError } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { TypedProducerRecord } from "./inference.ts";

/**
 * Marks a record that `tombstone` has made. The mark is shared between copies of this package, and survives a
 * spread.
 */
const tombstoneBrand = Symbol.for("varve.tombstone");

/**
 * A record that deletes `key` from a compacted topic, as in `varve.send(prices, tombstone("tea"))`.
 * Unlike `value: null`, it needs no nullable schema. Readers other than tables still need one.
 * @throws {ClusterError} INVALID_RECORD without a key.
 */
export function tombstone(key: string | Uint8Array): TypedProducerRecord<never> {
  if (typeof key !== "string" && !ArrayBuffer.isView(key))
    throw new ClusterError("INVALID_RECORD", `tombstone takes a key, not ${describeValue(key)}`);
  const record = { key, value: null as never, [tombstoneBrand]: true };
  return record;
}

/** Whether the record came from `tombstone`. */
export function isExplicitTombstone(record: TypedProducerRecord<unknown>): boolean {
  return record.value === null && tombstoneBrand in record;
}
