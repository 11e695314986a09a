// Records and jobs for calling a handler without a cluster.

import {
  AckError,
  ConsumerRecord,
  type HeadersInput,
  Job,
  type JobOf,
  type ProducerRecordOf,
  type RecordField,
  type RecordOf,
  type TopicRef,
  toOffset,
  topicName,
} from "@varve/client";
import { queueHeaders } from "@varve/model";

/** A record as it would be sent. `partition`, `offset` and `timestamp` default to 0, 0 and now. */
export type FakeRecordFields<T> = Pick<ProducerRecordOf<T>, "key" | "value" | "headers" | "partition" | "timestamp"> & {
  readonly offset?: number | undefined;
};

export type FakeJobFields<T> = FakeRecordFields<T> & {
  /** Default 1. */
  readonly deliveryCount?: number | undefined;
  readonly jobId?: string | undefined;
  readonly priority?: number | undefined;
  /** Has `accept(result)` keep its result: as stored, or as an `Error` if it cannot be. */
  readonly keepResult?: boolean | undefined;
};

/** A call of `accept`, `release` or `reject`. `cause` is the text that a dead letter would get. */
export type FakeAck =
  | { readonly kind: "accept"; readonly result?: unknown }
  | { readonly kind: "release"; readonly delayMs: number | undefined; readonly cause: string }
  | { readonly kind: "reject"; readonly cause: string };

export interface FakeJobControls {
  /** The handler's own acks. Returning or throwing adds none, since no worker runs. */
  readonly acks: readonly FakeAck[];
  /** The values passed to `progress`. */
  readonly progressUpdates: readonly unknown[];
  /** Aborts `signal`, as a lost lock or a shutdown does. */
  abort(reason?: unknown): void;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * The record that a consumer would get. A typed value is validated, encoded and decoded as in production.
 * @throws {InvalidValueError}
 */
export async function fakeRecord<const T extends TopicRef>(
  topic: T,
  fields: FakeRecordFields<T>,
): Promise<RecordOf<T>> {
  const record = await storedRecord(topic, fields as FakeRecordFields<TopicRef>, {});
  return (typeof topic === "string" ? record : await topic.decode(record)) as RecordOf<T>;
}

/**
 * The job that a worker would get. Like a real one, it rejects a second ack, other than a repeated `accept`.
 * @throws {InvalidValueError}
 */
export async function fakeJob<const T extends TopicRef>(
  topic: T,
  fields: FakeJobFields<T>,
): Promise<JobOf<T> & FakeJobControls> {
  const { deliveryCount = 1, jobId, priority, keepResult } = fields;
  const record = await storedRecord(topic, fields as FakeRecordFields<TopicRef>, {
    ...(jobId !== undefined && { [queueHeaders.jobId]: jobId }),
    ...(priority !== undefined && { [queueHeaders.priority]: String(priority) }),
    ...(keepResult === true && { [queueHeaders.keepResult]: "1" }),
  });
  const controller = new AbortController();
  const acks: FakeAck[] = [];
  const progressUpdates: unknown[] = [];
  const job = new Job(record, {
    deliveryCount,
    signal: controller.signal,
    reportProgress: (json) => {
      if (typeof json !== "string") progressUpdates.push(JSON.parse(decoder.decode(json)));
    },
    async acknowledge(action) {
      if (acks.some(({ kind }) => kind !== "accept" || action.kind !== "accept"))
        throw new AckError("INVALID_RECORD_STATE", "already acknowledged", "refused", record);
      if (action.kind === "release") acks.push({ kind: "release", delayMs: action.delayMs, cause: action.cause });
      else if (action.kind === "reject") acks.push({ kind: "reject", cause: action.cause });
      else acks.push({ kind: "accept", ...(action.result && { result: resultOf(action.result) }) });
    },
  });
  const controls: FakeJobControls = { acks, progressUpdates, abort: (reason) => controller.abort(reason) };
  const delivered: object = typeof topic === "string" ? job : await topic.decode(job);
  return Object.assign(delivered, controls) as JobOf<T> & FakeJobControls;
}

async function storedRecord(
  topic: TopicRef,
  fields: FakeRecordFields<TopicRef>,
  added: Readonly<Record<string, string>>,
): Promise<ConsumerRecord> {
  const { key = null, value, headers = [], partition = 0, offset = 0, timestamp = Date.now() } = fields;
  const stored = bytesOf("value", typeof topic === "string" ? value : await topic.encode(value));
  const all = [...pairsOf(headers), ...Object.entries(added)].map(([name, field]) => ({
    key: name,
    value: bytesOf(`header ${name}`, field),
  }));
  return new ConsumerRecord(
    topicName<string>(topic),
    partition,
    toOffset(offset),
    timestamp,
    bytesOf("key", key),
    stored,
    all,
  );
}

function resultOf({ format, bytes }: { readonly format: string; readonly bytes: Uint8Array }): unknown {
  if (format === "bytes") return bytes;
  return format === "json" ? JSON.parse(decoder.decode(bytes)) : new Error(decoder.decode(bytes));
}

function pairsOf(headers: HeadersInput): readonly (readonly [string, RecordField])[] {
  return Array.isArray(headers) ? headers : Object.entries(headers);
}

function bytesOf(what: string, field: unknown): Uint8Array | null {
  if (typeof field === "string") return encoder.encode(field);
  if (field === null || field instanceof Uint8Array) return field;
  throw new TypeError(
    `a fake record's ${what} must be a string, a Uint8Array or null; only a typed topic encodes values`,
  );
}
