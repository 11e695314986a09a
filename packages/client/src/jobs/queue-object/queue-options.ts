// The public types of `varve.queue`: its declaration, and what its calls take and return.

import type { JobAdmission } from "@varve/api";
import type { ChildFailureRule } from "@varve/model";
import type { RecordField } from "@varve/record";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { JobOptions } from "../../base/records/job-options.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import type { JobHandle } from "../handles/job-handle.ts";
import type { JobPosition, JobStatus, SavedJobRef } from "../handles/job-status.ts";
import type { QueueCounts } from "../listing/overview.ts";
import type { JobList, PeekedJob } from "../listing/peek.ts";
import type { ScheduleRules, ScheduleTimes } from "../schedules/definition.ts";
import type { JobRetryOptions, RateLimit, WorkOptions } from "../settings/work-options.ts";

/** Options of one job, or of all jobs of one name. They replace the queue's and the worker's. */
export interface AttemptOptions {
  readonly retry?: JobRetryOptions | undefined;
  /** An attempt fails after this long. Default: the worker's. */
  readonly timeoutMs?: number | undefined;
}

export interface JobDefinition extends AttemptOptions {
  /** Without it, the jobs have any JSON, or nothing. */
  readonly data?: StandardSchema | undefined;
  /** Without it, what the handler returns is not kept. */
  readonly result?: StandardSchema | undefined;
}

/** By job name, the schema of its data or a whole definition. */
export type JobDefinitions = Readonly<Record<string, StandardSchema | JobDefinition>>;

/** Of a queue without `jobs`: any name, with any JSON as its data and result. */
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

/** The broker enforces it for all workers. The first client that uses the queue with a policy stores it. */
export interface QueuePolicy extends SharedPolicy {
  /** Jobs that run at once, in all workers together. Default: no limit. */
  readonly concurrency?: number | undefined;
  /** Limits for the jobs of each `key`. Jobs without a key have none. */
  readonly perKey?:
    | { readonly concurrency?: number | undefined; readonly rateLimit?: RateLimit | undefined }
    | undefined;
  /** How many of the latest finished jobs are listed, up to 10,000. Default 1,000. */
  readonly keepFinished?: number | undefined;
}

