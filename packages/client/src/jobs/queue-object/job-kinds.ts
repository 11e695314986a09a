// The job names of a queue, each with its checked schemas and options.

import { ClusterError, jobFilterLengthMax, queueHeaders, workerHeaders } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { codecProblem, schemaProblem } from "../../log/typed/define-topic.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import { anySchema, type ValueCodec, type ValueFormat, withTopic } from "../../log/typed/values.ts";
import { checkRetry, checkTimeoutMs, settingsOf } from "../settings/option-settings.ts";
import { StepFormats } from "../steps/step-formats.ts";
import type { AttemptOptions, JobDefinition, JobDefinitions, QueueOptions } from "./queue-options.ts";

export type Header = readonly [key: string, value: string];

/** The checked schemas and options of all jobs with one name. */
export interface JobKind {
  readonly name: string;
  readonly data: ValueFormat;
  readonly result: ValueFormat | undefined;
  /** Whether the return value of this job name's handler is stored as the job's result. */
  readonly hasResult: boolean;
  readonly options: JobDefinition;
  /** The record headers for a job of this name that sets no `retry` or `timeoutMs` of its own. */
  readonly headers: readonly Header[];
}

/**
 * The schema for job results that have none of their own. A handler that returns nothing stores null, which is
 * read as undefined again.
 */
const anyResultSchema: StandardSchema = {
  "~standard": { version: 1, vendor: "varve", validate: (value) => ({ value: value ?? undefined }) },
};
const nameSyntax = /^[\w.:/-]{1,100}$/;
/**
 * The most characters that a queue's job names may take as a JSON list. A worker sends them in a filter,
 * whose length is limited.
 */
const namesLengthMax = jobFilterLengthMax - 200;
/** How many job names are cached for a queue that accepts any name. The limit bounds its memory. */
const cachedKindsMax = 1_000;

/**
 * The job names of one queue with their schemas and options. The names are either fixed by the `jobs`
 * option, or defined on first use.
 */
export class JobKinds {
  /** The job names that the queue defines. Undefined if it accepts any name. */
  readonly names: readonly string[] | undefined;
  /**
   * The schema and codec for decoding a job's result when its job name has no known result schema. Undefined if
   * the queue has no custom codec, since the result is then plain JSON.
   */
  readonly anyResult: ValueFormat | undefined;
  /** Undefined unless the queue has steps. */
  readonly steps: StepFormats | undefined;
  readonly #queue: string;
  readonly #codecs: Readonly<Record<"data" | "result", ValueCodec | undefined>>;
  readonly #kinds = new Map<string, JobKind>();

  /**
   * Checks a queue's `jobs`, `codec`, `steps` and `events` options. Without definitions, any job name is accepted.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(queue: string, { jobs: definitions, codec, steps, events }: QueueOptions<JobDefinitions>) {
    this.#queue = queue;
    const problem = codecProblem(codec);
    if (problem !== undefined) throw this.invalid(problem);
    if (steps !== undefined && typeof steps !== "boolean")
      throw this.invalid(`steps is ${describeValue(steps)}; it must be true or false`);
    if (events !== undefined && !steps) throw this.invalid("events needs steps: true");
    this.steps = steps ? new StepFormats(queue, events, codec) : undefined;
    this.#codecs = { data: codec, result: codec && withTopic(codec, `${queue}.results`) };
    const jobPart = "a job's result";
    this.anyResult = codec && { name: queue, schema: anyResultSchema, codec: this.#codecs.result, jobPart };
    if (definitions === undefined) return;
    if (typeof definitions !== "object" || definitions === null || "~standard" in definitions)
      throw this.invalid("jobs has a schema for each job name, as in { welcome: z.object({ … }) }");
    this.names = Object.keys(definitions);
    this.checkNameList(this.names);
    for (const [name, given] of Object.entries(definitions)) {
      const isSchema = (given as Partial<StandardSchema> | undefined)?.["~standard"] !== undefined;
      this.#kinds.set(
        name,
        this.#define(name, isSchema ? { data: given as StandardSchema } : (given as JobDefinition)),
      );
    }
  }

  /**
   * Returns the schemas and options of a job name.
   * @throws {ClusterError} INVALID_CONFIG for an unknown or malformed name.
   */
  get(name: string): JobKind {
    const known = this.#kinds.get(name);
    if (known !== undefined) return known;
    if (this.names !== undefined)
      throw this.invalid(
        `it has no job named ${typeof name === "string" ? JSON.stringify(name.slice(0, 100)) : describeValue(name)}; it has ${this.names.join(", ")}`,
      );
    const kind = { ...this.#define(name, {}), result: this.anyResult, hasResult: true };
    if (this.#kinds.size < cachedKindsMax) this.#kinds.set(name, kind);
    return kind;
  }

  /**
   * Returns the schema and codec for the results of jobs with this name. Falls back to a format that accepts any
   * value if the name has no result schema, or if only a newer version of the application knows the name.
   */
  resultFormatOf(name: string): ValueFormat | undefined {
    return this.#kinds.get(name)?.result ?? this.anyResult;
  }

  checkNameList(names: readonly string[]): void {
    if (names.length === 0) throw this.invalid("it needs at least one job name");
    if (JSON.stringify(names).length > namesLengthMax)
      throw this.invalid(`its job names have over ${namesLengthMax} characters in all; use several queues`);
  }

  invalid(problem: string): ClusterError {
    return new ClusterError("INVALID_CONFIG", `queue ${this.#queue}: ${problem}`);
  }

  #define(name: string, definition: JobDefinition): JobKind {
    if (typeof name !== "string" || !nameSyntax.test(name))
      throw this.invalid(`${describeValue(name)} is no job name; it must have 1 to 100 letters, digits or _ . : / -`);
    checkNames(`job ${name} of queue ${this.#queue}`, definition, ["data", "result", "retry", "timeoutMs"]);
    const formatOf = (field: "data" | "result"): ValueFormat => {
      const schema = definition[field] ?? anySchema;
      const problem = schemaProblem(schema);
      if (problem !== undefined) throw this.invalid(`the ${field} schema of job ${name} ${problem}`);
      return { name: this.#queue, schema, codec: this.#codecs[field], jobPart: `the ${field} of job ${name}` };
    };
    const result = definition.result === undefined ? undefined : formatOf("result");
    const headers = headersOf(name, definition);
    return { name, data: formatOf("data"), result, hasResult: result !== undefined, options: definition, headers };
  }
}

const retryHeaders = {
  "share.delivery.count.limit": queueHeaders.attempts,
  "share.retry.backoff.ms": queueHeaders.backoffMs,
  "share.retry.backoff.max.ms": queueHeaders.backoffMsMax,
} as const;

/**
 * Builds the record headers that carry a job's name, retry options and timeout.
 * @param own the job's options, which override those in `shared` field by field.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function headersOf(name: string, shared: JobDefinition, own: AttemptOptions = {}): Header[] {
  const headers = new Map<string, string>([
    [workerHeaders.name, name],
    [queueHeaders.keepResult, "1"],
  ]);
  if (shared.data !== undefined) headers.set(workerHeaders.isValid, "1");
  for (const { retry, timeoutMs } of [shared, own]) {
    checkRetry(retry);
    for (const [key, text] of settingsOf({ retry })) headers.set(retryHeaders[key as keyof typeof retryHeaders], text);
    if (timeoutMs !== undefined) headers.set(workerHeaders.timeoutMs, String(checkTimeoutMs(timeoutMs)));
  }
  return [...headers];
}
