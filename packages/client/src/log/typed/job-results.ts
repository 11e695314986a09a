// Applies a topic's `result` schema to what a handler returns, and to what is stored of it.

import { toFailure } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { InvalidResult, keepsResult } from "../job-records/job-values.ts";
import { InvalidValueError, Rejection } from "./errors.ts";
import { decodeValue, encodeValue, type ValueFormat } from "./values.ts";

const encoder = new TextEncoder();

export function hasTypedResult(format: ValueFormat | undefined, job: ConsumerRecord): format is ValueFormat {
  return format !== undefined && keepsResult(job);
}

/**
 * Never throws: the job has succeeded, and running it again would not correct its result.
 * @returns what to accept the job with. For an invalid result, a value that cannot be stored and says why.
 */
export async function storableResult(format: ValueFormat, returned: unknown): Promise<unknown> {
  try {
    const encoded = await encodeValue(format, returned ?? null);
    if (encoded instanceof Rejection) throw new InvalidValueError(format.name, encoded, undefined, format.jobPart);
    if (typeof encoded !== "string") return encoded;
    return format.codec === undefined ? JSON.parse(encoded) : encoder.encode(encoded);
  } catch (error) {
    return new InvalidResult(toFailure(error).message);
  }
}

/**
 * @param stored bytes, or parsed JSON.
 * @throws {InvalidValueError}
 */
export async function decodeStoredResult(format: ValueFormat, stored: unknown = null): Promise<unknown> {
  const bytes = stored === null || stored instanceof Uint8Array ? stored : encoder.encode(JSON.stringify(stored));
  const decoded = await decodeValue(format, bytes);
  if (decoded instanceof Rejection) throw new InvalidValueError(format.name, decoded, undefined, format.jobPart);
  return decoded.value;
}
