// `tx.state`: a partition's keyed state as one call of a handler sees it.

import { ClusterError } from "@varve/model";
import { invalidConfig } from "../../base/errors/state-errors.ts";
import { dueOf, type Entry, entryOf, jsonOf, never } from "../stores/entry.ts";
import type { OperatorHost } from "../tasks/operator.ts";
import { checkKey } from "../tasks/origin.ts";
import type { PartitionState } from "../tasks/partition-state.ts";
import { Collection, type StateList, type StateMap, type StateSet } from "./collections.ts";
import { checkDuration, checkStateOptions } from "./options.ts";
import type { StateFormat } from "./value-format.ts";

/**
 * The key-value state that a pipeline's handler reads and writes as `tx.state`. Each input partition has its own.
 * Changes commit with the transaction, and those of a failed handler call are rolled back.
 */
export interface KeyedState<Value> {
  /**
   * Returns a copy of the key's value, or undefined if it is missing or expired. Call `set` to
   * store a change.
   */
  get(key: string): Value | undefined;
  /**
   * Stores the key's value. `options.ttlMs` overrides the state's time to live.
   * @throws {ClusterError} INVALID_RECORD unless JSON and the schema can hold the value;
   * MESSAGE_TOO_LARGE.
   */
  set(key: string, value: Value, options?: { readonly ttlMs?: number | undefined }): void;
  /** Deletes the key's value. The key's timer and collection stay. */
  delete(key: string): void;
}

/** The type of `tx.state`: values, and for each key also a timer and a collection. */
export interface PipelineState<Value> extends KeyedState<Value> {
  /** The sorted keys of this partition that have a value or a collection. */
  keys(options?: { readonly prefix?: string | undefined }): Promise<string[]>;
  /** Calls `onTimer` once stream time reaches `timeMs`, in milliseconds since the Unix epoch. It replaces the key's earlier timer. */
  setTimer(key: string, timeMs: number): void;
  /** Cancels the key's timer, if it has one. */
  clearTimer(key: string): void;
  /** Returns the list that the state keeps for this key. It is empty until items are added. */
  listOf<Item = unknown>(key: string): StateList<Item>;
  /** Returns the set of strings that the state keeps for this key. It is empty until members are added. */
  setOf(key: string): StateSet;
  /** Returns the map that the state keeps for this key. It is empty until items are added. */
  mapOf<Item = unknown>(key: string): StateMap<Item>;
}

/** The settings that all `tx.state` objects of one pipeline share. */
export interface ViewSettings<Value> {
  readonly host: OperatorHost;
  readonly format: StateFormat<Value>;
  /** The JSON codec for the items of lists and maps in the state. It applies no schema. */
  readonly itemFormat: StateFormat<unknown>;
  /** The default time to live of the state's keys. May be infinite. */
  readonly ttlMs: number;
  readonly allowsTimers: boolean;
}

/**
 * The two event times that govern the time to live of state keys during one handler call: the time
 * from which it counts for written keys, and the time up to which stored keys have expired.
 */
export interface CallTime {
  /** The event time from which the time to live of a key written in this call counts. */
  readonly nowMs: number;
  /**
   * The event time up to which keys count as expired during this handler call, even if they are still
   * stored.
   */
  readonly expiredMs: number;
}

export class StateView<Value> implements PipelineState<Value> {
  readonly #settings: ViewSettings<Value>;
  readonly #time: CallTime | undefined;
  readonly #onKey: ((key: string) => void) | undefined;
  #state: PartitionState | undefined;

  /**
   * Creates `tx.state` for one call of a handler.
   * @param time undefined if keys expire by the wall clock.
   * @param onKey gets each key that the handler uses.
   */
  constructor(
    settings: ViewSettings<Value>,
    state: PartitionState,
    time: CallTime | undefined,
    onKey?: (key: string) => void,
  ) {
    this.#onKey = onKey;
    this.#settings = settings;
    this.#state = state;
    this.#time = time;
  }

  get(key: string): Value | undefined {
    const entry = this.#stateFor(key).get(`k${key}`);
    return entry === undefined || this.#isExpired(entry) ? undefined : this.#settings.format.decode(jsonOf(entry));
  }

  set(key: string, value: Value, options?: { readonly ttlMs?: number | undefined }): void {
    const state = this.#stateFor(key);
    if (options !== undefined) checkStateOptions("state.set", options, ["ttlMs"]);
    const ttlMs = options?.ttlMs === undefined ? this.#settings.ttlMs : checkDuration("ttlMs", options.ttlMs, 1);
    state.put(`k${key}`, entryOf(this.#settings.format.encode(value), this.#dueAfter(ttlMs)));
  }

  delete(key: string): void {
    const state = this.#stateFor(key);
    if (state.get(`k${key}`) !== undefined) state.put(`k${key}`, null);
  }

  async keys(options: { readonly prefix?: string | undefined } = {}): Promise<string[]> {
    checkStateOptions("state.keys", options, ["prefix"]);
    const { prefix = "" } = options;
    checkKey("the key of tx.state", prefix);
    const state = this.#openState();
    const ids = [await state.keys(`k${prefix}`), await state.keys(`c${prefix}`)].flat();
    return [...new Set(ids.filter((id) => !this.#isExpired(state.get(id)!)).map((id) => id.slice(1)))].sort();
  }

  setTimer(key: string, timeMs: number): void {
    const state = this.#stateFor(key);
    if (!this.#settings.allowsTimers) throw invalidConfig("setTimer needs a function in keyedState({ onTimer })");
    checkDuration("the time of a timer", timeMs, 0, Number.MAX_SAFE_INTEGER);
    // A timer in the past fires as soon as time moves. One that sets itself again could otherwise fire forever.
    state.put(`t${key}`, entryOf(`${timeMs}`, Math.max(timeMs, this.#time!.expiredMs + 1)));
  }

  clearTimer(key: string): void {
    const state = this.#stateFor(key);
    if (state.get(`t${key}`) !== undefined) state.put(`t${key}`, null);
  }

  listOf<Item>(key: string): StateList<Item> {
    return this.#collection(key, "list") as StateList<Item>;
  }

  setOf(key: string): StateSet {
    return this.#collection(key, "set") as StateSet;
  }

  mapOf<Item>(key: string): StateMap<Item> {
    return this.#collection(key, "map") as StateMap<Item>;
  }

  close(): void {
    this.#state = undefined;
  }

  #collection(key: string, kind: "list" | "set" | "map"): Collection {
    const host = {
      state: () => this.#stateFor(key),
      dueMs: () => this.#dueAfter(this.#settings.ttlMs),
      isExpired: (entry: Entry) => this.#isExpired(entry),
      format: this.#settings.itemFormat,
    };
    return new Collection(host, key, kind);
  }

  #dueAfter(ttlMs: number): number {
    if (ttlMs === never) return never;
    return (this.#time?.nowMs ?? Math.floor(this.#settings.host.clock.wallMs())) + ttlMs;
  }

  #isExpired(entry: Entry): boolean {
    const dueMs = dueOf(entry);
    return dueMs !== never && dueMs <= (this.#time?.expiredMs ?? this.#settings.host.clock.wallMs());
  }

  #stateFor(key: string): PartitionState {
    checkKey("the key of tx.state", key);
    const state = this.#openState();
    this.#onKey?.(key);
    return state;
  }

  #openState(): PartitionState {
    if (this.#state !== undefined) return this.#state;
    throw new ClusterError("INVALID_TXN_STATE", "the handler has returned; use tx.state only during its call");
  }
}
