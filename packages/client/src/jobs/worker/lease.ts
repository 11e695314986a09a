// A worker's view of one job's lock: how long it can be trusted, and the job's abort signal.

import type { JobAction } from "@varve/api";
import type { Offset } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { type AckError, Job, type JobLock } from "../../log/job-records/job.ts";
import { attemptsOf, expiryOf, nameOf, priorityOf, timeoutOf } from "../../log/job-records/job-fields.ts";
import type { EncodedProgress } from "../../log/job-records/job-values.ts";
import type { QueuePartition } from "./queue-partitions.ts";

/**
 * The fraction of a lock's duration for which the worker relies on the lock. The rest allows for clock
 * drift and late timers.
 */
const trustedShare = 0.9;

/**
 * The timing of an ack request that the broker has confirmed: when it was sent and when its response
 * arrived, on the monotonic clock.
 */
export interface Confirmation {
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
}

/**
 * Receives the outcome of one job's ack. `lease` identifies the job, so that many jobs can share one
 * callback.
 */
export type AckCallback = (error: AckError | undefined, lease: Lease, confirmation?: Confirmation) => void;

export interface LeaseOwner {
  finish(lease: Lease, action: JobAction, done: AckCallback): void;
  reportProgress(lease: Lease, json: EncodedProgress): void;
  reportLog(lease: Lease, message: string): void;
  reportFailure(job: Job, cause: unknown): void;
  /** Whether the worker is shutting down. */
  readonly isLeaving: boolean;
  timeoutMsOf(lease: Lease): number;
  /** Stops a running job's timeout until `restartTimeout`, since its steps have timeouts of their own. */
  pauseTimeout(lease: Lease): void;
  restartTimeout(lease: Lease): void;
  /** Tells the cluster why a running job cannot go on. Undefined ends the report. */
  reportWait(lease: Lease, error: unknown): void;
  reportStepFailure(job: Job, error: Error): void;
  /** Warns, unless the worker has given a warning of this kind. */
  warnOnce(kind: string, text: () => string): void;
}

/** Stands in for a handler's result, to end its delivery with another ack than "accept". */
export class Ending {
  readonly action: JobAction;
  /** What to report to `onError`, if anything. */
  readonly error: unknown;

  constructor(action: JobAction, error?: unknown) {
    this.action = action;
    this.error = error;
  }
}

/**
 * The data, such as the lock duration and the time of arrival, that is shared by all jobs which a
 * worker has received from one partition in one broker response.
 */
export interface Grant {
  readonly partition: QueuePartition;
  readonly lockMs: number;
  /** How many attempts the queue allows a job, or -1 for no limit. */
  readonly deliveryLimit: number | undefined;
  /** The earliest time at which the leader can have locked these jobs, on the worker's monotonic clock. */
  readonly lockedAtMs: number;
  readonly receivedAtMs: number;
  /**
   * The broker's Unix time in milliseconds when it delivered these jobs. The worker checks job expiry
   * against it instead of its own wall clock. Undefined if the broker does not enforce expiry.
   */
  readonly brokerTimeMs: number | undefined;
  /** The average uncompressed size of this response's jobs. 0 until all are decoded. */
  jobBytes: number;
  /** Whether these jobs may include one that is suspected of crashing its earlier workers. */
  readonly hasSuspects: boolean;
}

/** The jobs of one call of a batch handler, which share one `job.signal`. */
export interface Batch {
  readonly leases: readonly Lease[];
  /** The controller of the `job.signal` that all jobs of this batch share. It is created on first use. */
  controller: AbortController | undefined;
  /** Whether the application has read the signal of any job in the batch. */
  wasSignalRead: boolean;
}

/**
 * Tracks a worker's lock on one delivery of a job: its state, its deadlines and the job's abort signal.
 * Invariant: `lockedAtMs` is never later than the lock's start at the leader, or the worker could rely
 * on an expired lock.
 */
