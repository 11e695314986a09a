// A worker's view of one job's lock: how long it can be trusted, and the job's abort signal.

import type { JobAction } from "@varve/api";
import type { Offset } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { type AckError, Job, type JobLock } from "../../log/job-records/job.ts";
import { expiryOf, priorityOf, timeoutOf } from "../../log/job-records/job-fields.ts";
import type { EncodedProgress } from "../../log/job-records/job-values.ts";
import type { QueuePartition } from "./queue-partitions.ts";

/** The rest of a lock's duration allows for clock drift and late timers. */
const trustedShare = 0.9;

/** When the confirmed attempt of an ack was sent, and when its response arrived (monotonic). */
export interface Confirmation {
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
}

export type AckCallback = (error: AckError | undefined, confirmation?: Confirmation) => void;

export interface LeaseOwner {
  finish(lease: Lease, action: JobAction, done: AckCallback): void;
  reportProgress(lease: Lease, json: EncodedProgress): void;
  reportLog(lease: Lease, message: string): void;
  reportFailure(job: Job, cause: unknown): void;
}

/** What the jobs of one partition in one acquire response have in common. */
export interface Grant {
  readonly partition: QueuePartition;
  readonly lockMs: number;
  /** The locks started no earlier (monotonic). */
  readonly lockedAtMs: number;
  readonly receivedAtMs: number;
  /** The broker's Unix time at `lockedAtMs`, or later. Undefined if the broker does not enforce expiry. */
  readonly brokerTimeMs: number | undefined;
  /** The average size of a job, known once all are decoded. */
  jobBytes: number;
  /** The jobs may include one that has killed workers. */
  readonly hasSuspects: boolean;
}

export class Lease implements JobLock {
  readonly offset: Offset;
  /** The leader epoch of the batch that delivered the job. See `Acknowledgement.leaderEpoch`. */
  readonly leaderEpoch: number | undefined;
  /** The record's timestamp, which is the same in each delivery of the job. */
  readonly timestamp: number;
  readonly grant: Grant;
  readonly deliveryCount: number;
  readonly priority: number;
  /** Monotonic. It follows the broker's clock, so this machine's may be wrong. */
  readonly expiresAtMs: number;
  /** It replaces the worker's `processingTimeoutMs`. */
  readonly ownTimeoutMs: number | undefined;
  /** Monotonic. */
  startedAtMs = 0;
  state: "prefetched" | "running" | "finished" = "prefetched";
  /** The lock started, or was last renewed, no earlier (monotonic). */
  lockedAtMs: number;
  /** When the job next exceeds a time limit (monotonic). */
  timeoutAtMs: number = Number.POSITIVE_INFINITY;
  hasTimedOut = false;
  isRenewing = false;
  /** The leader has rejected a renewal. */
  isLost = false;
  /** The job was cancelled or purged. It will not run again, and renewals only keep its key held. */
  isRevoked = false;
  /** The application has let go of the job, so it will not acknowledge it again. */
  isLeft = false;
  /** A shutdown or an outage has aborted the job, so its failure is no attempt. */
  isInterrupted = false;
  /** The first accept, whose result a repeated one must carry too. */
  acceptance: JobAction | undefined;
  /** The application has read the signal, so it may stop early when that aborts. */
  isWatched = false;
  /** In its `LeaseSet`, or -1. */
  position = -1;
  readonly #owner: LeaseOwner;
  #job: Job | undefined;
  /** Created on first use, since a signal costs more than the rest of a job. */
  #controller: AbortController | undefined;

  constructor(owner: LeaseOwner, grant: Grant, record: ConsumerRecord, deliveryCount: number) {
    this.#owner = owner;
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

  /** Monotonic. From then on another worker may have the job. */
  get trustedUntilMs(): number {
    return this.lockedAtMs + this.grant.lockMs * trustedShare;
  }

  get signal(): AbortSignal {
    this.isWatched = true;
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#controller?.signal.aborted ?? false;
  }

  /** Call once. The lease forgets the job, so that a pending ack does not keep a response in memory. */
  handOver(): Job {
    const job = this.#job!;
    this.#job = undefined;
    return job;
  }

  abort(reason: unknown): void {
    this.#controller ??= new AbortController();
    this.#controller.abort(reason);
  }

  reportProgress(json: EncodedProgress): void {
    this.#owner.reportProgress(this, json);
  }

  reportLog(message: string): void {
    this.#owner.reportLog(this, message);
  }

  reportFailure(job: Job, cause: unknown): void {
    if (this.state === "running") this.#owner.reportFailure(job, cause);
  }

  acknowledge(action: JobAction): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#owner.finish(this, action, (error) => (error === undefined ? resolve() : reject(error))),
    );
  }
}
