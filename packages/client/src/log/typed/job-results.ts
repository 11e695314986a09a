// Applies a topic's `result` schema to what a handler returns, and to what is stored of it.

import type { JobResult } from "@varve/api";
import { decodeUtf8, encodeUtf8, toFailure, withoutBom } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { EncodedResult, keepsResult, noResult, resultOf } from "../job-records/job-values.ts";
import { InvalidValueError, Rejection } from "./errors.ts";
import { decodeValue, encodeValue, type ValueFormat } from "./values.ts";

export function hasTypedResult(format: ValueFormat | undefined, job: ConsumerRecord): format is ValueFormat {
  return format !== undefined && keepsResult(job);
}

/**
 * Validates and encodes a handler's return value. Never throws: the job has succeeded, and running it again would
 * not correct its result.
 * @returns what to accept the job with. For an invalid result, it holds the reason in place of the value.
 */
export async function storableResult(format: ValueFormat, returned: unknown): Promise<EncodedResult> {
  if (returned instanceof EncodedResult) return returned;
  try {
    const encoded = await encodeValue(format, returned ?? null);
    if (encoded instanceof Rejection) throw new InvalidValueError(format.name, encoded, undefined, format.jobPart);
    if (encoded === null) return new EncodedResult(resultOf("json", encodeUtf8("null")));
    if (typeof encoded !== "string") return new EncodedResult(resultOf("bytes", encoded));
    return new EncodedResult(resultOf(format.codec === undefined ? "json" : "bytes", encodeUtf8(encoded)));
  } catch (error) {
    return new EncodedResult(
      noResult(`the handler's return value fails its result schema: ${toFailure(error).message}`),
    );
  }
}

/**
 * Decodes a job's stored result with its schema. A missing result and JSON's `null` both count as
 * null, and never reach a codec.
 * @param stored must not be an "error" result.
 * @throws {InvalidValueError} if the schema or codec rejects the result.
 */
export async function decodeStoredResult(format: ValueFormat, stored: JobResult | undefined): Promise<unknown> {
  const isNull =
    stored === undefined || (stored.format === "json" && withoutBom(decodeUtf8(stored.bytes)).trim() === "null");
  // A codec may keep or change its input, and several callers may share one response.
  const bytes = isNull ? null : new Uint8Array(stored.bytes);
  const decoded = await decodeValue(format, bytes);
  if (decoded instanceof Rejection) throw new InvalidValueError(format.name, decoded, undefined, format.jobPart);
  return decoded.value;
}
