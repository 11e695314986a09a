// Records and jobs for calling a handler without a cluster.

import { randomUUID } from "node:crypto";
import {
  AckError,
  type ChildJob,
  ConsumerRecord,
  type HeadersInput,
  Job,
  type JobDefinitions,
  type JobOf,
  type JobToAdd,
  type ProducerRecordOf,
  type Queue,
  type QueueDefinition,
  type QueueJob,
  type RecordField,
  type RecordOf,
  type TopicRef,
  toOffset,
  topicName,
} from "@varve/client";
import { decodeJson, decodeUtf8, encodeUtf8, queueHeaders } from "@varve/model";
import { type FakeEvent, type FakeStep, FakeSteps } from "./fake-steps.ts";

/**
 * The fields of a fake record, as a producer would send them. `partition`, `offset` and `timestamp` default to 0,
 * 0 and now.
 */
export type FakeRecordFields<T> = Pick<ProducerRecordOf<T>, "key" | "value" | "headers" | "partition" | "timestamp"> & {
  readonly offset?: number | undefined;
  /**
   * The fake record's idempotency key; by default a unique one. Give two fakes the same to test a repeated
   * delivery.
   */
  readonly idempotencyKey?: string | undefined;
};

export type FakeJobFields<T> = FakeRecordFields<T> & {
  /** How often the fake job has been delivered. Default 1. */
  readonly deliveryCount?: number | undefined;
  readonly jobId?: string | undefined;
  readonly priority?: number | undefined;
  /**
   * Whether `accept(result)` records its result in `acks`: in its stored form, or as an `Error` if
   * it could not be stored.
   */
  readonly keepResult?: boolean | undefined;
};

/**
 * A handler's call of `accept`, `release` or `reject` on a fake job. `cause` is the text that a dead letter would
 * get.
 */
export type FakeAck =
  | { readonly kind: "accept"; readonly result?: unknown }
  | { readonly kind: "release"; readonly delayMs: number | undefined; readonly cause: string }
  | { readonly kind: "reject"; readonly cause: string };

export interface FakeJobControls {
  /**
   * The handler's calls of `accept`, `release` and `reject`. Returning or throwing adds none, since
   * no worker runs.
   */
  readonly acks: readonly FakeAck[];
  /** The values passed to `progress`. */
  readonly progressUpdates: readonly unknown[];
  /** Aborts `signal`, as a lost lock or a shutdown does. */
  abort(reason?: unknown): void;
}

/**
 * The fields of a fake queue job: those that `addBulk` takes, plus its delivery count, children and events.
 */
export type FakeQueueJobFields<Jobs> = JobToAdd<Jobs> & {
  /** How often the fake job has been delivered. Default 1. */
  readonly deliveryCount?: number | undefined;
  /** The fake job's idempotency key; by default a unique one. Give two fakes the same to test a repeated delivery. */
  readonly idempotencyKey?: string | undefined;
  /** What `job.children()` returns, without the positions. Default: none. */
  readonly children?: readonly WithoutPosition<ChildJob<Jobs>>[] | undefined;
  /** The events that `job.waitFor` takes, in this order. A wait that finds none times out. */
  readonly events?: readonly FakeEvent<Jobs>[] | undefined;
};

type WithoutPosition<Child> = Child extends unknown ? Omit<Child, "position"> : never;

/** A call by which the handler of a `Queue` ends a fake job. */
export type FakeQueueAck = FakeAck | { readonly kind: "postpone" | "pauseKey"; readonly delayMs: number };

export interface FakeQueueJobControls extends Omit<FakeJobControls, "acks"> {
  /**
   * The calls by which the handler has ended its job, such as `accept` or `postpone`. Returning or
   * throwing adds none, since no worker runs.
   */
  readonly acks: readonly FakeQueueAck[];
  /** The messages passed to `log`. */
  readonly logLines: readonly string[];
  /** The calls of `step`, `sleep` and `waitFor`, in order. */
  readonly steps: readonly FakeStep[];
}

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
 * Creates a fake job like those that the handler of a `Queue` gets. Its data is validated, encoded and decoded as
 * in production.
 * @throws {InvalidValueError}
 */
export function fakeJob<Jobs extends JobDefinitions, Name extends keyof Jobs & string>(
  queue: QueueDefinition<Jobs> | Queue<Jobs>,
  fields: FakeQueueJobFields<NoInfer<Jobs>> & { readonly name: Name },
): Promise<QueueJob<Jobs, Name> & FakeQueueJobControls>;
/**
 * The job that a worker would get. Like a real one, it rejects a second ack, other than a repeated `accept`.
 * @throws {InvalidValueError}
 */
