// `varve.table`: a live view of a compacted topic, in memory.

import { ClusterError, queueHeaders, toFailure } from "@varve/model";
import { redriveMarkOf } from "@varve/record";
import { Backoff } from "@varve/runtime";
import type { Admin } from "../admin/admin.ts";
import type { ClientContext } from "../client-context.ts";
import type { Consumer } from "../consumer/consumer.ts";
import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import { retryIndefinitely } from "../consumer/locator.ts";
import { describeValue } from "../errors/describe-value.ts";
import type { CallOptions } from "../options/call-options.ts";
import type { Receipt } from "../producer/pending-batch.ts";
import { abandonable } from "../retries/deadline.ts";
import { InvalidRecordError, Rejection } from "../typed/errors.ts";
import type { InvalidRecordOptions, OutputOf } from "../typed/inference.ts";
import { isTopic, type Topic, type TopicRef, topicName } from "../typed/topic.ts";
import { type Decoded, decodeValue, type MaybePromise } from "../typed/values.ts";

/** The values of a table: its schema's output, or text. */
export type RowOf<T> = T extends Topic ? OutputOf<T> : string;

/** The signal ends the wait for the table to catch up. Without `onInvalid`, an invalid record ends the table. */
export interface TableOptions extends CallOptions, InvalidRecordOptions {}

export interface TableChange<Value> {
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly value: Value | undefined;
  readonly previous: Value | undefined;
}

/** Once it is closed or has failed, every read throws, so that no stale value passes for a current one. */
export interface Table<Value> extends Iterable<[key: string, value: Value]>, AsyncDisposable {
  readonly size: number;
  /** Settles when the table has stopped following its topic. Rejects with its failure. */
  readonly closed: Promise<void>;
  get(key: string): Value | undefined;
  has(key: string): boolean;
  /**
   * Calls `listener` after each change from now on, or each change of `key`. An error that it throws ends the table.
   * @returns a function that stops the calls.
   */
  watch(listener: (change: TableChange<Value>) => void, options?: { readonly key?: string | undefined }): () => void;
  /** Resolves when the table has every write that was acked or committed before the call. */
  caughtUp(options?: CallOptions): Promise<void>;
  /** Resolves when the table has this write, or one that has replaced it. */
  seen(write: Pick<Receipt, "topic" | "partition" | "offset">, options?: CallOptions): Promise<void>;
  close(): void;
}

/** The part of the client that a table uses. */
interface TableClient {
  readonly admin: Admin;
  consume(topic: string, options: { readonly from: "earliest" }): Consumer;
}

const strictUtf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @throws {ClusterError} INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION; {InvalidRecordError} */
export async function openTable<Value>(
  varve: TableClient,
  context: ClientContext,
  topic: TopicRef,
  options: TableOptions,
): Promise<Table<Value>> {
  const { signal, onInvalid, ...unknown } = options ?? {};
  const invalid = (message: string) => new ClusterError("INVALID_CONFIG", message);
  if (typeof topicName(topic) !== "string") throw invalid(`table takes one topic, not ${describeValue(topic)}`);
  for (const name of Object.keys(unknown)) throw invalid(`table has no option ${JSON.stringify(name)}`);
  if (onInvalid !== undefined && typeof onInvalid !== "function")
    throw invalid(`onInvalid is ${describeValue(onInvalid)}; expected a function`);
  const table = new LiveTable<Value>(varve, context, topic, onInvalid);
  try {
    await table.caughtUp({ signal });
  } catch (error) {
    table.close();
    throw error;
  }
  table.warnOfFailure();
  return table;
}

class LiveTable<Value> implements Table<Value> {
  readonly closed: Promise<void>;
  readonly #varve: TableClient;
  readonly #context: ClientContext;
  readonly #topic: TopicRef;
  readonly #name: string;
  readonly #onInvalid: TableOptions["onInvalid"];
  readonly #consumer: Consumer;
  readonly #rows = new Map<string, Value>();
  /** By partition: the first offset that the rows do not reflect. */
  readonly #applied = new Map<number, number>();
  readonly #listeners = new Set<(change: TableChange<Value>) => void>();
  readonly #waiters = new Set<() => void>();
  readonly #ended = new AbortController();

  constructor(varve: TableClient, context: ClientContext, topic: TopicRef, onInvalid: TableOptions["onInvalid"]) {
    this.#varve = varve;
    this.#context = context;
    this.#topic = topic;
    this.#name = topicName(topic);
    this.#onInvalid = onInvalid;
    this.#consumer = varve.consume(this.#name, { from: "earliest" });
    this.closed = this.#follow();
    this.closed.catch(() => {});
  }

  get size(): number {
    return this.#current.size;
  }

  get(key: string): Value | undefined {
    return this.#current.get(key);
  }

  has(key: string): boolean {
    return this.#current.has(key);
  }

  [Symbol.iterator](): Iterator<[string, Value]> {
    return this.#current.entries();
  }

  watch(
    listener: (change: TableChange<Value>) => void,
    { key }: { readonly key?: string | undefined } = {},
  ): () => void {
    if (typeof listener !== "function") throw new ClusterError("INVALID_CONFIG", "watch takes a function");
    this.#ended.signal.throwIfAborted();
    const filtered = (change: TableChange<Value>) =>
      key === undefined || key === change.key ? listener(change) : undefined;
    this.#listeners.add(filtered);
    return () => void this.#listeners.delete(filtered);
  }

