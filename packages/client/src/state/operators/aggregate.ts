// `aggregate`: folds the records of each key into a value, for all time or per window.

import { invalidConfig } from "../../base/errors/state-errors.ts";
import type { Varve } from "../../facade/varve.ts";
import { checkChoice } from "../../log/group/group-options.ts";
import type { RecordOf, TopicRefs } from "../../log/typed/inference.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { Operator, OperatorHost } from "../tasks/operator.ts";
import { mayRetry } from "../tasks/processor.ts";
import { type Aggregate, Aggregator, type WindowAggregate } from "./aggregator.ts";
import {
  checkDuration,
  checkStateOptions,
  type EventTimeOptions,
  eventTimeNames,
  eventTimeOf,
  type StatefulOptions,
  startOperator,
  type WindowedPipeline,
} from "./options.ts";
import { resolveSessions, sessionWindows } from "./session-windows.ts";
import { resolveValue, runningTotals, timeWindows } from "./time-windows.ts";
import { StateFormat } from "./value-format.ts";

/** The most hopping windows into which one record may fall, which bounds the work per record. */
const windowsPerRecordMax = 1_000;

export interface AggregateOptions<T, Value> extends Omit<StatefulOptions<RecordOf<T>>, "time"> {
  /** The input topic or topics, as names or typed topics. */
  readonly topics: T;
  /** The aggregate's value before its first record. Must be representable as JSON. */
  readonly initial: Value;
  /**
   * Adds a record to the aggregate, and returns the new value. Must be synchronous, and may change
   * and return `value`.
   */
  readonly add: (value: NoInfer<Value>, record: RecordOf<T>) => NoInfer<Value>;
  /**
   * Selects the records to aggregate. A record for which it returns false needs no key, and still
   * advances stream time.
   */
  readonly filter?: ((record: RecordOf<T>) => boolean) | undefined;
  /**
   * A synchronous Standard Schema validator for the aggregate's value, applied on writes and reads.
   * The schema must accept its own output.
   */
  readonly schema?: StandardSchema<unknown, Value> | undefined;
}

export interface WindowOptions<T, Value>
  extends AggregateOptions<T, Value>,
    StatefulOptions<RecordOf<T>>,
    EventTimeOptions {
  /**
   * - `{ sizeMs }`: tumbling windows, aligned to the Unix epoch.
   * - `{ sizeMs, advanceMs }`: hopping windows, which overlap.
   * - `{ gapMs }`: sessions, which end after a longer gap between two records. They need `merge`.
   */
  readonly window: { readonly sizeMs: number; readonly advanceMs?: number | undefined } | { readonly gapMs: number };
  /**
   * When the handler gets a window's result: once when the window closes ("close", the default), or
   * whenever its value has changed ("update").
   */
  readonly emit?: "close" | "update" | undefined;
  /** Combines the values of two session windows, when a new record fills the gap between them. */
  readonly merge?: ((earlier: NoInfer<Value>, later: NoInfer<Value>) => NoInfer<Value>) | undefined;
}

/**
 * Makes it a compile error to give an aggregate a `Set` or `Map` as its `initial` value, since state is
 * stored as JSON.
 */
type JsonInitial<Value, Member> = { readonly initial: Value | ReadonlySet<Member> | ReadonlyMap<Member, unknown> } & ([
  Member,
] extends [never]
  ? unknown
  : { readonly initial: "JSON cannot hold a Set or a Map; use an object or an array" });
/** Makes it a compile error to omit the `merge` option when an aggregate uses session windows. */
type MergeFor<Window> = { readonly window: Window } & ([Window] extends [{ readonly gapMs: number }]
  ? { readonly merge: object }
  : unknown);
/**
 * The options of an aggregate that starts as `[]`. An empty array tells nothing about its items, so
 * their type comes from `add` or `schema`.
 */
interface EmptyListOptions<T, List> {
  readonly initial: readonly [];
  readonly add: (list: List, record: RecordOf<T>) => NoInfer<List>;
}
type ResultHandler<Result> = (result: Result, tx: TypedPipelineTransaction) => unknown;

const ownNames = ["topics", "initial", "add", "filter", "schema", "window"];
const windowNames = ["emit", "merge", "time", ...eventTimeNames];

