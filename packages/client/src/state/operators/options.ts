// The options that `aggregate` and the joins share, and the checks of all options of this subpath.

import { describeValue } from "../../base/errors/describe-value.ts";
import { checkBooleans, invalidConfig } from "../../base/errors/state-errors.ts";
import { unknownOptionNames } from "../../base/options/option-names.ts";
import { type BoundsTable, withDefaults } from "../../base/options/options.ts";
import type { Varve } from "../../facade/varve.ts";
import { type Pipeline, pipelineOptionNames } from "../../log/transaction/options.ts";
import type { StateInputOptions } from "../../log/transaction/pipeline-extension.ts";
import type { TypedPipelineOptions } from "../../log/typed/inference.ts";
import { type TopicRef, topicName } from "../../log/typed/topic.ts";
import { defineState } from "../engine/definition.ts";
import type { EventTimeSettings, Operator, OperatorHost } from "../tasks/operator.ts";

export interface StoreOptions {
  /** Keeps the state on disk, below this directory, with the package `level`. By default it is in memory. */
  readonly directory?: string | undefined;
}

/** The options that `aggregate` and the joins share with `pipeline` and with each other. */
export interface StatefulOptions<Item>
  extends Omit<TypedPipelineOptions<never>, "topics" | "start">,
    StoreOptions,
    StateInputOptions<Item> {}

export interface EventTimeOptions {
  /**
   * How far, in milliseconds, stream time must be past a window's end before the window closes.
   * Records that arrive after that are late. The pipeline warns if this is not set.
   */
  readonly graceMs?: number | undefined;
  /**
   * After this long without a record, stream time advances with the wall clock, so that windows
   * close on an idle input, unless its data is old. May be `Infinity`. Default 10,000.
   */
  readonly idleMs?: number | undefined;
  /** The topic for records that arrive after their window has closed. Created if it is missing. Default `ID.late`. */
  readonly lateTopic?: TopicRef | undefined;
  /**
   * Whether a pipeline that reaches its `until` position closes all open windows. Otherwise they stay
   * open for the next run.
   */
  readonly closeAtEnd?: boolean | undefined;
}

export interface WindowedPipeline extends Pipeline {
  /**
   * The number of records that arrived after their window had closed, in the transactions that this
   * instance has committed.
   */
  readonly lateRecords: number;
}

/** The limit of every duration option: ten years, which keeps due times safe integers. */
const durationMsMax = 315_360_000_000;

const eventTimeBounds = {
  graceMs: {
    default: 0,
    min: 0,
    max: durationMsMax,
    about: "How long a window waits for records that are out of order.",
  },
  idleMs: { default: 10_000, min: 0, max: durationMsMax, about: "When stream time runs on with the clock." },
} as const;
eventTimeBounds satisfies BoundsTable;

/**
 * The extra time that windows stay open when neither `graceMs` nor `lateTopic` is set. Without it,
 * records of producers that send at the same moment would be late.
 */
const defaultMarginMs = 3_000;
const lateWarning =
  "a record arrived after its window had closed, and is not in the results; raise graceMs; " +
  "if a live producer pauses, raise idleMs; if it is a pipeline that changes keys, use groupBy here instead, or orderedPipeline there";

/**
 * Validates `graceMs` and `idleMs`, and fills in their defaults.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function durationsOf({ graceMs, idleMs }: EventTimeOptions): Pick<EventTimeSettings, "graceMs" | "idleMs"> {
  const isEndless = idleMs === Number.POSITIVE_INFINITY;
  const values = withDefaults(eventTimeBounds, { graceMs, idleMs: isEndless ? undefined : idleMs });
  return { graceMs: values.graceMs, idleMs: isEndless ? idleMs : values.idleMs };
}

/**
 * Validates the event-time options of a windowed aggregate or join, and fills in their defaults.
 * @param emitsAtClose whether some results are emitted only when their window closes.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function eventTimeOf(
  host: OperatorHost,
  options: EventTimeOptions & StatefulOptions<never>,
  emitsAtClose: boolean,
): EventTimeSettings {
  const { graceMs, lateTopic, until = "never", closeAtEnd = emitsAtClose ? undefined : false } = options;
  if (lateTopic !== undefined && typeof topicName(lateTopic) !== "string")
    throw invalidConfig(`lateTopic is ${describeValue(lateTopic)}; expected a topic`);
  checkBooleans({ closeAtEnd });
  if (closeAtEnd && until === "never") throw invalidConfig('closeAtEnd needs an end, such as until: "end"');
  if (graceMs === undefined)
    host.warnOnce(
      "windows.grace",
      "graceMs is not set, so a record that is a few seconds out of order is late; pass graceMs: 30_000, or as long as results may wait",
    );
  const marginMs = graceMs === undefined && lateTopic === undefined ? defaultMarginMs : 0;
  return {
    ...durationsOf(options),
    lateTopic: topicName(lateTopic),
    marginMs,
    closeAtEnd,
    hasWindows: true,
    lateWarning,
  };
}

export function checkDuration(name: string, value: unknown, min: number, max: number = durationMsMax): number {
  if (Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max) return value as number;
  throw invalidConfig(`${name} is ${describeValue(value)}; it must be an integer from ${min} to ${max}`);
}

/**
 * Checks the option names of a stateful call, such as `aggregate`.
 * @throws {ClusterError} INVALID_CONFIG unless `options` is an object with only these names.
 */
export function checkStateOptions(call: string, options: unknown, names: readonly string[]): void {
  if (typeof options !== "object" || options === null)
    throw invalidConfig(`${call} takes an object of options, not ${describeValue(options)}`);
  const [unknown] = unknownOptionNames(options, names);
  if (unknown !== undefined) throw invalidConfig(`${call} has no option ${JSON.stringify(unknown)}`);
}

const inputNames = ["groupBy", "time", "repartition", "checkKeys"];
const pipelineNames = [...Object.keys(pipelineOptionNames), "onInvalid", ...inputNames].filter(
  (name) => name !== "topics" && name !== "start",
);
export const eventTimeNames: readonly string[] = ["graceMs", "idleMs", "lateTopic", "closeAtEnd"];

/**
 * Starts the pipeline of `aggregate` or a join.
 * @param ownNames the option names that this call accepts besides the common ones.
 * @param create builds the logic that aggregates or joins the records.
 */
export function startOperator(
  varve: Varve,
  call: string,
  options: StatefulOptions<never>,
  ownNames: readonly string[],
  handler: unknown,
  create: (host: OperatorHost) => Omit<Operator, "directory">,
): WindowedPipeline {
  if (typeof varve?.pipeline !== "function")
    throw invalidConfig(`${call} takes the client first, as in ${call}(varve, options, handler)`);
  checkStateOptions(call, options, [...pipelineNames, "directory", ...ownNames]);
  let lateRecords = 0;
  const onLate = (count: number) => {
    lateRecords += count;
  };
  const state = defineState((host) => ({ ...create(host), directory: options.directory, onLate }));
  const forPipeline = Object.fromEntries(Object.entries(options).filter(([name]) => pipelineNames.includes(name)));
  const pipeline = varve.pipeline({ ...forPipeline, state } as never, handler as never);
  return Object.defineProperty(pipeline, "lateRecords", { get: () => lateRecords }) as WindowedPipeline;
}