export class Lease implements JobLock {
  readonly offset: Offset;
  /**
   * The leader epoch of the batch that delivered the job. Acks carry it, so that they cannot hit another
   * job that gets this offset after a truncation.
   */
  readonly leaderEpoch: number | undefined;
  /** The record's timestamp, which is the same in each delivery of the job. */
  readonly timestamp: number;
  readonly grant: Grant;
  readonly deliveryCount: number;
  readonly priority: number;
  /**
   * When the job expires, on the monotonic clock, or Infinity. It is derived from the broker's time,
   * since the worker's wall clock may be wrong.
   */
  readonly expiresAtMs: number;
  /** The job's own processing timeout, which replaces the worker's `processingTimeoutMs`. */
  readonly ownTimeoutMs: number | undefined;
  /** When the job was handed to the application, on the monotonic clock. */
  startedAtMs = 0;
  state: "prefetched" | "running" | "finished" = "prefetched";
  /** The earliest time at which the leader can have granted or last renewed the lock, on the monotonic clock. */
  lockedAtMs: number;
  /**
   * When the job's processing times out, on the monotonic clock. Once it has, this is when the worker
   * stops waiting for the handler.
   */
  timeoutAtMs: number = Number.POSITIVE_INFINITY;
  hasTimedOut = false;
  isRenewing = false;
  /** Whether the lock is gone for certain, because the leader has rejected a renewal. */
  isLost = false;
  /**
   * Whether the job was cancelled or purged while this worker held its lock. The job will not be
   * delivered again. The worker still renews the lock until the handler stops, so that the next job
   * with the same key does not start too early.
   */
  isRevoked = false;
  /** Whether the job's handler or loop has ended, so that the application will not try another ack. */
  isApplicationDone = false;
  /**
   * Whether the job's signal was aborted by a shutdown, an outage or another job of its batch. If the
   * handler then fails, that does not count against the job's attempts.
   */
  isInterrupted = false;
  /** The job's first "accept" ack. A repeated accept resends it, so that both carry the same result. */
  acceptance: JobAction | undefined;
  /** Whether the application has read `job.signal`, and so may stop early when the signal aborts. */
  wasSignalRead = false;
  /** The batch in which the job runs. Undefined unless a batch handler has got the job. */
  batch: Batch | undefined;
  /** This job lock's index in the array of the `LeaseSet` that holds it, or -1 if none does. */
  position = -1;
  readonly owner: LeaseOwner;
  #job: Job | undefined;
  #jobName: string | undefined;
  /**
   * The controller of `job.signal`. It is created on first use, because creating an `AbortController`
   * costs more than all of the worker's other bookkeeping for a job.
   */
  #controller: AbortController | undefined;
  /**
   * Settles the promise of the application's first ack of this job. Thousands of acks can await their
   * response, and a callback for each would cost the garbage collector more than this field.
   */
  #resolveFirstAck: ((outcome: Promise<never> | undefined) => void) | undefined;

  constructor(owner: LeaseOwner, grant: Grant, record: ConsumerRecord, deliveryCount: number) {
    this.owner = owner;
    this.grant = grant;
    this.deliveryCount = deliveryCount;
    this.lockedAtMs = grant.lockedAtMs;
    this.offset = record.offset;
    this.leaderEpoch = record.leaderEpoch;
    this.timestamp = record.timestamp;
    this.priority = priorityOf(record);
    this.ownTimeoutMs = timeoutOf(record);
    const leftMs = (expiryOf(record) ?? Number.NaN) - (grant.brokerTimeMs ?? Number.NaN);
    this.expiresAtMs = Number.isNaN(leftMs) ? Number.POSITIVE_INFINITY : grant.lockedAtMs + leftMs;
    this.#job = new Job(record, this);
  }

  get topic(): string {
    return this.grant.partition.topic;
  }

  get partition(): number {
    return this.grant.partition.partition;
  }

  get name(): string {
    return `${this.topic}-${this.partition} offset ${this.offset}`;
  }

  /**
   * The monotonic time until which this worker's lock on the job certainly holds. After that, another worker may
   * have the job.
   */
  get trustedUntilMs(): number {
    return this.lockedAtMs + this.grant.lockMs * trustedShare;
  }

  get signal(): AbortSignal {
    if (this.batch !== undefined) {
      this.batch.wasSignalRead = true;
      this.batch.controller ??= new AbortController();
      return this.batch.controller.signal;
    }
    this.wasSignalRead = true;
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  /**
   * The job's name, as given to `queue.add`. Read it before `handOver` passes the job to the
   * application, since this object then no longer has the record.
   */
  get jobName(): string | undefined {
    this.#jobName ??= nameOf(this.#job!);
    return this.#jobName;
  }

  /**
   * How many attempts the job is allowed, by its own option or else the queue's; Infinity for no limit,
   * undefined if unknown. Available only until `handOver` passes the job to the application.
   */
  get attempts(): number | undefined {
    const limit = attemptsOf(this.#job!) ?? this.grant.deliveryLimit;
    return limit === -1 ? Number.POSITIVE_INFINITY : limit;
  }

  get isAborted(): boolean {
    return this.#controller?.signal.aborted ?? false;
  }

  /**
   * Returns the `Job` for the application; call it only once. This object then forgets the job's
   * record, so that a pending ack does not keep a whole broker response in memory.
   */
  handOver(): Job {
    const job = this.#job!;
    this.#job = undefined;
    return job;
  }

  /**
   * Aborts the job's signal. The jobs of a batch share one signal, so the batch's other jobs are
   * interrupted too. That does not count against their attempts.
   */
  abort(reason: unknown): void {
    this.#controller ??= new AbortController();
    this.#controller.abort(reason);
    const { batch } = this;
    if (batch === undefined || this.state !== "running" || batch.controller?.signal.aborted) return;
    for (const other of batch.leases) if (other.state === "running" && other !== this) other.isInterrupted = true;
    batch.controller ??= new AbortController();
    batch.controller.abort(reason);
  }

  reportProgress(json: EncodedProgress): void {
    this.owner.reportProgress(this, json);
  }

  reportLog(message: string): void {
    this.owner.reportLog(this, message);
  }

  reportFailure(job: Job, cause: unknown): void {
    if (this.state === "running") this.owner.reportFailure(job, cause);
  }

  acknowledge(action: JobAction): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#resolveFirstAck !== undefined)
        return this.owner.finish(this, action, (error) => (error === undefined ? resolve() : reject(error)));
      this.#resolveFirstAck = resolve;
      this.owner.finish(this, action, Lease.#settleFirstAck);
    });
  }

  static #settleFirstAck(error: AckError | undefined, lease: Lease): void {
    lease.#resolveFirstAck!(error && Promise.reject(error));
  }
}
