// Validates records, jobs and events, and inserts them into the outbox in the application's transaction.

import { AsyncLocalStorage } from "node:async_hooks";
import {
  type AddOptions,
  ClusterError,
  type EncodeArguments,
  type EventsOf,
  type JobDefinitions,
  type NotifyArguments,
  type ProducerRecord,
  type ProducerRecordOf,
  type QueueDefinition,
  type RecordField,
  type TopicRef,
  topicName,
  traceHeaders,
} from "@varve/client";
import { checkNames, checkWhole, invalid } from "../base/options.ts";
import { type Insert, joinTransaction } from "../database/joined.ts";
import { onTransactionEnd } from "../database/transaction-end.ts";
import { clockOffsetMs, onClientClock, processTimesOf } from "./job-times.ts";
import type { LocalRelays } from "./local-relays.ts";
import type { Attributes, OutboxTables } from "./tables.ts";

/** Adds records, jobs and events to one database transaction. Await each call before the transaction ends. */
export interface OutboxWriter {
  /**
   * Adds records, which are sent if the transaction commits.
   * @throws {InvalidValueError} if a value does not match a typed topic's schema; {ClusterError} MESSAGE_TOO_LARGE,
   * INVALID_CONFIG. Then none of the records is added.
   */
  send<T extends TopicRef>(topic: T, records: ProducerRecordOf<T> | readonly ProducerRecordOf<T>[]): Promise<void>;
  /**
   * Adds a job, as `queue.add` does. A delay or an expiry counts from this call.
   * @throws the same errors as `send`.
   */
  add<Jobs extends JobDefinitions, Name extends keyof Jobs & string>(
    queue: QueueDefinition<Jobs>,
    name: Name,
    ...rest: EncodeArguments<Jobs[Name]>
  ): Promise<void>;
  /**
   * Adds an event for the job with this id, as `queue.job(jobId).notify` does. The event has the time of this call,
   * however late the relay sends it.
   * @throws the same errors as `send`.
   */
  notify<Jobs extends JobDefinitions, Event extends keyof EventsOf<Jobs> & string>(
    queue: QueueDefinition<Jobs>,
    jobId: string,
    event: Event,
    ...rest: NotifyArguments<EventsOf<Jobs>[Event], never>
  ): Promise<void>;
}

export interface WriterSettings {
  /** The prefix of each error message. */
  readonly label: string;
  readonly tables: OutboxTables;
  readonly recordBytesMax: number;
  readonly local: LocalRelays;
}

/** One row as the INSERT reads it. Bytes are in base64. */
interface NewRow {
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly time: number | undefined;
  readonly attributes: string;
}

/** The last insert on each transaction, so that concurrent calls with async schemas keep their order. */
const lastInserts = new WeakMap<object, Promise<unknown>>();

const isUnlimited = new AsyncLocalStorage<true>();

/**
 * Runs `write` with `recordBytesMax` lifted for the outbox writers that it creates. A sink's dead letter has no
 * caller who could send a smaller one, so rejecting it would end the sink. If its topic rejects it too, the relay
 * moves it to the table of failed rows.
 */
export function withoutSizeLimit<T>(write: () => T): T {
  return isUnlimited.run(true, write);
}

/**
 * Returns a writer that inserts outbox rows in the application's transaction.
 * @throws {ClusterError} INVALID_CONFIG unless `db` is a transaction.
 */
export function writerOf(given: WriterSettings, db: object): OutboxWriter {
  const settings = isUnlimited.getStore() ? { ...given, recordBytesMax: Number.POSITIVE_INFINITY } : given;
  const { label, local } = settings;
  const execute = joinTransaction(label, db);
  const insert = (rows: Promise<readonly NewRow[]>) =>
    insertInOrder(db, execute, insertSql(settings.tables), rows).then(() => {
      local.noteAdded();
      onTransactionEnd(db, local.noteEnded);
    });
  const sent = async (topic: TopicRef, record: ProducerRecord, trace: Record<string, string>) => {
    checkNames(`${label}: a record`, record, ["key", "value", "headers", "timestamp", "partition"]);
    const value = typeof topic === "string" ? record.value : await topic.encode(record.value);
    return rowOf(settings, topicName(topic), { ...record, value }, trace, {});
  };
  const localOffsetMs = () => (local.varve?.isClosed === false ? clockOffsetMs(local.varve) : undefined);
  const added = async (queue: QueueDefinition, name: string, data: unknown, options: AddOptions | undefined) => {
    if (typeof queue?.encode !== "function") throw invalid(label, "add takes a queue from defineQueue");
    const trace = traceHeaders();
    const offsetMs = localOffsetMs();
    const job = await queue.encode(name, data, options);
    const times = { jobOptions: job.jobOptions, processTimes: processTimesOf(options) };
    // Without a relay in this process, the one that sends the row converts its times.
    const converted = offsetMs === undefined ? times : { jobOptions: onClientClock(times, offsetMs) };
    return [
      rowOf(settings, queue.name, job, trace, {
        isJob: true,
        hasSteps: queue.options.steps || undefined,
        ...converted,
      }),
    ];
  };
  const notified = async (queue: QueueDefinition, jobId: string, event: string, data: unknown) => {
    if (typeof queue?.encodeEvent !== "function") throw invalid(label, "notify takes a queue from defineQueue");
    const trace = traceHeaders();
    const offsetMs = localOffsetMs();
    // A worker that comes after a wait's deadline compares it with this time.
    const timestamp = Date.now() + (offsetMs ?? 0);
    const record = { ...(await queue.encodeEvent(jobId, event, data)), timestamp };
    const isProcessTime = offsetMs === undefined || undefined;
    return [rowOf(settings, queue.name, record, trace, { isJob: true, hasSteps: true, isProcessTime })];
  };
  return {
    send(topic, records) {
      const trace = traceHeaders();
      return insert(Promise.all(([records].flat() as ProducerRecord[]).map((record) => sent(topic, record, trace))));
    },
    add: (queue, name, ...[data, options]) => insert(added(queue as QueueDefinition, name, data, options)),
    notify: (queue, jobId, event, ...[data]) => insert(notified(queue as QueueDefinition, jobId, event, data)),
  };
}

