// The options that `aggregate` and the joins share, and the checks of all options of this subpath.

import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import { describeValue } from "../errors/describe-value.ts";
import { type BoundsTable, withDefaults } from "../options/options.ts";
import { type Pipeline, pipelineOptionNames } from "../transaction/options.ts";
import type { TypedPipelineOptions } from "../typed/inference.ts";
import { type TopicRef, topicName } from "../typed/topic.ts";
import type { Varve } from "../varve.ts";
import { defineState } from "./engine/definition.ts";
import type { EventTimeSettings, Operator, OperatorHost } from "./engine/operator.ts";
import { invalidConfig } from "./errors.ts";

export interface StoreOptions {
  /** Keeps the state on disk, below this directory, with the package `level`. By default it is in memory. */
  readonly directory?: string | undefined;
}

/** Those of `pipeline`, and these. */
export interface StatefulOptions<Item> extends Omit<TypedPipelineOptions<never>, "topics" | "start">, StoreOptions {
  /** The key by which records meet. They then pass through a repartition topic. Default: the record's key. */
  readonly groupBy?: ((record: Item) => string) | undefined;
  /** A record's event time, in milliseconds since the Unix epoch. Default: its timestamp. */
  readonly time?: ((record: Item) => number) | undefined;
}

export interface EventTimeOptions {
  /** How far stream time must be past a window's end before it closes. Default 0. */
  readonly graceMs?: number | undefined;
  /** After this long without a record, stream time runs on with the clock. May be `Infinity`. Default 10,000. */
  readonly idleMs?: number | undefined;
  /** Gets the records that arrive after their window has closed. It is created if it is missing. */
  readonly lateTopic?: TopicRef | undefined;
}

export interface WindowedPipeline extends Pipeline {
  /** The late records in the transactions that this instance has committed. */
  readonly lateRecords: number;
}

/** Ten years, which keeps every due time a safe integer. */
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

export function eventTimeOf({ graceMs, idleMs, lateTopic }: EventTimeOptions): EventTimeSettings {
  const isEndless = idleMs === Number.POSITIVE_INFINITY;
  const values = withDefaults(eventTimeBounds, { graceMs, idleMs: isEndless ? undefined : idleMs });
  if (lateTopic !== undefined && typeof topicName(lateTopic) !== "string")
    throw invalidConfig(`lateTopic is ${describeValue(lateTopic)}; expected a topic`);
  return { graceMs: values.graceMs, idleMs: isEndless ? idleMs : values.idleMs, lateTopic: topicName(lateTopic) };
}

export function checkDuration(name: string, value: unknown, min: number, max: number = durationMsMax): number {
  if (Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max) return value as number;
  throw invalidConfig(`${name} is ${describeValue(value)}; it must be an integer from ${min} to ${max}`);
}

/** @throws {ClusterError} INVALID_CONFIG unless `options` is an object with only these names. */
export function checkNames(call: string, options: unknown, names: readonly string[]): void {
  if (typeof options !== "object" || options === null)
    throw invalidConfig(`${call} takes an object of options, not ${describeValue(options)}`);
  const unknown = Object.entries(options).find(([name, value]) => value !== undefined && !names.includes(name));
  if (unknown !== undefined) throw invalidConfig(`${call} has no option ${JSON.stringify(unknown[0])}`);
}

const sharedNames = ["directory", "groupBy", "time"];
const pipelineNames = [...Object.keys(pipelineOptionNames), "onInvalid"].filter(
  (name) => name !== "topics" && name !== "start",
);
export const eventTimeNames: readonly string[] = ["graceMs", "idleMs", "lateTopic"];

/**
 * Starts the pipeline of `aggregate` or a join.
 * @param ownNames the options that `create` reads.
 * @param create gives the parts of the operator that `StatefulOptions` do not.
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
  checkNames(call, options, [...pipelineNames, ...sharedNames, ...ownNames]);
  const { directory, groupBy, time } = options as StatefulOptions<ConsumerRecord>;
  let lateRecords = 0;
  const onLate = (count: number) => {
    lateRecords += count;
  };
  const state = defineState((host) => {
    const operator = create(host);
    const signature = groupBy === undefined ? operator.signature : `${operator.signature}, with groupBy`;
    return { ...operator, signature, directory, groupBy, time, onLate };
  });
  const forPipeline = Object.fromEntries(Object.entries(options).filter(([name]) => pipelineNames.includes(name)));
  const pipeline = varve.pipeline({ ...forPipeline, state } as never, handler as never);
  return Object.defineProperty(pipeline, "lateRecords", { get: () => lateRecords }) as WindowedPipeline;
}
