// What the kinds of aggregates share: the application's functions, and the way to its handler.

import { isThenable } from "../../base/async/maybe-promise.ts";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { Arrival, OperatorHost } from "../tasks/operator.ts";
import type { PartitionState, Result } from "../tasks/partition-state.ts";
import { type EntryResolver, isReference, LargeValues, largeLengthMin } from "./large-values.ts";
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
  readonly reader: OperatorHost["reader"];
  readonly resolveEntry: EntryResolver;
}

/** Values pass in and out as JSON, or as references of `LargeValues`. An `id` is the key of the entry that holds a value. */
export class Folder {
  readonly emitsUpdates: boolean;
  readonly isCoalescing: boolean;
  readonly #options: FolderOptions;
  readonly #initial: string;

  constructor(options: FolderOptions) {
    this.emitsUpdates = options.emit === "update";
    this.isCoalescing = options.isCoalescing;
    this.#options = options;
    this.#initial = options.format.encode(options.initial);
  }

  /** @param isShared whether other windows get the record too. */
  add(arrival: Arrival, id: string, stored: string | undefined, isShared = false): string {
    const { format, add, reader } = this.#options;
    const { state, record, raw } = arrival;
    const json = stored === undefined ? this.#initial : this.hold(state, id, stored);
    if (!isReference(json)) return format.encode(add(format.decode(json), record));
    // Decoded values must not share the record's objects. `LargeValues` notices if an asynchronous schema makes them.
    const own = isShared ? reader()?.read(raw) : undefined;
    if (own instanceof Promise) own.catch(() => {});
    const large = state.deferred as LargeValues;
    const value = add(large.take(json), own instanceof ConsumerRecord ? own : record);
    // Anything but an object is checked at once, which names the record that has returned `undefined`, say.
    if (typeof value !== "string" && (typeof value !== "object" || isThenable(value))) return format.encode(value);
    large.set(json, value);
    return json;
  }

  /** @returns a reference if the value is large and can stay decoded, and otherwise `json`. */
  hold(state: PartitionState, id: string, json: string): string {
    if (json.length < largeLengthMin && !isReference(json)) return json;
    const { format, isCoalescing, resolveEntry } = this.#options;
    // Each record's update gives the handler a copy of the whole value anyway.
    if (this.emitsUpdates && !isCoalescing) return json;
    state.deferred ??= new LargeValues(state, format, resolveEntry);
    return (state.deferred as LargeValues).hold(id, json);
  }

  merge({ deferred }: PartitionState, earlier: string, later: string): string {
    const { format, merge } = this.#options;
    const decode = (json: string) => (isReference(json) ? (deferred as LargeValues).take(json) : format.decode(json));
    return format.encode(merge(decode(earlier), decode(later)));
  }

  resultOf(state: PartitionState, key: string, json: string, window: ResultWindow | undefined): FoldedResult {
    return new FoldedResult(this.#options, state, key, json, window);
  }

  /**
   * Emits an update now, or before the commit.
   * @param earlier what the record's previous update has returned.
   */
  update({ state, tx }: Arrival, id: string, result: Result, earlier?: unknown): unknown {
    if (this.isCoalescing) return void state.updates.set(id, result);
    return isThenable(earlier) ? earlier.then(() => result.emit(tx)) : result.emit(tx);
  }
}

export class FoldedResult implements Result {
  readonly key: string;
  readonly window: ResultWindow | undefined;
  /** The value as JSON, or as a reference. A later record may replace it while an update waits for the commit. */
  stored: string;
  /** For a waiting update of a session: the sessions under which the handler knows its records. */
  emittedForms: readonly WindowBounds[] | undefined;
  readonly #options: FolderOptions;
  readonly #state: PartitionState;

  constructor(
    options: FolderOptions,
    state: PartitionState,
    key: string,
    stored: string,
    window: ResultWindow | undefined,
  ) {
    this.key = key;
    this.window = window;
    this.#options = options;
    this.#state = state;
    this.stored = stored;
  }

  get #value(): string {
    return isReference(this.stored) ? (this.#state.deferred as LargeValues).jsonOf(this.stored) : this.stored;
  }

  get json(): string {
    return JSON.stringify({ key: this.key, ...this.window, value: JSON.parse(this.#value) });
  }

  emit(tx: TypedPipelineTransaction): unknown {
    const { format, handler } = this.#options;
    return handler({ key: this.key, value: format.decode(this.#value), ...this.window }, tx);
  }
}
