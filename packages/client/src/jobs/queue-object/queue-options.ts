// The public types of `varve.queue`: its declaration, and what its calls take and return.

import type { JobAdmission } from "@varve/api";
import type { ChildFailureRule } from "@varve/model";
import type { RecordField } from "@varve/record";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { JobOptions } from "../../base/records/job-options.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import type { ValueCodec } from "../../log/typed/values.ts";
import type { JobHandle } from "../handles/job-handle.ts";
import type { JobPosition, JobStatus, SavedJobRef } from "../handles/job-status.ts";
import type { QueueCounts } from "../listing/overview.ts";
import type { JobList, PeekedJob } from "../listing/peek.ts";
import type { ScheduleRules, ScheduleTimes } from "../schedules/definition.ts";
import type { BatchLimits, JobRetryOptions, RateLimit, WorkOptions } from "../settings/work-options.ts";
import type { EventDefinitions } from "../steps/step-types.ts";

/**
 * The retry and timeout options of one job, or of all jobs with one name. They override the queue's and
 * the worker's.
 */
export interface AttemptOptions {
  readonly retry?: JobRetryOptions | undefined;
  /** How long the handler may run before the attempt fails. Default: the worker's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

export interface JobDefinition extends AttemptOptions {
  /** The schema of the jobs' data. Without a schema, the data may be any JSON or be left out. */
  readonly data?: StandardSchema | undefined;
  /** The schema of the handler's return value. Without a schema, the return value is not kept. */
  readonly result?: StandardSchema | undefined;
}

/** A queue's `jobs` option: for each job name, the schema of its data or a full `JobDefinition`. */
export type JobDefinitions = Readonly<Record<string, StandardSchema | JobDefinition>>;

/** The job types of a queue without a `jobs` option: any name, with any JSON as data and result. */
export type AnyJobs = Readonly<Record<string, { readonly result: StandardSchema }>>;

type SharedPolicy = Pick<
  WorkOptions,
  | "retry"
  | "rateLimit"
  | "orderBy"
  | "lockMs"
  | "deadLetter"
  | "deadLetterExpired"
  | "deduplicationWindowMs"
  | "resultRetentionMs"
>;

/**
 * A queue's limits and retry rules, which the broker enforces for all workers. The first client that
 * uses the queue with a policy stores it, and `queue.update` replaces it.
 */
export interface QueuePolicy extends SharedPolicy {
  /** The most jobs that run at once, in all workers together. Default: no limit. */
  readonly concurrency?: number | undefined;
  /** Concurrency and rate limits that apply separately to the jobs of each `key`. Jobs without a key are exempt. */
  readonly perKey?:
    | { readonly concurrency?: number | undefined; readonly rateLimit?: RateLimit | undefined }
    | undefined;
  /** How many of the latest finished jobs `queue.finished` can list, up to 10,000. Default 1,000. */
  readonly keepFinished?: number | undefined;
}

export interface QueueOptions<Jobs extends JobDefinitions = AnyJobs, Events extends EventDefinitions = EventDefinitions>
  extends QueuePolicy {
  /** The queue's job names, each with its schemas. Default: any name, with any JSON. */
  readonly jobs?: Jobs | undefined;
  /** Lets handlers use `job.step`, `job.sleep` and `job.waitFor`. See docs/steps.md. */
  readonly steps?: boolean | undefined;
  /** The events that jobs with steps can wait for, each with the schema of its data. Default: any, with any JSON. */
  readonly events?: Events | undefined;
  /** Encodes the data and results of all jobs, steps and events, for example to encrypt them. Default: JSON. */
  readonly codec?: ValueCodec | undefined;
}

type SchemaOf<Definition, Field extends "data" | "result"> = Definition extends StandardSchema
  ? Field extends "data"
    ? Definition
    : undefined
  : Definition extends { readonly [Key in Field]: infer Schema }
    ? Schema
    : undefined;
