// A schedule as applications give and get it. The broker checks the ranges; this checks the types,
// which the wire would coerce.

import type { MissedTickRule, ScheduleDefinition, ScheduleDescription, ScheduleTiming } from "@varve/api";
import {
  ClusterError,
  type DeduplicationMode,
  decodeUtf8,
  encodeUtf8,
  queueHeaders,
  scheduleLimits,
} from "@varve/model";
import type { RecordField } from "@varve/record";
import { type DateLike, describeValue, isDate } from "../../base/errors/describe-value.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { checkFields, checkIsRecord, headerFields } from "../../base/records/producer-record.ts";
import { InvalidValueError, Rejection } from "../../log/typed/errors.ts";
import type { ProducerRecordOf } from "../../log/typed/inference.ts";
import { isTopic, type TopicRef, topicName } from "../../log/typed/topic.ts";
import { encodeValue } from "../../log/typed/values.ts";

/** The times at which a schedule fires (ticks) and writes its record. Give either `cron` or `everyMs`. */
export interface ScheduleTimes<Time = number | DateLike> {
  /** The schedule's cron expression: five fields, six with seconds first, or a name such as `@daily`. */
  readonly cron?: string | undefined;
  /** The IANA zone of `cron`, such as "Europe/Berlin". Default "UTC". */
  readonly timeZone?: string | undefined;
  /**
   * The interval at which the schedule fires, at least 100. It fires at multiples of the interval, counted from
   * `startAt` or else the Unix epoch.
   */
  readonly everyMs?: number | undefined;
  /** The earliest time at which the schedule may fire: a `Date`, or milliseconds since the Unix epoch. */
  readonly startAt?: Time | undefined;
  /** The latest time at which the schedule may fire: a `Date`, or milliseconds since the Unix epoch. */
  readonly endAt?: Time | undefined;
}

export type ScheduleOverlap = "allow" | "skip" | "keepLast";

export interface ScheduleRules {
  /** The priority of each job that the schedule writes, from -255 to 255. Queues deliver higher priorities first. */
  readonly priority?: number | undefined;
  /** How long after its scheduled time each job expires. No queue delivers an expired job. */
  readonly expiresInMs?: number | undefined;
  /**
   * What a queue does with a scheduled job while the schedule's previous job is unfinished: run it too
   * ("allow", the default), "skip" it, or keep only the latest waiting ("keepLast").
   */
  readonly overlap?: ScheduleOverlap | undefined;
  /** How many times the schedule fires and writes its record before it finishes. */
  readonly limit?: number | undefined;
  /**
   * What a schedule does about the runs that it missed in an outage: it writes a record for none of them, for the
   * latest (the default), or for all up to `catchUpMax`.
   */
  readonly missed?: MissedTickRule | undefined;
  /**
   * How late a scheduled run may be before it counts as missed, and the `missed` option decides whether its record
   * is written. Default 60,000.
   */
  readonly graceMs?: number | undefined;
  /**
   * With `missed: "all"`, how many of the latest missed runs a schedule makes up for after an outage. Default 100,
   * at most 1,000.
   */
  readonly catchUpMax?: number | undefined;
}

export interface ScheduleOptions<T extends TopicRef = string> extends ScheduleTimes, ScheduleRules {
  /**
   * The topic that the schedule writes to, which must exist. A typed topic validates and encodes the
   * record's value.
   */
  readonly topic: T;
  /** The record that the schedule writes each time it fires. */
  readonly record: Pick<ProducerRecordOf<T>, "key" | "value" | "headers">;
}

/** A stored schedule, with its defaults and its status. */
export interface Schedule extends ScheduleTimes<number>, ScheduleRules, Omit<ScheduleDescription, "definition"> {
  readonly topic: string;
  readonly record: {
    readonly key: Uint8Array | null;
    readonly value: Uint8Array | null;
    readonly headers: readonly (readonly [key: string, value: Uint8Array | null])[];
  };
}

const timeNames = ["cron", "timeZone", "everyMs", "startAt", "endAt"] as const;
const ruleNames = ["priority", "expiresInMs", "overlap", "limit", "missed", "graceMs", "catchUpMax"] as const;
/** The deduplication mode that implements each `overlap` rule. All jobs of one schedule share a deduplication id. */
const overlapModes = { skip: "drop", keepLast: "keepLast" } as const satisfies Record<string, DeduplicationMode>;
const overlapHeaders: readonly string[] = [queueHeaders.deduplicationId, queueHeaders.deduplicationMode];

