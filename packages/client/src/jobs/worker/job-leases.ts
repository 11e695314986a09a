// The locks that a worker holds. Renews them, and aborts a job whose lock is in doubt or whose time is up.

import type { JobAction } from "@varve/api";
import { ClusterError, isRevocation, type NodeId, partitionKey } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { ProcessingTimeoutError } from "../../base/errors/errors.ts";
import { Alarm } from "../../base/retries/alarm.ts";
import { type OwnWaits, placeOf } from "../../connection/waits/wait-reporter.ts";
import { AckError, type Job } from "../../log/job-records/job.ts";
import type { EncodedProgress } from "../../log/job-records/job-values.ts";
import type { PendingAck } from "./ack-ranges.ts";
import type { Acknowledger } from "./acknowledger.ts";
import type { JobReports, Renew } from "./job-reports.ts";
import type { AckCallback, Confirmation, Lease, LeaseOwner } from "./lease.ts";
import { LeaseSet } from "./lease-set.ts";
import type { QueuePartition } from "./queue-partitions.ts";

/** The fraction of a lock's duration after which it may be renewed early, to share a request with other renewals. */
const renewFromShare = 0.25;
/** The fraction of a lock's duration at which its renewal is due. */
const renewByShare = 0.35;
/** How long a worker remembers a job that it completed after the lock may have expired. */
const lateAcceptKeptMs = 60_000;

export interface JobLeasesOptions {
  readonly clock: Clock;
  readonly acks: Acknowledger;
  readonly reports: JobReports;
  /** Told of each job that has used more than half of its time limit. */
  readonly waits: OwnWaits;
  readonly processingTimeoutMs: number;
  /** The name of the option by which the application sets the processing timeout, for error messages. */
  readonly timeoutOption?: string;
  /** How long a handler may keep running after its timeout before `onStuck` is called. */
  readonly graceMs: number;
  /** Whether acks say how long their jobs ran. */
  readonly reportsDurations: boolean;
  /** Called when a job is still unacknowledged `graceMs` after its processing timeout. */
  readonly onStuck: (lease: Lease, error: unknown) => void;
  /** Called when a blocked event loop has kept a job's lock from being renewed in time. */
  readonly onBlocked: (lease: Lease, blockedMs: number) => void;
  /** Called when the application fails a running job with `job.release` or `job.reject`. */
  readonly onFailure: (job: Job, cause: unknown) => void;
  readonly onStepFailure: LeaseOwner["reportStepFailure"];
  readonly warnOnce: LeaseOwner["warnOnce"];
}

/**
 * Tracks the job locks that one worker holds, renews them, and enforces processing timeouts.
 *
 * Each job goes from "prefetched" through "running" to "finished"; it goes back to "running" only if
 * the leader rejects the delay in its ack. Once a lock expires, another worker may run the same job. So
 * when a lock may have expired, a prefetched job is not started, and a running job's signal aborts.
 */
export class JobLeases implements LeaseOwner {
  isLeaving = false;
  readonly #options: JobLeasesOptions;
  readonly #held = new LeaseSet();
  /**
   * The locks of the completed jobs whose "accept" acks the leader has not confirmed yet, and whose locks cannot
   * have expired yet.
   */
  readonly #accepting = new LeaseSet();
  /** The jobs whose locks may have expired before the leader got their "accept", with the time, oldest first. */
  readonly #lateAccepts = new Map<string, number>();
  readonly #alarm: Alarm;
  #running = 0;
  #finished: PromiseWithResolvers<void> | undefined;
  #isDisposed = false;

  constructor(options: JobLeasesOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#sweep());
  }

  /** How many jobs have started and are not yet acknowledged. */
  get running(): number {
    return this.#running;
  }

  /** How many jobs are running or prefetched. */
  get held(): number {
    return this.#held.size;
  }

  /** The running and prefetched jobs. */
  get all(): Iterable<Lease> {
    return this.#held;
  }

