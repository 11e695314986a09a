// Follows a topic for a table, and tracks which writes its rows reflect.

import { ClusterError, toFailure } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicAdmin } from "../admin/topic-admin.ts";
import type { Consumer } from "../consumer/consumer.ts";
import { checkTableRetention } from "./check-retention.ts";
import type { Table, TableChange } from "./contract.ts";
import type { CreateRowSource, RowSource } from "./row-source.ts";
import type { Rows } from "./rows.ts";

/** The part of the client that a table uses. */
export interface TableClient {
  readonly admin: TopicAdmin;
  consume(topic: string, options: { readonly from: "earliest" }): Consumer;
}

interface LiveTableOptions<Value> {
  readonly varve: TableClient;
  readonly context: ClientContext;
  readonly name: string;
  readonly rows: Rows<Value>;
  readonly createSource: CreateRowSource;
}

export class LiveTable<Value> implements Table<Value> {
  readonly closed: Promise<void>;
  readonly #varve: TableClient;
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #source: RowSource;
  readonly #consumer: Consumer;
  readonly #rows: Rows<Value>;
  /** By partition, the offset of the first record that has not been applied to the table yet. */
  readonly #applied = new Map<number, number>();
  readonly #closed = Promise.withResolvers<void>();
  readonly #waiters = new Set<() => void>();
  readonly #ended = new AbortController();

  /** Creates a table that follows a topic, and resolves with it once it has caught up with the topic's end. */
  static async open<Value>(options: LiveTableOptions<Value>, signal: AbortSignal | undefined): Promise<Table<Value>> {
    const ends = await endOffsets(options.varve, options.name, signal);
    await checkTableRetention(options.context, options.name, signal);
    const table = new LiveTable(options, ends);
    try {
      await table.#reach(ends, signal);
      table.#source.opened();
    } catch (error) {
      table.close();
      throw error;
    }
    table.#warnOfFailure();
    return table;
  }

  private constructor({ varve, context, name, rows, createSource }: LiveTableOptions<Value>, ends: readonly number[]) {
    this.#varve = varve;
    this.#context = context;
    this.#name = name;
    this.#rows = rows;
    this.#source = createSource({
      context,
      rows,
      ends,
      signal: this.#ended.signal,
      fail: (error) => this.#fail(error),
    });
    this.#consumer = varve.consume(name, { from: "earliest" });
    this.closed = this.#closed.promise;
    this.closed.catch(() => {});
    void this.#follow().then(this.#closed.resolve);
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
    return this.#rows.watch(listener, key);
  }

  async caughtUp({ signal }: CallOptions = {}): Promise<void> {
    await this.#reach(await endOffsets(this.#varve, this.#name, signal), signal);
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

  /** Warns if the table fails. An application that only watches the table would not notice otherwise. */
  #warnOfFailure(): void {
    this.closed.catch((error: unknown) => {
      const fields = { event: "table.failed", topic: this.#name };
      this.#context.warn(`the table of ${this.#name} has stopped: ${toFailure(error).message}`, fields);
    });
  }

  get #current(): Rows<Value> {
    this.#source.expire?.();
    this.#ended.signal.throwIfAborted();
    return this.#rows;
  }

  #reach(ends: readonly number[], signal: AbortSignal | undefined): Promise<void> {
    return this.#until(() => ends.every((end, partition) => this.#hasApplied(partition, end)), signal);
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
    await untilAborted(done.promise, signal).finally(() => this.#waiters.delete(check));
  }

  async #follow(): Promise<void> {
    try {
      for await (const batch of this.#consumer.batches()) {
        for (const record of batch) {
          if (this.#ended.signal.aborted) return;
          const applied = this.#source.apply(record);
          if (applied instanceof Promise) await applied;
        }
        if (!this.#source.holdsBack?.(batch.partition)) this.#applied.set(batch.partition, batch.nextOffset);
        for (const check of this.#waiters) check();
      }
      this.close();
    } catch (error) {
      this.#fail(this.#source.explain?.(error) ?? error);
    }
  }

  #fail(error: unknown): void {
    this.#end(error);
    this.#closed.reject(error);
  }

  #end(reason: unknown): void {
    this.#ended.abort(reason);
    this.#consumer.close();
    this.#rows.clear();
    for (const check of this.#waiters) check();
  }
}

/** The end offset of each partition, or 0 for one without records. */
async function endOffsets({ admin }: TableClient, name: string, signal: AbortSignal | undefined): Promise<number[]> {
  // The high watermark, since the marker of a committed transaction may still be on its way.
  const latest = await admin.listOffsets(name, "latest", { signal });
  const earliest = await admin.listOffsets(name, "earliest", { signal });
  const ends: number[] = [];
  for (const [at, { partition, offset }] of latest.entries())
    ends[partition] = offset! > earliest[at]!.offset! ? offset! : 0;
  return ends;
}