export interface QueueOptions<Jobs extends JobDefinitions = AnyJobs> extends QueuePolicy {
  readonly jobs?: Jobs | undefined;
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
/** What `add` takes. */
export type JobInput<Definition> = Input<SchemaOf<Definition, "data">, unknown>;
/** What a handler gets. */
export type JobData<Definition> = Output<SchemaOf<Definition, "data">, unknown>;
/** What `result` resolves with. */
export type JobResultOf<Definition> = Output<SchemaOf<Definition, "result">, undefined>;

export interface Deduplication {
  /** 1 to 255 bytes. Jobs with one id never run at the same time. */
  readonly id: string;
  /**
   * While a job with this id is unfinished:
   * - "drop" skips the new job. This is the default.
   * - "replace" gives a waiting job's place and time to the new job. Behind a running job, it keeps its own.
   * - "keepLast" replaces a waiting job too, and keeps the new job's own time.
   * - "debounce" is "keepLast" with a `delayMs`, so each job restarts the delay.
   */
  readonly mode?: "drop" | "replace" | "debounce" | "keepLast" | undefined;
  /**
   * The longest wait of a "debounce": the latest job is due this long after the first of its burst, even if the
   * updates never stop. At least `delayMs`. Needs feature level 7.
   */
  readonly maxWaitMs?: number | undefined;
}

export interface FlowJobOptions extends AttemptOptions, Omit<JobOptions, "jobId" | "keepResult"> {
  /** What `perKey` and `orderBy` go by, such as a customer. */
  readonly key?: RecordField | undefined;
  readonly headers?: Readonly<Record<string, RecordField>> | undefined;
}

export interface AddOptions extends FlowJobOptions {
  /** Names the job. It is dropped if one with this id is unfinished, or was added within `deduplicationWindowMs`. */
  readonly id?: string | undefined;
  readonly deduplication?: Deduplication | undefined;
}

type Named<Jobs, NameField extends string> = {
  [Name in JobName<Jobs>]: { readonly [Key in NameField]: Name } & (unknown extends JobInput<Jobs[Name]>
    ? { readonly data?: unknown }
    : { readonly data: JobInput<Jobs[Name]> });
}[JobName<Jobs>];

export type JobToAdd<Jobs> = Named<Jobs, "name"> & AddOptions;

/** The `tx` of `varve.transaction`, or of the handler of any pipeline. */
export interface JobTransaction {
  readonly signal: AbortSignal;
  readonly send: (topic: never, records: never) => unknown;
}

export interface InTransaction {
  /** The jobs exist only if this transaction commits. It must belong to the queue's client. */
  readonly tx: JobTransaction;
}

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

/** A page of a queue object's unfinished jobs or dead letters, each with its `ListedData`. */
export interface QueueJobList<Data> extends JobList {
  readonly jobs: readonly (PeekedJob & Data)[];
}

/** The arguments of `add` after the name. */
export type AddArguments<Definition> =
  unknown extends JobInput<Definition>
    ? [data?: unknown, options?: AddOptions & AddCallOptions]
    : [data: JobInput<Definition>, options?: AddOptions & AddCallOptions];

export type FlowJob<Jobs> = Named<Jobs, "name"> &
  FlowJobOptions & {
    readonly children?: readonly FlowJob<Jobs>[] | undefined;
    /** When a child fails for good: wait for it to be retried (the default), fail too, or continue without it. */
    readonly onChildFailure?: ChildFailureRule | undefined;
  };

/** With an `id`, a repeated flow is dropped as a whole. */
export type Flow<Jobs> = FlowJob<Jobs> & Pick<AddOptions, "id">;

export interface AddedJob<Result = unknown> extends JobHandle<Result> {
  /** What to save, for example as JSON, so that `queue.job` finds this job again. */
  readonly ref: SavedJobRef;
  /** Where the job's record is. After a failover or a restore, another job may be there. */
  readonly position: JobPosition;
  /**
   * "replaced": it took a waiting job's place. "held": it waits for a running job with its deduplication id.
   * "unknown": it is stored, but the queue has not said what it did with it.
   */
  readonly outcome: JobAdmission | "unknown";
}

export interface AddedFlow<Result = unknown> extends AddedJob<Result> {
  readonly children: readonly AddedFlow[];
}

/** How one child has ended. Only with `onChildFailure: "continue"` can it have failed. */
export type ChildJob<Jobs> = {
  [Name in JobName<Jobs>]: { readonly name: Name; readonly position: JobPosition } & (
    | { readonly state: "accepted"; readonly result: JobResultOf<Jobs[Name]>; readonly error?: undefined }
    | { readonly state: Exclude<JobStatus["state"], "accepted">; readonly result?: undefined; readonly error: string }
  );
}[JobName<Jobs>];

/** What a handler returns as its result. */
export type JobOutput<Definition> = Input<SchemaOf<Definition, "result">, unknown>;

export interface QueueWorkOptions
  extends Pick<WorkOptions, "prefetch" | "closeTimeoutMs" | "signal" | "onError" | "clientId"> {
  /** Jobs that this worker runs at once. Default 1. */
  readonly concurrency?: number | undefined;
  /** For jobs without a timeout of their own. Default 300,000. */
  readonly timeoutMs?: number | undefined;
}

export type QueueSchedule<Jobs> = Named<Jobs, "job"> &
  ScheduleTimes &
  ScheduleRules &
  Pick<FlowJobOptions, "key" | "headers" | "retry" | "timeoutMs">;

export interface JobCounts extends QueueCounts {
  /** Unfinished jobs that are neither running nor delayed. It includes `blocked`. */
  readonly waiting: number;
  /** Those known to wait for their key, their children or a job with their deduplication id. */
  readonly blocked: number;
}
