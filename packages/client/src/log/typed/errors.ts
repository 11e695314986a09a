// The errors for a value that may not be sent and a record that cannot be read, with bounded issues.

import { brandClass, ClusterError, type Offset } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { SchemaIssue } from "./standard-schema.ts";

const issuesMax = 100;
const shownIssuesMax = 5;
const pathSegmentsMax = 32;
const textLengthMax = 300;

export interface ValueIssue {
  /** Property names and array indexes from the value to the wrong field; empty for the value itself. */
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

/** Why a schema or codec rejects a value. */
export class Rejection {
  readonly issues: readonly SchemaIssue[];
  /** What the schema or codec threw, if it did. */
  readonly cause: unknown;
  readonly #value: unknown;

  /**
   * Keeps the issues of a rejected value.
   * @param value what the schema has rejected.
   */
  constructor(issues: readonly SchemaIssue[], cause?: unknown, value?: unknown) {
    this.issues = issues;
    this.cause = cause;
    this.#value = value;
  }

  /**
   * Returns a validation issue's message without the offending string value, which some validators quote and which
   * may be a secret.
   */
  unquoted({ message, path }: SchemaIssue): string {
    const field = keysOf(path).reduce((parent, key) => (parent as Record<PropertyKey, unknown>)?.[key], this.#value);
    if (typeof field !== "string" || field === "") return String(message);
    return String(message).replaceAll(JSON.stringify(field), '"…"').replaceAll(`"${field}"`, '"…"');
  }
}

export function keysOf(path: SchemaIssue["path"]): PropertyKey[] {
  return Array.from(path ?? [], (step) => (typeof step === "object" && step !== null ? step.key : step));
}

/** Thrown when a value does not match its topic's schema, or cannot be encoded. The call has sent nothing. */
export class InvalidValueError extends ClusterError {
  static {
    brandClass(InvalidValueError, "InvalidValueError");
  }

  override readonly name = "InvalidValueError";
  readonly topic: string;
  /** The first 100 ways in which the value fails its schema. */
  readonly issues: readonly ValueIssue[];
  /** The index of the invalid record, if the call was given a list of records. */
  readonly index: number | undefined;

  constructor(topic: string, rejection: Rejection, index?: number, subject = "the value") {
    const issues = boundedIssues(rejection);
    const what = index === undefined ? `${subject} is invalid` : `record ${index} is invalid, so none was sent`;
    super("INVALID_RECORD", `topic ${topic}: ${what}: ${summary(issues, rejection)}`, causeOf(rejection));
    this.topic = topic;
    this.issues = issues;
    this.index = index;
  }

  override get help(): string {
    return "The value does not match the topic's schema. Correct the fields that its issues name.";
  }
}

/** Reports a stored record that does not match its topic's schema, or cannot be decoded. */
export class InvalidRecordError extends ClusterError {
  static {
    brandClass(InvalidRecordError, "InvalidRecordError");
  }

  override readonly name = "InvalidRecordError";
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  /** The first 100 ways in which the record's value fails its schema. */
  readonly issues: readonly ValueIssue[];
  readonly #record: ConsumerRecord;

  /**
   * Creates the error for a record that a schema or codec has rejected.
   * @param advice how to get past the record, if it stops its reader.
   */
  constructor(record: ConsumerRecord, rejection: Rejection, advice?: string) {
    const { topic, partition, offset } = record;
    const issues = boundedIssues(rejection);
    const problem = `invalid record at ${topic}-${partition} offset ${offset}: ${summary(issues, rejection)}`;
    super("INVALID_RECORD", advice === undefined ? problem : `${problem}; ${advice}`, causeOf(rejection));
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.issues = issues;
    this.#record = record;
  }

  /** The record as stored. A getter, so that logging the error does not log the payload. */
  get record(): ConsumerRecord {
    return this.#record;
  }

  override get help(): string {
    return "The record does not match the topic's schema. Widen the schema, dead-letter the record, or skip it in onInvalid.";
  }
}

function causeOf({ cause }: Rejection): { cause: unknown } | undefined {
  return cause === undefined ? undefined : { cause };
}

/**
 * Copies the first issues of a failed validation into plain objects. A validation library's own issue objects
 * refer to the whole value, and would keep it in the error.
 */
function boundedIssues({ issues }: Rejection): ValueIssue[] {
  return Array.from({ length: Math.min(issues.length, issuesMax) }, (_, at) => {
    const { message, path = [] } = issues[at]!;
    const keys = Array.from({ length: Math.min(path.length, pathSegmentsMax) }, (_, depth) => {
      const segment = path[depth]!;
      const key = typeof segment === "object" && segment !== null ? segment.key : segment;
      return typeof key === "number" || typeof key === "symbol" ? key : shorten(String(key));
    });
    return { path: keys, message: shorten(String(message)) };
  });
}

function summary(issues: readonly ValueIssue[], rejection: Rejection): string {
  const shown = issues
    .slice(0, shownIssuesMax)
    .map(({ path }, at) => `${pathText(path)}: ${shorten(rejection.unquoted(rejection.issues[at]!))}`);
  const more = rejection.issues.length - shown.length;
  const text = [...shown, ...(more > 0 ? [`and ${more} more`] : [])].join("; ") || "the schema names no issue";
  // Messages may quote keys and other parts of the value, which must not break a log line or steer a terminal.
  return text.replace(/\p{Cc}/gu, " ");
}

/** Formats an issue's path, as in `value.items[0].price`. */
function pathText(path: readonly PropertyKey[]): string {
  const steps = path.map((key) => {
    if (typeof key !== "string") return `[${String(key)}]`;
    return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
  });
  return shorten(`value${steps.join("")}`);
}

function shorten(text: string): string {
  return text.length > textLengthMax ? `${text.slice(0, textLengthMax).toWellFormed()}…` : text;
}

/**
 * Formats the first issues of a failed validation, for the message of an `InvalidValueError` or
 * `InvalidRecordError`.
 */
export function describeRejection(rejection: Rejection): string {
  return summary(boundedIssues(rejection), rejection);
}
