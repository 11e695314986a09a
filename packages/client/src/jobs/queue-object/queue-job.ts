// What the handler of a queue object gets.

import { ClusterError } from "@varve/model";
import { checkNames } from "../../base/options/option-names.ts";
import { Job, type PostponeOptions, type ReleaseOptions } from "../../log/job-records/job.ts";
import { checkDelayMs } from "../../log/job-records/prepare-jobs.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import type { JobPosition, SavedJobRef } from "../handles/job-status.ts";
import type { JobBatch } from "../settings/work-options.ts";
import type {
  EventData,
  EventsOf,
  JobSteps,
  ResultOption,
  StepContext,
  StepOptions,
  Stored,
  WaitForOptions,
} from "../steps/step-types.ts";
import type { AnyJobs, ChildJob, JobData, JobName, JobOutput } from "./queue-options.ts";
import { pausableKeyOf } from "./worker-keys.ts";

declare const endedBrand: unique symbol;

/**
 * What `job.postpone`, `release`, `reject` and `pauseKey` resolve with. A handler returns it in place of
 * a result.
 */
export interface JobEnded {
  readonly [endedBrand]: true;
}

export const jobEnded = {} as JobEnded;

/** The operations of a `QueueJob` that need a client. A worker supplies them, or in tests `fakeJob`. */
export interface JobCalls {
  children(job: Job): Promise<unknown>;
  pauseKey(job: Job, key: string, delayMs: number): Promise<void>;
  /** Undefined unless the queue has steps. */
  readonly steps?: JobSteps | undefined;
}

/** The job that a handler of `queue.work` receives, with its name and validated data. */
export class QueueJob<Jobs = AnyJobs, Name extends JobName<Jobs> = JobName<Jobs>> {
  readonly name: Name;
  /** The job's data, as parsed by the schema of its name. */
  readonly data: JobData<Jobs[Name]>;
  /** The job's underlying record, with its key, headers and timestamp. */
  readonly raw: Job;
  readonly #calls: JobCalls;

  /**
   * Wraps a delivered job with its decoded data. Only workers and `fakeJob` call this.
   * @internal
   */
  constructor(raw: Job, name: Name, data: JobData<Jobs[Name]>, calls: JobCalls) {
    this.name = name;
    this.data = data;
    this.raw = raw;
    this.#calls = calls;
  }

  /** The `id` option that the job was added with, if any. */
  get id(): string | undefined {
    return this.raw.id;
  }

  /**
   * A stable id of this job, to deduplicate a side effect that must happen once, such as a payment. Unlike
   * `position`, it stays the same when the job is requeued from the dead-letter topic, and no later job reuses it.
   * See docs/delivery.md.
   */
  get idempotencyKey(): string {
    return this.raw.idempotencyKey;
  }

  get position(): JobPosition {
    const { topic, partition, offset } = this.raw;
    return { topic, partition, offset };
  }

  /** A reference to this job that can be saved, for example as JSON, and passed to `queue.job` later. */
  get ref(): SavedJobRef {
    const { position, id } = this;
    const { timestamp, leaderEpoch } = this.raw;
    return { ...position, timestamp, leaderEpoch, ...(id !== undefined && { jobId: id }) };
  }

  /**
   * The number of this delivery, starting at 1. It rises after a failed attempt or a worker's crash, but
   * not after `postpone`.
   */
  get deliveryCount(): number {
    return this.raw.deliveryCount;
  }

  /** Aborts at the job's timeout, when it is cancelled by force, and when its lock is lost. */
  get signal(): AbortSignal {
    return this.raw.signal;
  }

  /**
   * Shows `value` in the job's status and to a sender that awaits the result. Returns at once. A value
   * that is not JSON of at most 4,096 bytes is dropped with a warning.
   */
  progress(value: unknown): void {
    this.raw.progress(value);
  }

  /**
   * Adds a line of up to 2,000 characters to the job's log, which keeps the latest 16,384 characters.
   * Returns at once.
   */
  log(message: string): void {
    Job.lockOf(this.raw).reportLog?.(String(message));
  }

  /**
   * Returns the state and result of each child of this job, in the order in which they were added.
   * @throws {JobError} if a result is missing, or a child has failed and `onChildFailure` is not
   * "continue".
   * @throws {InvalidValueError} if this worker's schema rejects a result. Uncaught, it leaves the job to
   * other workers.
   */
  children(): Promise<ChildJob<Jobs>[]> {
    return this.#calls.children(this.raw) as Promise<ChildJob<Jobs>[]>;
  }

