// What the kinds of aggregates share: the application's functions, and the way to its handler.

import { isThenable } from "../../base/async/maybe-promise.ts";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { Arrival, OperatorHost } from "../tasks/operator.ts";
import type { PartitionState, Result } from "../tasks/partition-state.ts";
import { type EntryResolver, isReference, LargeValues, largeLengthMin } from "./large-values.ts";
import type { StateFormat } from "./value-format.ts";

/** A result of `aggregate`: a key and its aggregated value. */
export interface Aggregate<Value> {
  readonly key: string;
  readonly value: Value;
}

/** The time range of a window or session. */
export interface WindowBounds {
  /** The window's start, inclusive, in milliseconds since the Unix epoch. */
  readonly startMs: number;
  /**
   * The window's end, in milliseconds since the Unix epoch. A time window excludes its end. A
   * session ends at the time of its last record.
   */
  readonly endMs: number;
}

export interface WindowAggregate<Value> extends Aggregate<Value>, WindowBounds {
  /**
   * For session windows with `emit: "update"`: the time ranges of earlier results that this result
   * supersedes, because their sessions have since grown or merged.
   */
  readonly replaces?: readonly WindowBounds[];
}

export type ResultWindow = Omit<WindowAggregate<never>, "key" | "value">;

export interface AggregatorOptions {
  readonly format: StateFormat<unknown>;
  readonly initial: unknown;
  readonly add: (value: unknown, record: ConsumerRecord) => unknown;
  readonly merge: (earlier: unknown, later: unknown) => unknown;
  readonly handler: (result: Aggregate<unknown>, tx: TypedPipelineTransaction) => unknown;
  readonly emit: "close" | "update";
  /**
   * Whether the handler gets only the last update per key and window, just before each commit, instead
   * of an update after every record. False if the pipeline has retries or a dead-letter topic, since
   * those need to know which input record made the handler fail.
   */
  readonly isCoalescing: boolean;
  readonly reader: OperatorHost["reader"];
  readonly resolveEntry: EntryResolver;
}

/**
 * Applies an aggregate's `add` and `merge` functions to its stored values, and passes the results to
 * the application's handler.
 */
export class Aggregator {
  readonly emitsUpdates: boolean;
  readonly isCoalescing: boolean;
  readonly #options: AggregatorOptions;
  readonly #initial: string;

  constructor(options: AggregatorOptions) {
    this.emitsUpdates = options.emit === "update";
    this.isCoalescing = options.isCoalescing;
    this.#options = options;
    this.#initial = options.format.encode(options.initial);
  }

  /**
   * Applies the application's `add` function to an input record and the `stored` aggregate value.
   * @param isShared whether the record is also added to other, overlapping windows.
   * @returns the string to store: normally the new value's JSON. A large value is serialized only at
   * the commit, and a placeholder such as `#3` is returned for it.
   */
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

  /**
   * Keeps a large aggregate value parsed until the transaction ends, to avoid parsing it for each
   * record.
   * @returns a placeholder to store instead of the JSON, or `json` itself if the value is not kept.
   */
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

  resultOf(state: PartitionState, key: string, json: string, window: ResultWindow | undefined): AggregateResult {
    return new AggregateResult(this.#options, state, key, json, window);
  }

  /**
   * Passes a changed aggregate to the application's handler, either now or just before the commit.
   * @param earlier what the previous handler call returned, if one record updates several windows. It
   * is awaited first, to keep the calls in order.
   */
  update({ state, tx }: Arrival, id: string, result: Result, earlier?: unknown): unknown {
    if (this.isCoalescing) return void state.updates.set(id, result);
    return isThenable(earlier) ? earlier.then(() => result.emit(tx)) : result.emit(tx);
  }
}

export class AggregateResult implements Result {
  readonly key: string;
  readonly window: ResultWindow | undefined;
  /**
   * The aggregate's value as JSON, or a placeholder for a large value that is not serialized yet.
   * Later records of the same transaction may replace it before it is emitted.
   */
  stored: string;
  /**
   * For a session window's pending result: the time ranges under which the handler last saw this
   * session's records, before the session grew or merged. The pending result supersedes those earlier
   * results.
   */
  emittedBounds: readonly WindowBounds[] | undefined;
  readonly #options: AggregatorOptions;
  readonly #state: PartitionState;

  constructor(
    options: AggregatorOptions,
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
    return `${JSON.stringify({ key: this.key, ...this.window }).slice(0, -1)},"value":${this.#value}}`;
  }

  emit(tx: TypedPipelineTransaction): unknown {
    const { format, handler } = this.#options;
    return handler({ key: this.key, value: format.decode(this.#value), ...this.window }, tx);
  }
}