  async caughtUp({ signal }: CallOptions = {}): Promise<void> {
    const { admin } = this.#varve;
    // The high watermark, since the marker of a committed transaction may still be on its way.
    const ends = await admin.listOffsets(this.#name, "latest", { signal });
    const starts = await admin.listOffsets(this.#name, "earliest", { signal });
    const filled = ends.filter(({ offset }, at) => offset! > starts[at]!.offset!);
    await this.#until(() => filled.every(({ partition, offset }) => this.#hasApplied(partition, offset!)), signal);
  }

  async seen(write: Pick<Receipt, "topic" | "partition" | "offset">, options: CallOptions = {}): Promise<void> {
    if (write?.topic !== this.#name)
      throw new ClusterError("INVALID_CONFIG", `seen takes the receipt of one send to ${this.#name}`);
    const { partition, offset } = write;
    if (offset === undefined) return this.caughtUp(options);
    if (!this.#applied.has(partition)) void this.#context.metadata.refresh(this.#name);
    await this.#until(() => this.#hasApplied(partition, offset + 1), options.signal);
  }

  close(): void {
    this.#end(new ClusterError("INVALID_REQUEST", `the table of ${this.#name} is closed`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /** An application that only watches would not notice otherwise. */
  warnOfFailure(): void {
    this.closed.catch((error: unknown) => {
      const fields = { event: "table.failed", topic: this.#name };
      this.#context.warn(`the table of ${this.#name} has stopped: ${toFailure(error).message}`, fields);
    });
  }

  get #current(): Map<string, Value> {
    this.#ended.signal.throwIfAborted();
    return this.#rows;
  }

  #hasApplied(partition: number, end: number): boolean {
    return (this.#applied.get(partition) ?? 0) >= end;
  }

  async #until(isDone: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    const done = Promise.withResolvers<void>();
    const check = () => {
      if (this.#ended.signal.aborted) done.reject(this.#ended.signal.reason);
      else if (isDone()) done.resolve();
    };
    this.#waiters.add(check);
    check();
    await abandonable(done.promise, signal).finally(() => this.#waiters.delete(check));
  }

  async #follow(): Promise<void> {
    try {
      for await (const batch of this.#consumer.batches()) {
        for (const record of batch) {
          if (this.#ended.signal.aborted) return;
          if (record.headers.length > 1 && mayBeCopy(record) && (await this.#isRedriven(record))) continue;
          const applied = this.#apply(record);
          if (applied instanceof Promise) await applied;
        }
        this.#applied.set(batch.partition, batch.nextOffset);
        for (const check of this.#waiters) check();
      }
      this.close();
    } catch (error) {
      this.#end(error);
      throw error;
    }
  }

  /** A redrive repeats an old value for one queue or group. */
  async #isRedriven(record: ConsumerRecord): Promise<boolean> {
    const { metadata, ports, retryBackoffMs, retryBackoffMsMax } = this.#context;
    const { signal } = this.#ended;
    const backoff = new Backoff(ports.entropy, retryBackoffMs, retryBackoffMsMax);
    const { topicId } = await retryIndefinitely(this.#context, backoff, signal, () =>
      metadata.resolve(this.#name, signal),
    );
    return redriveMarkOf(record, topicId)?.isScoped === true;
  }

  #apply(record: ConsumerRecord): MaybePromise<unknown> {
    const key = textOf("key", record.key);
    if (key instanceof Rejection) return this.#reject(record, key);
    if (record.value === null) return this.#change(key.value, undefined);
    const decoded = isTopic(this.#topic) ? decodeValue(this.#topic, record.value) : textOf("value", record.value);
    const finish = (row: Decoded) =>
      row instanceof Rejection ? this.#reject(record, row) : this.#change(key.value, row.value as Value);
    return decoded instanceof Promise ? decoded.then(finish) : finish(decoded);
  }

  #change(key: string, value: Value | undefined): void {
    const previous = this.#rows.get(key);
    if (value !== undefined) this.#rows.set(key, value);
    else if (!this.#rows.delete(key)) return;
    for (const listener of this.#listeners) listener({ key, value, previous });
  }

  async #reject(record: ConsumerRecord, rejection: Rejection): Promise<void> {
    if (this.#onInvalid === undefined) throw new InvalidRecordError(record, rejection, "to skip it, set onInvalid");
    await this.#onInvalid(new InvalidRecordError(record, rejection));
  }

  #end(reason: unknown): void {
    this.#ended.abort(reason);
    this.#consumer.close();
    this.#rows.clear();
    for (const check of this.#waiters) check();
  }
}

function mayBeCopy({ headers }: ConsumerRecord): boolean {
  return headers.some(({ key }) => key === queueHeaders.onlyGroupScope);
}

function textOf(field: "key" | "value", bytes: Uint8Array | null): { readonly value: string } | Rejection {
  try {
    if (bytes !== null) return { value: strictUtf8.decode(bytes) };
  } catch {}
  return new Rejection([{ message: `the ${field} is ${bytes === null ? "missing" : "not UTF-8"}` }]);
}
