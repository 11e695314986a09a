// What the kinds of aggregates share: the application's functions, and the way to its handler.

import type { ConsumerRecord } from "../../consumer/consumer-record.ts";
import type { TypedPipelineTransaction } from "../../typed/transactions.ts";
import { isThenable } from "../../typed/values.ts";
import type { Arrival } from "../engine/operator.ts";
import type { Result } from "../engine/partition-state.ts";
import type { StateFormat } from "./value-format.ts";

export interface Aggregate<Value> {
  readonly key: string;
  readonly value: Value;
}

/** In milliseconds since the Unix epoch. A time window excludes its end. A session ends with its last record. */
export interface WindowBounds {
  readonly startMs: number;
  readonly endMs: number;
}

export interface WindowAggregate<Value> extends Aggregate<Value>, WindowBounds {
  /** For an update of a session: the sessions emitted earlier that have grown or merged into this one. */
  readonly replaces?: readonly WindowBounds[];
}

export type ResultWindow = Omit<WindowAggregate<never>, "key" | "value">;

export interface FolderOptions {
  readonly format: StateFormat<unknown>;
  readonly initial: unknown;
  readonly add: (value: unknown, record: ConsumerRecord) => unknown;
  readonly merge: (earlier: unknown, later: unknown) => unknown;
  readonly handler: (result: Aggregate<unknown>, tx: TypedPipelineTransaction) => unknown;
  readonly emit: "close" | "update";
  /** Whether updates wait for the commit, which emits only the last of each entry. A retry needs its own record's. */
  readonly isCoalescing: boolean;
}

/** Values pass in and out as JSON. */
export class Folder {
  readonly emitsUpdates: boolean;
  readonly #options: FolderOptions;
  readonly #initial: string;

  constructor(options: FolderOptions) {
    this.emitsUpdates = options.emit === "update";
    this.#options = options;
    this.#initial = options.format.encode(options.initial);
  }

  add(json: string | undefined, record: ConsumerRecord): string {
    const { format, add } = this.#options;
    return format.encode(add(format.decode(json ?? this.#initial), record));
  }

  merge(earlier: string, later: string): string {
    const { format, merge } = this.#options;
    return format.encode(merge(format.decode(earlier), format.decode(later)));
  }

  resultOf(key: string, json: string, window: ResultWindow | undefined): FoldedResult {
    return new FoldedResult(this.#options, key, json, window);
  }

  /**
   * Emits an update now, or before the commit.
   * @param earlier what the record's previous update has returned.
   */
  update({ state, tx }: Arrival, id: string, result: Result, earlier?: unknown): unknown {
    if (this.#options.isCoalescing) return void state.updates.set(id, result);
    return isThenable(earlier) ? earlier.then(() => result.emit(tx)) : result.emit(tx);
  }
}

export class FoldedResult implements Result {
  readonly key: string;
  readonly window: ResultWindow | undefined;
  readonly #options: FolderOptions;
  readonly #value: string;

  constructor(options: FolderOptions, key: string, value: string, window: ResultWindow | undefined) {
    this.key = key;
    this.window = window;
    this.#options = options;
    this.#value = value;
  }

  get json(): string {
    return JSON.stringify({ key: this.key, ...this.window, value: JSON.parse(this.#value) });
  }

  emit(tx: TypedPipelineTransaction): unknown {
    const { format, handler } = this.#options;
    return handler({ key: this.key, value: format.decode(this.#value), ...this.window }, tx);
  }
}
