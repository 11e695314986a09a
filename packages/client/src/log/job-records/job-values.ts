// Encodes and decodes the results and the progress of jobs.

import type { JobAction, JobResult } from "@varve/api";
import {
  brandClass,
  decodeUtf8,
  encodeUtf8,
  jobProgressBytesMax,
  jobResultBytesMax,
  queueHeaders,
  toFailure,
  withoutBom,
} from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { parseUntypedJson } from "../../base/records/exact-json.ts";

export interface StoredResult {
  readonly value: unknown;
  /** Why the job's result could not be stored or read, for example because it was too large. */
  readonly problem: string | undefined;
}

const problemLengthMax = 500;

/** A handler's return value that its result schema has already encoded or rejected. It is stored as it is. */
export class EncodedResult {
  static {
    brandClass(EncodedResult, "EncodedResult");
  }

  readonly stored: JobResult;

  constructor(stored: JobResult) {
    this.stored = stored;
  }
}

/**
 * Whether a job was sent with `keepResult`. If that header is repeated, the last one counts, as in the
 * broker.
 */
export function keepsResult({ headers }: Pick<ConsumerRecord, "headers">): boolean {
  const value =
    headers.length === 0 ? undefined : headers.findLast(({ key }) => key === queueHeaders.keepResult)?.value;
  return value?.length === 1 && decodeUtf8(value) === "1";
}

export function acceptWith(value: unknown): JobAction {
  return { kind: "accept", result: encodeResult(value, "the handler") };
}

/**
 * Encodes a handler's return value as the job's result. A value that cannot be stored becomes an
 * "error" result; throwing would retry a job that has succeeded.
 */
export function encodeResult(value: unknown, who: string): JobResult | undefined {
  if (value === undefined) return undefined;
  if (value instanceof EncodedResult) return value.stored;
  try {
    return value instanceof Uint8Array
      ? resultOf("bytes", value, who)
      : resultOf("json", toJson(value, rejectLossy), who);
  } catch (error) {
    return noResult(`${who}'s return value cannot be written as JSON: ${toFailure(error).message}`);
  }
}

export function decodeResult(result: JobResult | undefined): StoredResult {
  if (result === undefined) return { value: undefined, problem: undefined };
  if (result.format === "error") return { value: undefined, problem: decodeUtf8(result.bytes) };
  if (result.format === "bytes") return { value: new Uint8Array(result.bytes), problem: undefined };
  try {
    return { value: parseUntypedJson(withoutBom(decodeUtf8(result.bytes))), problem: undefined };
  } catch (error) {
    return { value: undefined, problem: `the worker sent invalid JSON: ${toFailure(error).message}` };
  }
}

/** A value passed to `job.progress`, as JSON bytes. A string instead says why it could not be encoded. */
export type EncodedProgress = Uint8Array | string;

/**
 * Encodes a value passed to `job.progress` as JSON bytes. For an invalid or oversized value it returns
 * an error text, since throwing would fail the job.
 */
export function encodeProgress(value: unknown): EncodedProgress {
  try {
    const bytes = toJson(value);
    if (bytes.length <= jobProgressBytesMax) return bytes;
    throw new RangeError(`it has ${bytes.length}`);
  } catch (cause) {
    const rule = `a job's progress must be a JSON value of at most ${jobProgressBytesMax} bytes`;
    return `${rule}: ${toFailure(cause).message}`;
  }
}

/** Parses a job's stored progress as JSON. Other clients may store any text, which is returned as a string. */
export function decodeProgress(bytes: Uint8Array): unknown {
  if (bytes.length === 0) return undefined;
  const text = decodeUtf8(bytes);
  try {
    return parseUntypedJson(withoutBom(text));
  } catch {
    return text;
  }
}

/**
 * The classes whose content `JSON.stringify` loses, usually by writing `{}`. Job results must not
 * contain them.
 */
const lossyClasses = [Map, Set, WeakMap, WeakSet, Error, RegExp, Promise, ArrayBuffer];

/** A replacer that throws where JSON would lose a value's content. A `toJSON` method is trusted, except a Buffer's. */
function rejectLossy(this: Record<string, unknown>, key: string, value: unknown): unknown {
  let lost: string | undefined;
  if (typeof value === "number" && !Number.isFinite(value)) lost = String(value);
  else if (typeof value === "object" && value !== null)
    lost = ArrayBuffer.isView(this[key]) ? "bytes" : lossyClasses.find((type) => value instanceof type)?.name;
  if (lost === undefined) return value;
  throw new TypeError(`JSON has no ${lost}${key === "" ? "" : ` (at ${JSON.stringify(key)})`}`);
}

function toJson(value: unknown, replacer?: typeof rejectLossy): Uint8Array {
  const text: string | undefined = JSON.stringify(value, replacer);
  if (text === undefined) throw new TypeError(`its type is ${typeof value}`);
  return encodeUtf8(text);
}

/** The stored form of an encoded return value, or an "error" result if it exceeds `jobResultBytesMax`. */
export function resultOf(format: "bytes" | "json", bytes: Uint8Array, who = "the handler"): JobResult {
  if (bytes.length > jobResultBytesMax)
    return noResult(`${who} returned ${bytes.length} bytes, and the limit is ${jobResultBytesMax}`);
  // The copy lets the handler reuse its buffer while the ack is on its way.
  return { format, bytes: format === "bytes" ? new Uint8Array(bytes) : bytes };
}

/** An "error" result, which tells the job's sender why the return value was not stored. */
export function noResult(problem: string): JobResult {
  return { format: "error", bytes: encodeUtf8(problem.slice(0, problemLengthMax)) };
}