/**
 * Checks the types of a schedule's times, and converts them for a request.
 * @param otherNames further option names that `times` may have.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function toTiming(times: ScheduleTimes, otherNames: readonly string[] = []): ScheduleTiming {
  checkNames("a schedule", times, [...timeNames, ...otherNames]);
  const { cron, timeZone, everyMs, startAt, endAt } = times;
  return {
    cron: checkText("cron", cron),
    timeZone: checkText("timeZone", timeZone)?.trim(),
    everyMs: checkInteger("everyMs", everyMs),
    startAtMs: checkInteger("startAt", isDate(startAt) ? startAt.getTime() : startAt),
    endAtMs: checkInteger("endAt", isDate(endAt) ? endAt.getTime() : endAt),
  };
}

/**
 * Checks a schedule's options and encodes its record, for an upsert request.
 * @throws {ClusterError} INVALID_CONFIG or INVALID_RECORD; {InvalidValueError} if a typed topic rejects
 * the value.
 */
export async function toDefinition(name: string, options: ScheduleOptions<TopicRef>): Promise<ScheduleDefinition> {
  const timing = toTiming(options, ["topic", "record", ...ruleNames]);
  const { topic, record, priority, expiresInMs, limit, missed, graceMs, catchUpMax } = options;
  if (record === undefined) throw invalid('a schedule needs a record, as in record: { value: "text" }');
  checkIsRecord(record);
  checkNames("a schedule's record", record, ["key", "value", "headers"]);
  const { key = null } = record;
  const value = isTopic(topic) ? await encodeValue(topic, record.value) : (record.value as RecordField);
  if (value instanceof Rejection) throw new InvalidValueError(topicName(topic), value);
  checkFields(key, value);
  const headers = [...headerFields(record.headers ?? []), ...overlapFields(name, options.overlap)];
  if (headers.length > scheduleLimits.headersMax)
    throw invalid(`the record has ${headers.length} headers; a schedule's may have ${scheduleLimits.headersMax}`);
  return {
    timing,
    topic: checkText("topic", topicName(topic) ?? null),
    key: toBytes(key),
    value: toBytes(value),
    headers: headers.map((header) => ({ key: header.key, value: toBytes(header.value) })),
    priority: checkInteger("priority", priority, 2 ** 31),
    expiresInMs: checkInteger("expiresInMs", expiresInMs),
    limit: checkInteger("limit", limit),
    missed: checkText("missed", missed),
    graceMs: checkInteger("graceMs", graceMs),
    catchUpMax: checkInteger("catchUpMax", catchUpMax),
  };
}

export function toSchedule({ name, definition, ...status }: ScheduleDescription): Schedule {
  const { timing, topic, key = null, value = null, headers, ...rules } = definition;
  const { startAtMs: startAt, endAtMs: endAt, ...times } = timing;
  const [id, mode] = overlapHeaders.map((wanted) =>
    decodeUtf8(headers.findLast((header) => header.key === wanted)?.value ?? new Uint8Array(0)),
  );
  const overlap = id !== overlapIdOf(name) ? undefined : mode === "drop" ? "skip" : "keepLast";
  const own = headers.filter((header) => overlap === undefined || !overlapHeaders.includes(header.key));
  const record = { key, value, headers: own.map((header) => [header.key, header.value ?? null] as const) };
  return { name, topic, ...times, startAt, endAt, record, ...(overlap && { overlap }), ...rules, ...status };
}

function overlapFields(name: string, overlap: ScheduleOverlap = "allow"): { key: string; value: string }[] {
  if (overlap === "allow") return [];
  if (!Object.hasOwn(overlapModes, overlap))
    throw invalid(`overlap is ${describeValue(overlap)}; it must be "allow", "skip" or "keepLast"`);
  return [
    { key: queueHeaders.deduplicationId, value: overlapIdOf(name) },
    { key: queueHeaders.deduplicationMode, value: overlapModes[overlap] },
  ];
}

function overlapIdOf(name: string): string {
  return `schedule ${name}`;
}

export function checkText<Text extends string | undefined>(name: string, value: Text | null): Text {
  if (value === undefined || typeof value === "string") return value as Text;
  throw invalid(`${name} is ${describeValue(value)}; it must be a string`);
}

/**
 * Returns an option's value if it is undefined, or an integer whose magnitude is below `bound`.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkInteger(name: string, value: number | undefined, bound: number = 2 ** 53): number | undefined {
  if (value === undefined) return undefined;
  if (!Number.isInteger(value)) throw invalid(`${name} is ${describeValue(value)}; it must be a whole number`);
  if (Math.abs(value) >= bound) throw invalid(`${name} is ${value}, which is out of range`);
  return value;
}

/**
 * Converts a record field to bytes. It always copies, since a retry may come after the caller has reused
 * its buffer.
 */
function toBytes(field: RecordField): Uint8Array | undefined {
  if (field === null) return undefined;
  return typeof field === "string" ? encodeUtf8(field) : new Uint8Array(field);
}

function invalid(message: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", message);
}