type Input<Schema, Otherwise> = Schema extends StandardSchema<infer Value, unknown> ? Value : Otherwise;
type Output<Schema, Otherwise> = Schema extends StandardSchema<unknown, infer Value> ? Value : Otherwise;

export type JobName<Jobs> = keyof Jobs & string;
/** The type of the data that `queue.add` takes for a job definition: the input of its data schema. */
export type JobInput<Definition> = Input<SchemaOf<Definition, "data">, unknown>;
/** The type of `job.data` in a handler: the output of the definition's data schema. */
export type JobData<Definition> = Output<SchemaOf<Definition, "data">, unknown>;
/** The type that a job handle's `result` resolves with: the output of the definition's result schema. */
export type JobResultOf<Definition> = Output<SchemaOf<Definition, "result">, undefined>;

export interface Deduplication {
  /**
   * The id by which jobs count as duplicates, of 1 to 255 bytes. Jobs with the same id never run at the
   * same time.
   */
  readonly id: string;
  /**
   * What happens to a new job while another with the same deduplication id is unfinished:
   * - "drop" skips the new job. This is the default.
   * - "replace" drops a waiting job, and gives its place and due time to the new job. If the other job
   *   is already running, the new job waits for it and keeps its own due time.
   * - "keepLast" also replaces a waiting job, but keeps the new job's own due time.
   * - "debounce" is "keepLast" with a `delayMs`, so each job restarts the delay.
   */
  readonly mode?: "drop" | "replace" | "debounce" | "keepLast" | undefined;
  /**
   * Limits how long the mode "debounce" can keep delaying a job. The latest job of a burst is due at
   * most this long after the burst's first job was added. At least `delayMs`.
   */
  readonly maxWaitMs?: number | undefined;
}

export interface FlowJobOptions extends AttemptOptions, Omit<JobOptions, "jobId" | "keepResult"> {
  /** The job's record key, such as a customer id. The queue's `perKey` limits and `orderBy` group jobs by it. */
  readonly key?: RecordField | undefined;
  readonly headers?: Readonly<Record<string, RecordField>> | undefined;
}

export interface AddOptions extends FlowJobOptions {
  /**
   * The job's id, by which `queue.job` finds it. The job is dropped if another with this id is
   * unfinished, or was added within `deduplicationWindowMs`.
   */
  readonly id?: string | undefined;
  /** Drops, replaces or debounces jobs that share a deduplication id. It cannot be combined with `id`. */
  readonly deduplication?: Deduplication | undefined;
}

type Named<Jobs, NameField extends string> = {
  [Name in JobName<Jobs>]: { readonly [Key in NameField]: Name } & (unknown extends JobInput<Jobs[Name]>
    ? { readonly data?: unknown }
    : { readonly data: JobInput<Jobs[Name]> });
}[JobName<Jobs>];

export type JobToAdd<Jobs> = Named<Jobs, "name"> & AddOptions;

/** The options of a call that adds jobs outside a transaction. */
export interface AddCallOptions extends CallOptions {
  readonly tx?: undefined;
}

/** The name and data of a listed job. If this client's schemas reject either, `dataError` says why. */
export type ListedData<Jobs> =
  | {
      [Name in JobName<Jobs>]: {
        readonly name: Name;
        readonly data: JobData<Jobs[Name]>;
        readonly dataError?: undefined;
      };
    }[JobName<Jobs>]
  | { readonly data?: undefined; readonly dataError: string };

/** A page of a queue's unfinished jobs or dead letters, each with its name and decoded data. */
export interface QueueJobList<Data> extends JobList {
  readonly jobs: readonly (PeekedJob & Data)[];
}

/**
 * The arguments of `queue.add` after the job's name: its data, which is optional without a schema, and
 * its options.
 */
