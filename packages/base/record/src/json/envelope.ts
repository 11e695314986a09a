// The rules of an envelope: a JSON object with a record's fields. `varve produce` and the HTTP API
// each find the members in their own way, and read them here. See docs/reference/input.md.

import { ClusterError, parseZonedTime } from "@varve/model";
import { toField, toHeaders, toKey } from "./fields.ts";
import { excerpt, unquote } from "./source.ts";

const jobFields = ["deliverAt", "jobId", "priority", "expiresInMs", "expiresAt", "keepResult"] as const;
export const envelopeFields: readonly EnvelopeField[] = [
  "key",
  "value",
  "headers",
  "timestamp",
  "partition",
  "delayMs",
  "topic",
  "offset",
  ...jobFields,
  "decoded",
];
export type EnvelopeField = Exclude<keyof Envelope, "job"> | keyof EnvelopeJob | "topic" | "offset" | "decoded";

/** Gives access to the members of an envelope, which is a JSON object with a record's fields. */
export interface EnvelopeMembers {
  has(field: EnvelopeField): boolean;
  /** Returns the JSON text of a member, which must be present. */
  source(field: EnvelopeField): string;
  /**
   * Returns the bytes to store for the key or value, if they are available without converting its JSON text. The
   * member must be present.
   */
  verbatim?(field: "key" | "value"): Uint8Array | undefined;
}

export interface EnvelopeOptions {
  /** Requires a value, and checks the range of timestamp and partition instead of leaving that to the producer. */
  readonly isStrict: boolean;
  readonly ignoresPartition: boolean;
  /** Called if the JSON object has a member `topic` or `offset` that may be the user's data. Neither is ever stored. */
  readonly onDroppedField: () => void;
}

/**
 * A record's fields as parsed from a JSON object such as `{"key":…,"value":…}`. A field is undefined if the object
 * lacks it.
 */
export interface Envelope {
  key: string | Uint8Array | null | undefined;
  value: string | Uint8Array | null;
  headers: ReturnType<typeof toHeaders> | undefined;
  timestamp: number | undefined;
  partition: number | undefined;
  delayMs: number | undefined;
  job?: EnvelopeJob;
}

/** The job options in a JSON record, other than `delayMs`. The SDK checks their ranges. */
export interface EnvelopeJob {
  readonly deliverAt?: number | undefined;
  readonly jobId?: string | undefined;
  readonly priority?: number | undefined;
  readonly expiresInMs?: number | undefined;
  readonly expiresAt?: number | undefined;
  readonly keepResult?: boolean | undefined;
}

/**
 * Decides from its member names whether a JSON object is an envelope, which holds a record's fields, or a plain
 * value. It is "ambiguous" with a name such as `priority`, which is a job option but also common in data.
 */
export function classifyObject(names: readonly string[]): "envelope" | "ambiguous" | "value" {
  const hasContent = names.some((name) => name === "key" || name === "value" || name === "headers");
  if (!hasContent || !names.every((name) => (envelopeFields as readonly string[]).includes(name))) return "value";
  if (names.includes("decoded") && !isExport((field) => names.includes(field))) return "value";
  return jobFields.some((field) => names.includes(field)) ? "ambiguous" : "envelope";
}

/**
 * Checks that the next member of a JSON record names a record field.
 * @param members the members before it.
 * @param hint tells the user how to store an object as the value instead.
 * @throws {ClusterError} INVALID_RECORD if the name is unknown or repeated.
 */
export function toEnvelopeField(name: string, members: Pick<EnvelopeMembers, "has">, hint: string): EnvelopeField {
  const field = name as EnvelopeField;
  if (!envelopeFields.includes(field))
    throw invalid(`the field ${excerpt(name)} is not one of ${envelopeFields.slice(0, -1).join(", ")} (${hint})`);
  if (members.has(field)) throw invalid(`the field "${field}" appears twice`);
  return field;
}

/**
 * Converts the members of a JSON object to a record's key, value, headers and options.
 * @throws {ClusterError} INVALID_RECORD
 */
export function readEnvelope(
  members: EnvelopeMembers,
  { isStrict, ignoresPartition, onDroppedField }: EnvelopeOptions,
): Envelope {
  const hasValue = members.has("value");
  if (isStrict && !hasValue) throw invalid('it has no "value"; write "value":null for a tombstone');
  if ((members.has("topic") || members.has("offset")) && !isExport((field) => members.has(field))) onDroppedField();
  if (members.has("decoded") && !(hasValue && isExport((field) => members.has(field))))
    throw invalid('"decoded" is never stored, and only an exported record may have it; put the data into "value"');
  const envelope: Envelope = {
    key: members.has("key") ? (members.verbatim?.("key") ?? toKey(members.source("key"))) : undefined,
    value: hasValue ? (members.verbatim?.("value") ?? toField(members.source("value"))) : null,
    headers: members.has("headers") ? toHeaders(members.source("headers")) : undefined,
    timestamp: toNumber(members, "timestamp", isStrict),
    partition: ignoresPartition ? undefined : toNumber(members, "partition", isStrict),
    delayMs: toNumber(members, "delayMs", true),
  };
  for (const field of jobFields) {
    const source = members.has(field) ? members.source(field) : "null";
    if (source !== "null") envelope.job = { ...envelope.job, [field]: toJobField(field, source) };
  }
  return envelope;
}

/**
 * Whether a JSON record looks exported from a topic: it has a topic, a partition and an offset, which say where it
 * came from.
 */
function isExport(has: EnvelopeMembers["has"]): boolean {
  return has("topic") && has("partition") && has("offset");
}

function toJobField(field: keyof EnvelopeJob, source: string): string | number | boolean {
  const wrong = (expected: string) => invalid(`${field} must be ${expected}, not ${source.slice(0, 60)}`);
  const isText = source[0] === '"';
  if (field === "keepResult") {
    if (source === "true" || source === "false") return source === "true";
    throw wrong("true or false");
  }
  if (field === "jobId") {
    // The digits as written, since a long number would lose its last ones.
    if (isText || /^\d+$/.test(source)) return isText ? unquote(source) : source;
    throw wrong("a string or a whole number");
  }
  if (/^[-\d]/.test(source)) return Number(source);
  if (field === "priority" || field === "expiresInMs") throw wrong("a number");
  const timeMs = isText ? parseZonedTime(unquote(source)) : undefined;
  if (timeMs !== undefined) return timeMs;
  throw wrong('Unix milliseconds, or a time with its zone, as in "2030-05-01T12:00:00Z"');
}

function toNumber(
  members: EnvelopeMembers,
  field: "timestamp" | "partition" | "delayMs",
  checksRange: boolean,
): number | undefined {
  const source = members.has(field) ? members.source(field) : "null";
  if (source === "null") return undefined;
  const number = /^[-\d]/.test(source) ? Number(source) : Number.NaN;
  // Kafka writes a missing timestamp as -1.
  const isInRange = Number.isSafeInteger(number) && number >= (field === "timestamp" ? -1 : 0);
  if (checksRange ? isInRange : !Number.isNaN(number)) return number;
  const unit = field === "partition" ? "" : " of milliseconds";
  throw invalid(`${field} must be a whole number${unit}, 0 or more, not ${source.slice(0, 60)}`);
}

function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_RECORD", problem);
}
