// `keyedState`: values, collections and timers by key for the handler of a pipeline.

import { isThenable } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { invalidConfig, StateError } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { stringifyExactly } from "../../base/records/exact-json.ts";
import { checkChoice } from "../../log/group/group-options.ts";
import type { StateDefinition } from "../../log/transaction/pipeline-extension.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import type { TopicRef } from "../../log/typed/topic.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import { defineState } from "../engine/definition.ts";
import { dueOf, type Entry, jsonOf, never } from "../stores/entry.ts";
import type { EventTimeSettings, OperatorHost } from "../tasks/operator.ts";
import { formatVersions, type PartitionState, type Result } from "../tasks/partition-state.ts";
import { latestOf, leapMsMax, noTime } from "../time/event-clock.ts";
import { deleteMembers } from "./collections.ts";
import { checkDuration, checkStateOptions, durationsOf, type StoreOptions } from "./options.ts";
import { type CallTime, type PipelineState, StateView, type ViewSettings } from "./state-view.ts";
import { StateFormat } from "./value-format.ts";

/** The most members of an expired collection that are deleted in one step. */
const expiredMembersMax = 1_000;

type Handler<Event, Value> = (
  event: Event,
  tx: TypedPipelineTransaction & { readonly state: PipelineState<Value> },
) => unknown;

export interface StateTimer {
  readonly key: string;
  /** The event time for which the timer was set, or at which the key expired. */
  readonly timeMs: number;
}

export interface KeyedStateOptions<Value> extends StoreOptions {
  /**
   * A synchronous Standard Schema validator for the state's values, applied on writes and reads.
   * The schema must accept its own output.
   */
  readonly schema?: StandardSchema<unknown, Value> | undefined;
  /** A value or collection expires this long after its last change. By default it stays. */
  readonly ttlMs?: number | undefined;
  /**
   * Which time `ttlMs` is measured in. "event-time" uses the records' times, so that an outage or a
   * rebuild changes no result; "clock" uses the wall clock. Default "event-time".
   */
  readonly expireBy?: "event-time" | "clock" | undefined;
  /**
   * How far stream time (the highest event time so far) must be past a timer or an expiry before it
   * fires, which leaves time for out-of-order records. Default 0.
   */
  readonly graceMs?: number | undefined;
  /**
   * After this long without a record, stream time advances with the wall clock, so that timers fire
   * on an idle input. May be `Infinity`. Default 10,000.
   */
  readonly idleMs?: number | undefined;
  /** Gets each timer of `tx.state.setTimer` when its time has come, within a transaction. */
  readonly onTimer?: Handler<StateTimer, Value> | undefined;
  /** Gets each value that has expired, within a transaction. */
  readonly onExpire?: Handler<StateTimer & { readonly value: Value }, Value> | undefined;
}

const optionNames = ["schema", "ttlMs", "directory", "expireBy", "graceMs", "idleMs", "onTimer", "onExpire"];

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
): StateDefinition<PipelineState<Value>> {
  checkStateOptions("keyedState", options, optionNames);
  const { ttlMs, directory } = options;
  if (ttlMs !== undefined) checkDuration("ttlMs", ttlMs, 1);
  const hasTimers = options.onTimer !== undefined || options.onExpire !== undefined;
  const eventTime = eventTimeOf(options);
  return defineState(
    (host, { topics, groupBy, time, repartition = groupBy !== undefined }, handler: Handler<ConsumerRecord, Value>) => {
      const streams = [topics as TopicRef | readonly TopicRef[]].flat();
      if (groupBy !== undefined && !repartition)
        throw invalidConfig("keyed state with groupBy is always repartitioned; leave out repartition: false");
      if (time !== undefined && eventTime === undefined && !repartition && streams.length === 1)
        throw invalidConfig('time needs keyedState({ expireBy: "event-time" }), repartition or several topics');
      const settings = viewSettingsOf(host, options);
      return {
        signature: "keyed state",
        streams,
        directory,
        repartition,
        ttlMs,
        hasTimers,
        handlerChoosesKeys: true,
        eventTime,
        onRecord({ state, record, timeMs: ownMs, placeMs, tx, late, onKey }) {
          if (eventTime === undefined)
            return call(handler, record, tx, new StateView(settings, state, undefined, onKey));
          const { closedMs, usedMs = 0 } = state.header;
          state.header.version = formatVersions.second;
          // A record from a fast clock would otherwise find every key expired, and keep its own for too long.
          const isAhead = !hasTimers && time === undefined && ownMs > latestOf(state.header) + leapMsMax;
          const timeMs = isAhead ? Math.min(placeMs, Math.floor(host.clock.wallMs())) : ownMs;
          if (timeMs + settings.ttlMs <= closedMs || timeMs < usedMs) late();
          // A record that is ahead of the stream time must not hide a key from its callbacks.
          const expiredMs = hasTimers ? closedMs : Math.max(closedMs, timeMs - eventTime.graceMs);
          const nowMs = timeMs === noTime ? Math.floor(host.clock.wallMs()) : Math.max(timeMs, closedMs);
          const callTime: CallTime = { nowMs, expiredMs };
          return call(handler, record, tx, new StateView(settings, state, callTime, onKey));
        },
        onDue: (state, id, entry) => closeEntry(settings, options, state, id, entry),
      };
    },
  );
}