export type AddArguments<Definition> =
  unknown extends JobInput<Definition>
    ? [data?: unknown, options?: AddOptions & AddCallOptions]
    : [data: JobInput<Definition>, options?: AddOptions & AddCallOptions];

/** The arguments of `QueueDefinition.encode` after the job's name: those of `queue.add`, without `tx` and `signal`. */
export type EncodeArguments<Definition> =
  unknown extends JobInput<Definition>
    ? [data?: unknown, options?: AddOptions]
    : [data: JobInput<Definition>, options?: AddOptions];

export type FlowJob<Jobs> = Named<Jobs, "name"> &
  FlowJobOptions & {
    readonly children?: readonly FlowJob<Jobs>[] | undefined;
    /**
     * What this job does when a child fails for good: wait for the child to be retried (the default),
     * fail too, or continue without it.
     */
    readonly onChildFailure?: ChildFailureRule | undefined;
  };

/**
 * A tree of jobs in which each parent runs after its children. If the root has an `id`, a duplicate flow
 * is dropped as a whole.
 */
export type Flow<Jobs> = FlowJob<Jobs> & Pick<AddOptions, "id">;

export interface AddedJob<Result = unknown, Events = EventDefinitions> extends JobHandle<Result, Events> {
  /** A reference to the added job that can be saved, for example as JSON, and passed to `queue.job` later. */
  readonly ref: SavedJobRef;
  /**
   * The topic, partition and offset of the job's record. After a failover or a restore, another job may have that
   * offset.
   */
  readonly position: JobPosition;
  /**
   * What deduplication did with the new job:
   * - "added": it is queued as usual.
   * - "dropped": it was a duplicate, and will not run.
   * - "replaced": it took a waiting job's place.
   * - "held": it waits for a running job with its deduplication id.
   * - "unknown": it is stored, but the queue has not reported its outcome.
   */
  readonly outcome: JobAdmission | "unknown";
}

export interface AddedFlow<Result = unknown, Events = EventDefinitions> extends AddedJob<Result, Events> {
  readonly children: readonly AddedFlow[];
}

/**
 * The result or error of one child job, as `job.children` returns it. A parent sees failed children only
 * with `onChildFailure: "continue"`.
 */
export type ChildJob<Jobs> = {
  [Name in JobName<Jobs>]: { readonly name: Name; readonly position: JobPosition } & (
    | { readonly state: "accepted"; readonly result: JobResultOf<Jobs[Name]>; readonly error?: undefined }
    | { readonly state: Exclude<JobStatus["state"], "accepted">; readonly result?: undefined; readonly error: string }
  );
}[JobName<Jobs>];

/** The type that a handler must return: the input of the definition's result schema. */
export type JobOutput<Definition> = Input<SchemaOf<Definition, "result">, unknown>;

export interface QueueWorkOptions
  extends Pick<WorkOptions, "prefetch" | "closeTimeoutMs" | "signal" | "onError" | "clientId"> {
  /** The most jobs that this worker runs at once. Default 1. */
  readonly concurrency?: number | undefined;
  /**
   * How long a handler may run before its attempt fails, for jobs without a timeout of their own.
   * Default 300,000.
   */
  readonly timeoutMs?: number | undefined;
}

export type QueueSchedule<Jobs> = Named<Jobs, "job"> &
  ScheduleTimes &
  ScheduleRules &
  Pick<FlowJobOptions, "key" | "headers" | "retry" | "timeoutMs">;

export interface JobCounts extends QueueCounts {
  /** How many unfinished jobs are neither running nor delayed. This includes the `blocked` jobs. */
  readonly waiting: number;
  /**
   * How many jobs are known to wait for other jobs: those with the same key or deduplication id, or
   * their own child jobs.
   */
  readonly blocked: number;
}

/** The options of `queue.workBatches`: those of `queue.work`, and `batchSize`. */
export interface QueueBatchWorkOptions extends Omit<QueueWorkOptions, "concurrency">, BatchLimits {}
