// Validates and encodes the records of a send to a typed topic.

import { ClusterError } from "@varve/model";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
import { InvalidValueError, Rejection } from "./errors.ts";
import type { TypedProducerRecord } from "./inference.ts";
import { isExplicitTombstone } from "./tombstone.ts";
import { isTopic, type Topic, type TopicRef } from "./topic.ts";
import { encodeValue } from "./values.ts";

export type Records = ProducerRecord | readonly ProducerRecord[];

/**
 * Validates and encodes one record or a list of records. Those of an untyped topic stay as they are.
 * @throws {InvalidValueError} for the first invalid record.
 */
export function encodeRecords(topic: TopicRef, given: unknown): MaybePromise<Records> {
  if (!isTopic(topic)) return given as Records;
  if (!Array.isArray(given)) return encodeRecord(topic, given, undefined);
  const encoded: MaybePromise<ProducerRecord>[] = [];
  try {
    for (const [index, record] of given.entries()) encoded.push(encodeRecord(topic, record, index));
  } catch (error) {
    void Promise.allSettled(encoded);
    throw error;
  }
  return encoded.some((record) => record instanceof Promise) ? Promise.all(encoded) : (encoded as ProducerRecord[]);
}

function encodeRecord(topic: Topic, given: unknown, index: number | undefined): MaybePromise<ProducerRecord> {
  if (typeof given !== "object" || given === null || !("value" in given)) {
    const what = typeof given === "object" && given !== null ? "has no value" : `is ${describeValue(given)}`;
    const which = index === undefined ? "the record" : `record ${index} of the list`;
    throw new ClusterError(
      "INVALID_RECORD",
      `topic ${topic.name}: ${which} ${what}; wrap the value, as in { value: order }`,
    );
  }
  const record = given as TypedProducerRecord<unknown>;
  const encoded = isExplicitTombstone(record) ? null : encodeValue(topic, record.value);
  if (typeof encoded === "string") return { ...record, value: encoded };
  let rest: Omit<ProducerRecord, "value"> = record;
  if (encoded instanceof Promise) {
    // Handled here too, in case the copy throws.
    encoded.catch(() => {});
    rest = copyOf({ ...record, value: null });
  }
  return andThen(encoded, (value) => {
    if (value instanceof Rejection) throw new InvalidValueError(topic.name, value, index);
    return { ...rest, value };
  });
}