async function insertInOrder(
  db: object,
  execute: Insert,
  statement: string,
  encoding: Promise<readonly NewRow[]>,
): Promise<void> {
  const previous = lastInserts.get(db);
  const inserted = Promise.all([encoding, previous]).then(([rows]) => execute(statement, JSON.stringify(rows)));
  // A call that fails early must not let its successor overtake its predecessor.
  lastInserts.set(
    db,
    Promise.allSettled([previous, inserted]).then(() => {}),
  );
  await inserted;
}

function insertSql({ pending }: OutboxTables): string {
  return `added AS (INSERT INTO ${pending} (topic, key, value, record_time, attributes)
    SELECT topic, decode(key, 'base64'), decode(value, 'base64'), time, attributes
    FROM json_to_recordset($2::text::json) AS given(topic text, key text, value text, time bigint, attributes text)
    WHERE EXISTS (SELECT FROM joined) RETURNING 1)`;
}

function rowOf(
  { label, recordBytesMax }: WriterSettings,
  topic: string,
  { key = null, value, headers = [], timestamp, partition }: ProducerRecord,
  trace: Record<string, string>,
  job: Omit<Attributes, "headers" | "partition">,
): NewRow {
  if (typeof topic !== "string" || !/^(?!__)[\w.-]{1,249}$/.test(topic))
    throw new ClusterError(
      "INVALID_TOPIC_EXCEPTION",
      `${label}: a topic's name must be 1 to 249 letters, digits, dots, dashes or underscores, and not begin with two underscores`,
    );
  if (timestamp !== undefined) checkWhole(label, "timestamp", timestamp, 0, Number.MAX_SAFE_INTEGER);
  if (partition !== undefined) checkWhole(label, "partition", partition, 0, 2 ** 31 - 1);
  let bytes = 0;
  const encode = (what: string, field: RecordField): string | null => {
    if (field === null) return null;
    if (typeof field !== "string" && !ArrayBuffer.isView(field))
      throw invalid(label, `a record's ${what} must be a string, a Uint8Array or null; use a typed topic for objects`);
    bytes += Buffer.byteLength(field);
    if (bytes <= recordBytesMax) return Buffer.from(field).toString("base64");
    const problem = `a record for ${topic} has over ${recordBytesMax} bytes, the outbox's recordBytesMax`;
    throw new ClusterError("MESSAGE_TOO_LARGE", `${label}: ${problem}`);
  };
  const pairs = pairsOf(label, headers);
  if (!pairs.some(([name]) => name === "traceparent")) pairs.push(...Object.entries(trace));
  for (const [name] of pairs) bytes += Buffer.byteLength(name);
  const encoded = pairs.map(([name, field]) => [name, encode("header", field)] as const);
  const attributes: Attributes = { headers: encoded, partition, ...job };
  const fields = { key: encode("key", key), value: encode("value", value) };
  return { topic, ...fields, time: timestamp, attributes: JSON.stringify(attributes) };
}

/**
 * Converts a record's headers to name and value pairs. It also accepts the `{ key, value }` headers of a consumed
 * record.
 */
function pairsOf(label: string, headers: NonNullable<ProducerRecord["headers"]>): (readonly [string, RecordField])[] {
  if (typeof headers !== "object" || headers === null) throw invalid(label, "headers must be an object or pairs");
  return (Array.isArray(headers) ? headers : Object.entries(headers)).map((header) => {
    const [name, field] = Array.isArray(header) ? header : [header?.key, header?.value];
    if (typeof name !== "string") throw invalid(label, "a header's name must be a string");
    return [name, field];
  });
}