/**
 * Returns the event-time settings of keyed state, or undefined if keys expire by the wall clock.
 * @throws {ClusterError} INVALID_CONFIG
 */
function eventTimeOf<Value>(options: KeyedStateOptions<Value>): EventTimeSettings | undefined {
  const { onTimer, onExpire, expireBy = "event-time" } = options;
  checkChoice("expireBy", expireBy, ["event-time", "clock"]);
  for (const [name, callback] of Object.entries({ onTimer, onExpire }))
    if (callback !== undefined && typeof callback !== "function")
      throw invalidConfig(`${name} is ${describeValue(callback)}; expected a function`);
  if (expireBy === "event-time") {
    const lateWarning =
      "a record was handled after timers or expiries of a later time, which may have changed its result; raise graceMs or idleMs";
    return { ...durationsOf(options), marginMs: 0, closeAtEnd: false, trustsLeaps: true, lateWarning };
  }
  const unused = (["graceMs", "idleMs", "onTimer", "onExpire"] as const).find((name) => options[name] !== undefined);
  if (unused !== undefined) throw invalidConfig(`${unused} needs expireBy: "event-time"`);
  return undefined;
}

function viewSettingsOf<Value>(host: OperatorHost, options: KeyedStateOptions<Value>): ViewSettings<Value> {
  return {
    host,
    format: new StateFormat(host, options.schema),
    itemFormat: new StateFormat(host, undefined),
    ttlMs: options.ttlMs ?? never,
    allowsTimers: options.onTimer !== undefined,
  };
}

/**
 * Removes an expired value or collection, or a timer that is due, from keyed state.
 * @returns the pending call of `onExpire` or `onTimer`, if one applies.
 */
function closeEntry<Value>(
  settings: ViewSettings<Value>,
  { onTimer, onExpire }: KeyedStateOptions<Value>,
  state: PartitionState,
  id: string,
  entry: Entry,
): Result | undefined {
  const { host, format } = settings;
  const [key, json, dueMs] = [id.slice(1), jsonOf(entry), dueOf(entry)];
  if (id[0] === "c") return void deleteMembers(state, key, expiredMembersMax);
  state.put(id, null);
  if (id[0] === "t" || onExpire !== undefined) state.header.usedMs = Math.max(state.header.usedMs ?? 0, dueMs);
  const resultOf = <Event>(callback: Handler<Event, Value>, event: Event): Result => ({
    key,
    json: stringifyExactly(event),
    emit: (tx) => call(callback, event, tx, new StateView(settings, state, { nowMs: dueMs, expiredMs: dueMs })),
  });
  if (id[0] === "k") return onExpire && resultOf(onExpire, { key, timeMs: dueMs, value: format.decode(json) });
  if (onTimer !== undefined) return resultOf(onTimer, { key, timeMs: Number(json) });
  const problem = "its state has a timer, but keyedState has no onTimer; to drop the timers, pass onTimer() {}";
  return host.fail(new StateError(host.id, "definition", problem));
}

/**
 * Calls an application's handler with `view` as its `tx.state`. Once the handler has finished, any
 * further use of that `tx.state` throws.
 */
function call<Event, Value>(
  handler: Handler<Event, Value>,
  event: Event,
  tx: TypedPipelineTransaction,
  view: StateView<Value>,
): unknown {
  let returned: unknown;
  try {
    returned = handler(event, { signal: tx.signal, send: tx.send, state: view });
    return isThenable(returned) ? Promise.resolve(returned).finally(() => view.close()) : returned;
  } finally {
    if (!isThenable(returned)) view.close();
  }
}
