// Keeps an input record in the state, for a join. It is decoded again when it is read.

import { encodeUtf8, fromBase64 } from "@varve/model";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { rebuildAdvice, StateError } from "../../base/errors/state-errors.ts";
import { ConsumerRecord, type FieldJson, type RecordJson } from "../../base/records/consumer-record.ts";
import { InvalidRecordError } from "../../log/typed/errors.ts";
import type { OperatorHost } from "../tasks/operator.ts";

/**
 * Decodes a record that a join has kept in its state.
 * @param stored the `toJSON` of a record.
 * @throws {StateError} if it no longer fits its topic's schema.
 */
export function readStored(host: OperatorHost, stored: RecordJson): MaybePromise<ConsumerRecord> {
  const { topic, partition, offset, timestamp, key, value } = stored;
  const headers = stored.headers.map((header) => ({ key: header.key, value: bytesOf(header.value) }));
  const raw = new ConsumerRecord(topic, partition, offset, timestamp, bytesOf(key), bytesOf(value), headers);
  return andThen(host.reader()?.read(raw) ?? raw, (read) => {
    if (!(read instanceof InvalidRecordError)) return read;
    const problem = `a stored record does not fit its schema: ${read.message.split("; ")[0]}`;
    const advice = `make the schema accept the old form, or ${rebuildAdvice(host.id)}`;
    return host.fail(new StateError(host.id, "schema", `${problem}; ${advice}`, { cause: read }));
  });
}

function bytesOf(field: FieldJson): Uint8Array | null {
  if (field === null) return null;
  return typeof field === "string" ? encodeUtf8(field) : fromBase64(field.b64);
}