  /** Runs a step whose result has a schema, and resolves with the schema's output. */
  step<Input, Output>(
    name: string,
    run: (step: StepContext) => NoInfer<Input> | PromiseLike<NoInfer<Input>>,
    options: StepOptions & Required<ResultOption<StandardSchema<Input, Output>>>,
  ): Promise<Output>;
  /**
   * Runs `run` and stores its result. The handler starts from its beginning after each sleep, wait, retry or crash,
   * and a step that has a stored result then resolves with it. The queue needs `steps: true`. See docs/steps.md.
   * @param name must be unique among the job's steps.
   * @throws {StepError} once the step has used up its attempts.
   */
  step<Result>(
    name: string,
    run: (step: StepContext) => Result,
    options?: StepOptions & ResultOption<undefined>,
  ): Promise<Stored<Awaited<Result>>>;
  step(name: string, run: (step: StepContext) => unknown, options: StepOptions & ResultOption = {}): Promise<unknown> {
    return this.#steps.step(name, run, options);
  }

  /**
   * Resolves `durationMs` after the job first got here. Meanwhile the job holds no worker and no lock.
   * @param name must be unique among the job's sleeps.
   */
  sleep(name: string, durationMs: number): Promise<void> {
    return this.#steps.sleep(name, durationMs) as Promise<void>;
  }

  /** Waits for the job's next event of this name, without a time limit. */
  waitFor<Event extends keyof EventsOf<Jobs> & string>(
    event: Event,
    options?: WaitForOptions & { readonly timeoutMs?: undefined },
  ): Promise<EventData<EventsOf<Jobs>[Event]>>;
  /**
   * Waits for the job's next event of this name, which may have come before the call. Meanwhile the job holds no
   * worker and no lock.
   * @returns the event's data, or undefined if it has not come within `timeoutMs`.
   */
  waitFor<Event extends keyof EventsOf<Jobs> & string>(
    event: Event,
    options: WaitForOptions,
  ): Promise<EventData<EventsOf<Jobs>[Event]> | undefined>;
  waitFor(event: string, options: WaitForOptions = {}): Promise<unknown> {
    return this.#steps.waitFor(event, options);
  }

  /**
   * Runs the job again after `delayMs`, without using up an attempt. Return this call's promise from
   * the handler.
   */
  async postpone(options: PostponeOptions): Promise<JobEnded> {
    await this.raw.postpone(options);
    return jobEnded;
  }

  /**
   * Stops the delivery of all jobs that have this job's key for `delayMs`, as after an HTTP 429. This
   * job is requeued without using up an attempt. Return this call's promise from the handler.
   */
  async pauseKey(options: PostponeOptions): Promise<JobEnded> {
    checkNames("pauseKey", options, ["delayMs"]);
    await this.#calls.pauseKey(this.raw, pausableKeyOf(this.raw), checkDelayMs("delayMs", options.delayMs));
    return jobEnded;
  }

  /** Fails this attempt, as throwing does. `delayMs` replaces the backoff before the next attempt. */
  async release(options?: ReleaseOptions): Promise<JobEnded> {
    await this.raw.release(options);
    return jobEnded;
  }

  /** Dead-letters the job without further attempts. */
  async reject(cause?: unknown): Promise<JobEnded> {
    await this.raw.reject(cause);
    return jobEnded;
  }

  get #steps(): JobSteps {
    if (this.#calls.steps !== undefined) return this.#calls.steps;
    throw new ClusterError(
      "INVALID_CONFIG",
      `queue ${this.raw.topic}: step, sleep and waitFor need the queue option steps: true`,
    );
  }
}

type Returned<Definition> = JobOutput<Definition> | JobEnded;

/** A worker's handler for each job name. Jobs whose names have no handler are left to other workers. */
export type JobHandlers<Jobs> = {
  readonly [Name in JobName<Jobs>]?: (
    job: QueueJob<Jobs, Name>,
  ) => Returned<Jobs[Name]> | Promise<Returned<Jobs[Name]>>;
};

type BatchReturned<Jobs, Name extends JobName<Jobs>> =
  unknown extends JobOutput<Jobs[Name]>
    ? unknown
    : ReadonlyMap<QueueJob<Jobs, Name>, Returned<Jobs[Name]> | Promise<Returned<Jobs[Name]>>>;

/**
 * A batch worker's handler for each job name. If the name has a `result` schema, its handler returns a Map
 * from each job to its result or a promise of it. Jobs whose names have no handler are left to other workers.
 */
export type BatchHandlers<Jobs> = {
  readonly [Name in JobName<Jobs>]?: (
    jobs: JobBatch<QueueJob<Jobs, Name>>,
  ) => BatchReturned<Jobs, Name> | Promise<BatchReturned<Jobs, Name>>;
};