export function fakeJob<const T extends TopicRef>(
  topic: T,
  fields: FakeJobFields<T>,
): Promise<JobOf<T> & FakeJobControls>;
export async function fakeJob(
  source: TopicRef | QueueSource | Pick<Queue, "definition">,
  fields: object,
): Promise<object> {
  const target = typeof source === "object" && "definition" in source ? source.definition : source;
  if (typeof target === "object" && "kinds" in target) return fakeQueueJob(target, fields as AnyJobFields);
  const { job, controls } = await lockedJob(target, fields as FakeJobFields<TopicRef>);
  return Object.assign(typeof target === "string" ? job : await target.decode(job), controls);
}

/** The object that encodes and decodes a queue's jobs. */
type QueueSource = Queue["definition"];
type AnyJobFields = FakeQueueJobFields<JobDefinitions>;

async function fakeQueueJob(queue: QueueSource, fields: AnyJobFields): Promise<object> {
  const { name, data, id: jobId, priority, deliveryCount, idempotencyKey, children = [], events = [] } = fields;
  const record = await queue.encode(name, data, fields);
  const { job, controls, acks } = await lockedJob(queue.name, {
    ...record,
    jobId,
    priority,
    deliveryCount,
    idempotencyKey,
  });
  const steps = queue.stepRules && new FakeSteps(queue.stepRules, job);
  if (steps === undefined && events.length > 0) throw queue.kinds.invalid("events need steps: true");
  for (const event of events) await steps!.addEvent(event.name, event.data);
  const delivered = await queue.decode(job, {
    steps,
    children: async () =>
      children.map((child, at) => ({ ...child, position: { topic: queue.name, partition: 0, offset: at + 1 } })),
    async pauseKey(_job, _key, delayMs) {
      await job.postpone({ delayMs });
      acks[0] = { kind: "pauseKey", delayMs };
    },
  });
  return Object.assign(delivered, controls, { steps: steps?.calls ?? [] });
}

async function lockedJob(
  topic: TopicRef,
  fields: FakeJobFields<TopicRef>,
): Promise<{ job: Job; controls: Omit<FakeQueueJobControls, "steps">; acks: FakeQueueAck[] }> {
  const { deliveryCount = 1, jobId, priority, keepResult } = fields;
  const record = await storedRecord(topic, fields as FakeRecordFields<TopicRef>, {
    ...(jobId !== undefined && { [queueHeaders.jobId]: jobId }),
    ...(priority !== undefined && { [queueHeaders.priority]: String(priority) }),
    ...(keepResult === true && { [queueHeaders.keepResult]: "1" }),
  });
  const controller = new AbortController();
  const acks: FakeQueueAck[] = [];
  const logLines: string[] = [];
  const progressUpdates: unknown[] = [];
  const job = new Job(record, {
    deliveryCount,
    signal: controller.signal,
    reportProgress: (json) => {
      if (typeof json !== "string") progressUpdates.push(decodeJson(json));
    },
    reportLog: (message) => void logLines.push(message),
    async acknowledge(action) {
      if (acks.some(({ kind }) => kind !== "accept" || action.kind !== "accept"))
        throw new AckError("INVALID_RECORD_STATE", "already acknowledged", "refused", record);
      if (action.kind === "release") acks.push({ kind: "release", delayMs: action.delayMs, cause: action.cause });
      else if (action.kind === "reject") acks.push({ kind: "reject", cause: action.cause });
      else if (action.kind === "postpone") acks.push({ kind: "postpone", delayMs: action.delayMs });
      else acks.push({ kind: "accept", ...(action.result && { result: resultOf(action.result) }) });
    },
  });
  setIdempotencyKey(job, record.idempotencyKey);
  return { job, acks, controls: { acks, progressUpdates, logLines, abort: (reason) => controller.abort(reason) } };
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
  const record = new ConsumerRecord(
    topicName<string>(topic),
    partition,
    toOffset(offset),
    timestamp,
    bytesOf("key", key),
    stored,
    all,
  );
  setIdempotencyKey(record, fields.idempotencyKey ?? randomUUID());
  return record;
}

/**
 * Overrides a fake record's idempotency key. Fakes share their position and often their timestamp, so a key
 * computed from those would repeat.
 */
function setIdempotencyKey(record: ConsumerRecord, value: string): void {
  Object.defineProperty(record, "idempotencyKey", { value });
}

function resultOf({ format, bytes }: { readonly format: string; readonly bytes: Uint8Array }): unknown {
  if (format === "bytes") return bytes;
  return format === "json" ? decodeJson(bytes) : new Error(decodeUtf8(bytes));
}

function pairsOf(headers: HeadersInput): readonly (readonly [string, RecordField])[] {
  return Array.isArray(headers) ? headers : Object.entries(headers);
}

function bytesOf(what: string, field: unknown): Uint8Array | null {
  if (typeof field === "string") return encodeUtf8(field);
  if (field === null || field instanceof Uint8Array) return field;
  throw new TypeError(
    `a fake record's ${what} must be a string, a Uint8Array or null; only a typed topic encodes values`,
  );
}
