// The rules of an envelope: a JSON object with a record's fields. `varve produce` and the HTTP API
// each find the members in their own way, and read them here. See docs/input.md.

import { ClusterError } from "@varve/model";
import { toField, toHeaders, toKey } from "./fields.ts";
import { excerpt } from "./source.ts";

export const envelopeFields = [
  "key",
  "value",
  "headers",
  "timestamp",
  "partition",
  "delayMs",
  "topic",
  "offset",
] as const;
export type EnvelopeField = (typeof envelopeFields)[number];

/** The members of one envelope. */
export interface EnvelopeMembers {
  has(field: EnvelopeField): boolean;
  /** The valid JSON of a member that is present. */
  source(field: EnvelopeField): string;
  /** The bytes to store for a member that is present, if they can be had without converting its source. */
  verbatim?(field: "key" | "value"): Uint8Array | undefined;
}

export interface EnvelopeOptions {
  /** Requires a value, and checks the range of timestamp and partition instead of leaving that to the producer. */
  readonly isStrict: boolean;
  readonly ignoresPartition: boolean;
  /** Called if the envelope has a `topic` or `offset` that may be data. Neither is ever stored. */
  readonly onDroppedField: () => void;
}

/** A field is undefined if the envelope lacks it. */
export interface Envelope {
  key: string | Uint8Array | null | undefined;
  value: string | Uint8Array | null;
  headers: ReturnType<typeof toHeaders> | undefined;
  timestamp: number | undefined;
  partition: number | undefined;
  delayMs: number | undefined;
}

/** Whether an object with these members is an envelope, where it could also be a plain value. */
export function isEnvelope(names: readonly string[]): boolean {
  const hasContent = names.some((name) => name === "key" || name === "value" || name === "headers");
  return hasContent && names.every((name) => (envelopeFields as readonly string[]).includes(name));
}

/**
 * Checks the name of an envelope's next member.
 * @param members those before it.
 * @param hint how the caller's user stores an object whole.
 * @throws {ClusterError} INVALID_RECORD if the name is unknown or repeated.
 */
export function toEnvelopeField(name: string, members: Pick<EnvelopeMembers, "has">, hint: string): EnvelopeField {
  const field = name as EnvelopeField;
  if (!envelopeFields.includes(field))
    throw invalid(`the field ${excerpt(name)} is not one of ${envelopeFields.join(", ")} (${hint})`);
  if (members.has(field)) throw invalid(`the field "${field}" appears twice`);
  return field;
}

/** @throws {ClusterError} INVALID_RECORD. */
export function readEnvelope(
  members: EnvelopeMembers,
  { isStrict, ignoresPartition, onDroppedField }: EnvelopeOptions,
): Envelope {
  const hasValue = members.has("value");
  if (isStrict && !hasValue) throw invalid('it has no "value"; write "value":null for a tombstone');
  // Topic, partition and offset together say where an exported record came from.
  const [hasTopic, hasOffset] = [members.has("topic"), members.has("offset")];
  if ((hasTopic || hasOffset) && !(hasTopic && hasOffset && members.has("partition"))) onDroppedField();
  return {
    key: members.has("key") ? (members.verbatim?.("key") ?? toKey(members.source("key"))) : undefined,
    value: hasValue ? (members.verbatim?.("value") ?? toField(members.source("value"))) : null,
    headers: members.has("headers") ? toHeaders(members.source("headers")) : undefined,
    timestamp: toNumber(members, "timestamp", isStrict),
    partition: ignoresPartition ? undefined : toNumber(members, "partition", isStrict),
    delayMs: toNumber(members, "delayMs", true),
  };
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