  get holdsSuspects(): boolean {
    return [...this.#held].some(({ grant }) => grant.hasSuspects);
  }

  /** The partitions in which this worker holds a running or prefetched job. */
  get partitions(): ReadonlySet<QueuePartition> {
    return new Set([...this.#held].map(({ grant }) => grant.partition));
  }

  /** Resolves when the next running job is acknowledged. */
  nextFinished(): Promise<void> {
    this.#finished ??= Promise.withResolvers();
    return this.#finished.promise;
  }

  add(lease: Lease): void {
    this.#held.add(lease);
    this.#schedule(lease);
  }

  /**
   * Marks a prefetched job as running, and starts its processing timeout.
   * @returns false if the job must not run; it is then returned to the queue. That is so if the job was aborted
   * or has expired, if its lock may have expired, or if this worker has just completed an earlier delivery of it.
   */
  start(lease: Lease, nowMs: number): boolean {
    const mayBeAccepted = this.#lateAccepts.size > 0 && this.#mayBeAccepted(lease, nowMs);
    if (mayBeAccepted || lease.isAborted || nowMs >= lease.trustedUntilMs || nowMs >= lease.expiresAtMs) {
      this.giveBack(lease);
      return false;
    }
    lease.state = "running";
    lease.startedAtMs = nowMs;
    lease.timeoutAtMs = nowMs + this.timeoutMsOf(lease);
    this.#running += 1;
    this.#alarm.at(lease.timeoutAtMs);
    return true;
  }

  timeoutMsOf({ ownTimeoutMs }: Lease): number {
    return ownTimeoutMs ?? this.#options.processingTimeoutMs;
  }

  pauseTimeout(lease: Lease): void {
    if (lease.hasTimedOut) return;
    lease.timeoutAtMs = Number.POSITIVE_INFINITY;
    this.#options.waits.clear(lease.name);
  }

  restartTimeout(lease: Lease): void {
    if (lease.hasTimedOut || this.#isDisposed) return;
    lease.timeoutAtMs = this.#options.clock.monotonicMs() + this.timeoutMsOf(lease);
    this.#alarm.at(lease.timeoutAtMs);
  }

  reportWait(lease: Lease, error: unknown): void {
    if (error === undefined) this.#options.waits.clear(lease.name);
    else this.#options.waits.set(lease.name, { error, ...placeOf(lease) });
  }

  reportStepFailure(job: Job, error: Error): void {
    this.#options.onStepFailure(job, error);
  }

  warnOnce(kind: string, text: () => string): void {
    this.#options.warnOnce(kind, text);
  }

  /** Returns an unstarted job to the queue. If that fails, its lock expires. */
  giveBack(lease: Lease): void {
    this.finish(lease, { kind: "return", isUnstarted: true }, () => {});
  }

  /**
   * Ends this worker's delivery of a job, and queues its ack. A job that failed after a shutdown or
   * outage aborted it is requeued without using up an attempt, unless the ack sets its own delay.
   */
  finish(lease: Lease, given: JobAction, done: AckCallback, nowMs: number = this.#options.clock.monotonicMs()): void {
    const action: JobAction =
      lease.isInterrupted && given.kind === "release" && given.delayMs === undefined ? { kind: "return" } : given;
    // A timed-out handler that outlives its worker is told that the worker is closed, not "already acknowledged".
    const isLate = lease.hasTimedOut && this.#options.acks.isDisposed;
    if (lease.state === "finished" && !isLate && !(lease.acceptance !== undefined && action.kind === "accept")) {
      return done(new AckError("INVALID_RECORD_STATE", "already acknowledged", "refused", lease), lease);
    }
    if (action.kind === "accept") lease.acceptance ??= action;
    let sent = this.#options.reports.finish(lease, lease.acceptance ?? action);
    this.#held.delete(lease);
    if (lease.state === "running") {
      if (this.#options.reportsDurations) sent = { ...sent, durationMs: Math.round(nowMs - lease.startedAtMs) };
      this.#checkBlocked(lease, nowMs);
      if (lease.acceptance !== undefined) this.#watchAccept(lease, nowMs);
      if (this.#isSlow(lease, nowMs)) this.#options.waits.clear(lease.name);
      this.#running -= 1;
      this.#finished?.resolve();
      this.#finished = undefined;
    }
    lease.state = "finished";
    this.#options.acks.add(lease, sent, nowMs, done);
  }

  reportFailure(job: Job, cause: unknown): void {
    this.#options.onFailure(job, cause);
  }

  reportProgress(lease: Lease, json: EncodedProgress): void {
    this.#options.reports.progress(lease, json, this.#renewWith);
  }

  reportLog(lease: Lease, message: string): void {
    this.#options.reports.log(lease, message, this.#renewWith);
  }

  readonly #renewWith: Renew = (lease, report, done) => {
    const action = { kind: "renew", isLeaving: this.isLeaving && !lease.hasTimedOut, ...report } as const;
    this.#options.acks.add(lease, action, this.#options.clock.monotonicMs(), done);
  };

  /** Updates what the worker knows of a job's lock, after an ack or renewal was confirmed or has failed. */
  ackEnded({ lease, action }: PendingAck, error: AckError | undefined, confirmation: Confirmation | undefined): void {
    if (error !== undefined && isRevocation(error)) this.#revoke(lease, error);
    if (action.kind === "renew") return;
    if (this.#accepting.has(lease))
      this.acceptEnded(lease, confirmation?.receivedAtMs ?? this.#options.clock.monotonicMs());
    if (error?.code === "INVALID_RECORD_STATE") lease.abort(error);
    if (error?.code === "INVALID_REQUEST" && "delayMs" in action) this.#reopen(lease);
  }

  /**
   * Notes that a job's "accept" ack was confirmed or has failed. If the lock may have expired by then,
   * the job is remembered, so that a redelivery does not run it twice.
   */
  acceptEnded(lease: Lease, endedAtMs: number): void {
    if (endedAtMs >= lease.trustedUntilMs && this.#accepting.has(lease)) this.#watchAccept(lease, endedAtMs);
    this.#accepting.delete(lease);
  }

  /** Renews the locks at this leader now. The responses show which jobs were cancelled or purged. */
  renewAt(leader: NodeId): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const lease of this.#held)
      if (lease.grant.partition.leader === leader && !lease.isLost && !lease.isRevoked) this.#renew(lease, nowMs);
  }

  /** Tells the leaders that the worker is shutting down, so that its jobs lose no attempt if it is killed. */
  leave(): void {
    this.isLeaving = true;
    const nowMs = this.#options.clock.monotonicMs();
    for (const lease of this.#held) if (lease.state === "running" && !lease.isLost) this.#renew(lease, nowMs);
  }

  /**
   * Aborts the signals of all running jobs because the worker is stopping. A job that then fails loses
   * no attempt, unless it had already timed out.
   */
  interruptRunning(reason: unknown): void {
    for (const lease of [...this.#held]) {
      if (lease.state !== "running") continue;
      lease.isInterrupted = !lease.hasTimedOut;
      lease.abort(reason);
    }
  }

  /** Aborts the running jobs' signals, and releases the jobs to their queue for a retry. */
  releaseRunning(cause: string): void {
    for (const lease of [...this.#held]) {
      if (lease.state === "running") lease.abort(new DOMException(cause, "AbortError"));
      // An abort listener may have acknowledged the job.
      if (lease.state !== "running") continue;
      lease.isApplicationDone = true;
      this.finish(lease, { kind: "release", delayMs: undefined, cause }, () => {});
    }
  }

  /** Stops renewing locks and enforcing timeouts. */
  dispose(): void {
    this.#isDisposed = true;
    this.#alarm.cancel();
  }

  #revoke(lease: Lease, error: AckError): void {
    lease.isRevoked = true;
    lease.abort(error);
    if (lease.state === "prefetched") this.giveBack(lease);
  }

  #watchAccept(lease: Lease, nowMs: number): void {
    if (nowMs < lease.trustedUntilMs) {
      this.#accepting.add(lease);
      if (!this.#isDisposed) this.#alarm.at(lease.trustedUntilMs);
    } else {
      this.#accepting.delete(lease);
      this.#lateAccepts.set(keyOf(lease), nowMs);
    }
  }

  /**
   * Whether the delivery may have crossed this worker's accept of an earlier one. It is true once for each accept: a
   * job that is delivered again after its return must run, as in a repair or after a reset.
   */
  #mayBeAccepted(lease: Lease, nowMs: number): boolean {
    for (const [key, atMs] of this.#lateAccepts) {
      if (nowMs < atMs + lateAcceptKeptMs) break;
      this.#lateAccepts.delete(key);
    }
    return this.#lateAccepts.delete(keyOf(lease));
  }

  /**
   * Whether the lock may have expired before its renewal even began, which means that the event loop was
   * blocked. If so, calls `onBlocked`.
   */
  #checkBlocked(lease: Lease, nowMs: number): boolean {
    const isBlocked = nowMs >= lease.trustedUntilMs && !lease.isRenewing && !lease.isAborted;
    if (isBlocked) this.#options.onBlocked(lease, nowMs - lease.lockedAtMs);
    return isBlocked;
  }

  /**
   * Marks a job as running again after the leader has rejected the `delayMs` of its release or
   * postponement. The worker still holds the lock, so the application can acknowledge the job another
   * way.
   */
  #reopen(lease: Lease): void {
    if (lease.isApplicationDone || this.#isDisposed) return;
    lease.state = "running";
    this.#running += 1;
    this.add(lease);
  }

  #schedule(lease: Lease): void {
    if (this.#isDisposed) return;
    if (!lease.isRenewing && !lease.isLost) this.#alarm.at(lease.lockedAtMs + lease.grant.lockMs * renewByShare);
    if (!lease.isAborted) this.#alarm.at(lease.trustedUntilMs);
    this.#alarm.at(lease.timeoutAtMs);
  }

  #sweep(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const lease of this.#accepting) this.#watchAccept(lease, nowMs);
    for (const lease of this.#held) {
      const isBlocked = lease.state === "running" && this.#checkBlocked(lease, nowMs);
      if (!lease.isRenewing && !lease.isLost && nowMs >= lease.lockedAtMs + lease.grant.lockMs * renewFromShare)
        this.#renew(lease, nowMs);
      // Renewals go on, because the lock may have survived: a new leader restarts it.
      if (!lease.isAborted && nowMs >= lease.trustedUntilMs) {
        // A job that blocks its own renewals must not be given back for free each time.
        lease.isInterrupted = !isBlocked;
        lease.abort(
          new ClusterError(
            "REQUEST_TIMED_OUT",
            `${lease.name}: the lock was not renewed in time, and may have expired`,
          ),
        );
      }
      if (lease.state === "running" && this.#isSlow(lease, nowMs)) this.#reportSlow(lease, nowMs);
      if (nowMs >= lease.timeoutAtMs) this.#timeOut(lease, nowMs);
      if (lease.state !== "finished") this.#schedule(lease);
    }
  }

  #isSlow(lease: Lease, nowMs: number): boolean {
    return lease.hasTimedOut || lease.timeoutAtMs - nowMs < this.timeoutMsOf(lease) / 2;
  }

  #reportSlow(lease: Lease, nowMs: number): void {
    const { clock, waits } = this.#options;
    const error = `the handler ${lease.hasTimedOut ? "ignores its timeout" : "has used over half of its time limit"}`;
    waits.set(lease.name, { error, ...placeOf(lease), sinceMs: clock.wallMs() - (nowMs - lease.startedAtMs) });
  }

  #renew(lease: Lease, nowMs: number): void {
    lease.isRenewing = true;
    this.#options.acks.add(
      lease,
      { kind: "renew", isLeaving: this.isLeaving && !lease.hasTimedOut },
      nowMs,
      (error, _lease, confirmation) => {
        lease.isRenewing = false;
        if (lease.state === "finished") return;
        if (error === undefined || isRevocation(error)) lease.lockedAtMs = confirmation?.sentAtMs ?? nowMs;
        else if (!error.retriable) {
          lease.isLost = true;
          lease.abort(error);
        }
        this.#schedule(lease);
      },
    );
  }

  #timeOut(lease: Lease, nowMs: number): void {
    const { graceMs, onStuck } = this.#options;
    const error = new ProcessingTimeoutError(
      `the unacknowledged job at ${lease.name}`,
      this.timeoutMsOf(lease),
      this.#options.timeoutOption,
    );
    lease.timeoutAtMs = lease.hasTimedOut ? Number.POSITIVE_INFINITY : nowMs + graceMs;
    if (lease.hasTimedOut) return onStuck(lease, error);
    lease.hasTimedOut = true;
    lease.isInterrupted = false;
    lease.abort(error);
  }
}

/**
 * A map key that identifies a job across deliveries. It includes the timestamp, because another job may
 * get the same offset after a log truncation.
 */
function keyOf({ grant, offset, timestamp }: Lease): string {
  return `${partitionKey(grant.partition.id)} ${offset} ${timestamp}`;
}