/** Collects a list per key and window. To type its items, annotate the first parameter of `add`. */
export function aggregate<const T extends TopicRefs, List extends unknown[]>(
  varve: Varve,
  options: EmptyListOptions<T, List> & Omit<WindowOptions<T, List>, "initial" | "add">,
  handler: ResultHandler<WindowAggregate<List>>,
): WindowedPipeline;
/** Collects a list per key. To type its items, annotate the first parameter of `add`. */
export function aggregate<const T extends TopicRefs, List extends unknown[]>(
  varve: Varve,
  options: EmptyListOptions<T, List> &
    Omit<AggregateOptions<T, List>, "initial" | "add"> & { readonly window?: undefined },
  handler: ResultHandler<Aggregate<List>>,
): WindowedPipeline;
/**
 * Starts a pipeline that keeps a running aggregate per key. `handler` gets a key's value whenever
 * it has changed.
 */
export function aggregate<const T extends TopicRefs, Value, Member = never>(
  varve: Varve,
  options: AggregateOptions<T, Value> & { readonly window?: undefined } & JsonInitial<Value, Member>,
  handler: ResultHandler<Aggregate<Value>>,
): WindowedPipeline;
/**
 * Starts a pipeline that aggregates by key and window, and calls `handler` with each result. See docs/state.md.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function aggregate<const T extends TopicRefs, Value, Member = never, Window = unknown>(
  varve: Varve,
  options: WindowOptions<T, Value> & MergeFor<Window> & JsonInitial<Value, Member>,
  handler: ResultHandler<WindowAggregate<Value>>,
): WindowedPipeline;
export function aggregate(varve: Varve, given: object, handler: unknown): WindowedPipeline {
  const options = given as WindowOptions<TopicRefs, unknown>;
  return startOperator(varve, "aggregate", options, [...ownNames, ...windowNames], handler, (host) => {
    const { topics, window, initial, add, merge, emit = window === undefined ? "update" : "close" } = options;
    checkChoice("emit", emit, ["close", "update"]);
    if (typeof add !== "function" || initial === undefined || typeof initial === "function")
      throw invalidConfig("aggregate needs a value and a function, such as initial: 0, add: (count) => count + 1");
    const format = new StateFormat(host, options.schema);
    const aggregator = new Aggregator({
      format,
      initial,
      add,
      merge,
      handler,
      emit,
      isCoalescing: !mayRetry(options),
      reader: host.reader,
      resolveEntry: merge === undefined ? resolveValue : resolveSessions,
    } as never);
    const operator = {
      streams: [topics].flat(),
      filter: options.filter as Operator["filter"],
      ...windowing(host, options, aggregator),
    };
    // A window that has waited for its close has had no update.
    const hasUpdates = window !== undefined && emit === "update";
    return hasUpdates ? { ...operator, signature: `${operator.signature}, emitted on update` } : operator;
  });
}

function windowing(
  host: OperatorHost,
  options: WindowOptions<TopicRefs, unknown>,
  aggregator: Aggregator,
): Pick<Operator, "signature" | "eventTime" | "onRecord" | "onDue"> {
  const { window, merge } = options;
  if (window === undefined) {
    const unused = windowNames.find((name) => options[name as "emit"] !== undefined);
    if (unused !== undefined) throw invalidConfig(`${unused} needs the window option`);
    return { signature: "aggregate", ...runningTotals(aggregator) };
  }
  const eventTime = eventTimeOf(host, options, !aggregator.emitsUpdates);
  const isSession = typeof window === "object" && window !== null && "gapMs" in window;
  checkStateOptions(isSession ? "a session window" : "window", window, isSession ? ["gapMs"] : ["sizeMs", "advanceMs"]);
  if (isSession) {
    const gapMs = checkDuration("window.gapMs", window.gapMs, 1);
    if (typeof merge !== "function") throw invalidConfig("sessions need a function such as merge: (a, b) => a + b");
    return { signature: `sessions with gaps of ${gapMs} ms`, eventTime, ...sessionWindows(host, aggregator, gapMs) };
  }
  if (merge !== undefined) throw invalidConfig("merge is only for sessions, which have window.gapMs");
  const sizeMs = checkDuration("window.sizeMs", window.sizeMs, 1);
  const advanceMsMin = Math.ceil(sizeMs / windowsPerRecordMax);
  const advanceMs = checkDuration("window.advanceMs", window.advanceMs ?? sizeMs, advanceMsMin, sizeMs);
  return {
    signature: `windows of ${sizeMs} ms every ${advanceMs} ms`,
    eventTime,
    ...timeWindows(aggregator, sizeMs, advanceMs),
  };
}
