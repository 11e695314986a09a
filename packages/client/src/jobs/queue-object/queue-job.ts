// What the handler of a queue object gets.

import { checkNames } from "../../base/options/option-names.ts";
import { Job, type PostponeOptions, type ReleaseOptions } from "../../log/job-records/job.ts";
import { checkDelayMs } from "../../log/job-records/prepare-jobs.ts";
import type { JobPosition, SavedJobRef } from "../handles/job-status.ts";
import type { AnyJobs, ChildJob, JobData, JobName, JobOutput } from "./queue-options.ts";
import { pausableKeyOf } from "./worker-keys.ts";

declare const endedBrand: unique symbol;

/** A handler that has ended its job itself returns this in place of a result. */
export interface JobEnded {
  readonly [endedBrand]: true;
}

export const jobEnded = {} as JobEnded;

/** The calls of a job that need more than its lock. A worker or a fake supplies them. */
export interface JobCalls {
  children(job: Job): Promise<unknown>;
  pauseKey(job: Job, key: string, delayMs: number): Promise<void>;
}

export class QueueJob<Jobs = AnyJobs, Name extends JobName<Jobs> = JobName<Jobs>> {
  readonly name: Name;
  /** The output of its schema. */
  readonly data: JobData<Jobs[Name]>;
  /** Its record, with the key, headers and timestamp. */
  readonly raw: Job;
  readonly #calls: JobCalls;

  /** @internal */
  constructor(raw: Job, name: Name, data: JobData<Jobs[Name]>, calls: JobCalls) {
    this.name = name;
    this.data = data;
    this.raw = raw;
    this.#calls = calls;
  }

  /** The `id` that it was added with. */
  get id(): string | undefined {
    return this.raw.id;
  }

  get position(): JobPosition {
    const { topic, partition, offset } = this.raw;
    return { topic, partition, offset };
  }

  /** What to save, for example as JSON, so that `queue.job` finds this job again. */
  get ref(): SavedJobRef {
    const { position, id } = this;
    const { timestamp, leaderEpoch } = this.raw;
    return { ...position, timestamp, leaderEpoch, ...(id !== undefined && { jobId: id }) };
  }

  /** 1 at first. It rises after a failed attempt and after a crash, but not after `postpone`. */
  get deliveryCount(): number {
    return this.raw.deliveryCount;
  }

  /** Aborts at the job's timeout, when it is cancelled by force, and when its lock is lost. */
  get signal(): AbortSignal {
    return this.raw.signal;
  }

  /** As `Job.progress`. */
  progress(value: unknown): void {
    this.raw.progress(value);
  }

  /** Adds a line of up to 2,000 characters to the job's log, which keeps the latest 16,384. It returns at once. */
  log(message: string): void {
    Job.lockOf(this.raw).reportLog?.(String(message));
  }

  /**
   * How its children have ended, in the order in which they were added.
   * @throws {JobError} if a result is missing, or a child has failed although the flow does not continue without it.
   * @throws {InvalidValueError} if this worker's schema rejects a result. Uncaught, it leaves the job to other workers.
   */
  children(): Promise<ChildJob<Jobs>[]> {
    return this.#calls.children(this.raw) as Promise<ChildJob<Jobs>[]>;
  }

  /** Runs the job again after `delayMs`, at no cost in attempts. Return its promise from the handler. */
  async postpone(options: PostponeOptions): Promise<JobEnded> {
    await this.raw.postpone(options);
    return jobEnded;
  }

  /**
   * Pauses all jobs with this one's key for `delayMs`, in all workers, as after a 429. This job waits with them, at no
   * cost in attempts. Return its promise from the handler. Needs feature level 7.
   */
  async pauseKey(options: PostponeOptions): Promise<JobEnded> {
    checkNames("pauseKey", options, ["delayMs"]);
    await this.#calls.pauseKey(this.raw, pausableKeyOf(this.raw), checkDelayMs("delayMs", options.delayMs));
    return jobEnded;
  }

  /** Fails this attempt, as throwing does, and may choose the wait before the next. */
  async release(options?: ReleaseOptions): Promise<JobEnded> {
    await this.raw.release(options);
    return jobEnded;
  }

  /** Dead-letters the job without further attempts. */
  async reject(cause?: unknown): Promise<JobEnded> {
    await this.raw.reject(cause);
    return jobEnded;
  }
}

type Returned<Definition> = JobOutput<Definition> | JobEnded;

/** By job name. The worker leaves the jobs of other names to other workers. */
export type JobHandlers<Jobs> = {
  readonly [Name in JobName<Jobs>]?: (
    job: QueueJob<Jobs, Name>,
  ) => Returned<Jobs[Name]> | Promise<Returned<Jobs[Name]>>;
};
