// `keyedState`: values by key for the handler of a pipeline.

import { ClusterError } from "@varve/model";
import type { ConsumerRecord } from "../../consumer/consumer-record.ts";
import type { StateDefinition } from "../../transaction/pipeline-extension.ts";
import type { StandardSchema } from "../../typed/standard-schema.ts";
import type { TopicRef } from "../../typed/topic.ts";
import { isThenable } from "../../typed/values.ts";
import { defineState } from "../engine/definition.ts";
import type { OperatorHost } from "../engine/operator.ts";
import { checkKey } from "../engine/origin.ts";
import type { PartitionState } from "../engine/partition-state.ts";
import { checkDuration, checkNames, type StoreOptions } from "../options.ts";
import { dueOf, entryOf, jsonOf, never } from "../stores/entry.ts";
import { StateFormat } from "./value-format.ts";

export interface KeyedStateOptions<Value> extends StoreOptions {
  /** A synchronous Standard Schema validator that accepts its own output. */
  readonly schema?: StandardSchema<unknown, Value> | undefined;
  /** A key expires this long after its last `set`, by the clock. By default it stays. */
  readonly ttlMs?: number | undefined;
}

/** The state of the record's partition. Changes commit with the transaction, and a failed attempt leaves none. */
export interface KeyedState<Value> {
  /** @returns a copy, so a change to it needs a `set`. */
  get(key: string): Value | undefined;
  /** @throws {ClusterError} INVALID_RECORD unless JSON and the schema can hold the value; MESSAGE_TOO_LARGE. */
  set(key: string, value: Value, options?: { readonly ttlMs?: number | undefined }): void;
  delete(key: string): void;
}

/**
 * The `state` option of `varve.pipeline`. See docs/state.md.
 *
 * ```ts
 * varve.pipeline({ id: "visits", topics: "clicks", state: keyedState<number>() }, (click, tx) => {
 *   const user = click.keyText()!;
 *   tx.state.set(user, (tx.state.get(user) ?? 0) + 1);
 * });
 * ```
 * @throws {ClusterError} INVALID_CONFIG
 */
export function keyedState<Value = unknown>(
  options: KeyedStateOptions<Value> = {},
): StateDefinition<KeyedState<Value>> {
  checkNames("keyedState", options, ["schema", "ttlMs", "directory"]);
  const ttlMs = options.ttlMs === undefined ? never : checkDuration("ttlMs", options.ttlMs, 1);
  return defineState((host, { topics }, handler: (record: ConsumerRecord, tx: object) => unknown) => {
    const format = new StateFormat<Value>(host, options.schema);
    return {
      signature: "keyed state",
      streams: [topics as TopicRef | readonly TopicRef[]].flat(),
      directory: options.directory,
      onRecord({ state, record, tx }) {
        const view = new StateView(host, state, format, ttlMs);
        let returned: unknown;
        try {
          returned = handler(record, { signal: tx.signal, send: tx.send, state: view });
          return isThenable(returned) ? Promise.resolve(returned).finally(() => view.close()) : returned;
        } finally {
          if (!isThenable(returned)) view.close();
        }
      },
    };
  });
}

/** The state as one call of the handler sees it. */
class StateView<Value> implements KeyedState<Value> {
  readonly #host: OperatorHost;
  readonly #format: StateFormat<Value>;
  readonly #ttlMs: number;
  #state: PartitionState | undefined;

  constructor(host: OperatorHost, state: PartitionState, format: StateFormat<Value>, ttlMs: number) {
    this.#host = host;
    this.#state = state;
    this.#format = format;
    this.#ttlMs = ttlMs;
  }

  get(key: string): Value | undefined {
    const entry = this.#stateFor(key).get(`k${key}`);
    if (entry === undefined) return undefined;
    const dueMs = dueOf(entry);
    return dueMs !== never && dueMs <= this.#host.clock.wallMs() ? undefined : this.#format.decode(jsonOf(entry));
  }

  set(key: string, value: Value, options?: { readonly ttlMs?: number | undefined }): void {
    const state = this.#stateFor(key);
    if (options !== undefined) checkNames("state.set", options, ["ttlMs"]);
    const ttlMs = options?.ttlMs === undefined ? this.#ttlMs : checkDuration("ttlMs", options.ttlMs, 1);
    const dueMs = ttlMs === never ? never : Math.floor(this.#host.clock.wallMs()) + ttlMs;
    state.put(`k${key}`, entryOf(this.#format.encode(value), dueMs));
  }

  delete(key: string): void {
    const state = this.#stateFor(key);
    if (state.get(`k${key}`) !== undefined) state.put(`k${key}`, null);
  }

  close(): void {
    this.#state = undefined;
  }

  #stateFor(key: string): PartitionState {
    checkKey("the key of tx.state", key);
    if (this.#state !== undefined) return this.#state;
    throw new ClusterError("INVALID_TXN_STATE", "the handler has returned; use tx.state only during its call");
  }
}
