// The locks that a worker holds. Renews them, and aborts a job whose lock is in doubt or whose time is up.

import type { JobAction } from "@varve/api";
import { ClusterError, isRevocation, type NodeId, partitionKey } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { ProcessingTimeoutError } from "../../base/errors/errors.ts";
import { Alarm } from "../../base/retries/alarm.ts";
import { AckError, type Job } from "../../log/job-records/job.ts";
import type { EncodedProgress } from "../../log/job-records/job-values.ts";
import type { PendingAck } from "./ack-ranges.ts";
import type { Acknowledger } from "./acknowledger.ts";
import type { JobReports, Renew } from "./job-reports.ts";
import type { AckCallback, Confirmation, Lease, LeaseOwner } from "./lease.ts";
import { LeaseSet } from "./lease-set.ts";
import type { QueuePartition } from "./queue-partitions.ts";

/** A lock is renewed between these shares of its duration. The range lets renewals share a request. */
const renewFromShare = 0.25;
const renewByShare = 0.35;
interface LateAccept {
  readonly deliveryCount: number;
  /** With its result. */
  readonly action: JobAction;
  readonly atMs: number;
}

/** Outlasts the acquire requests that were in flight beside a late accept. */
const lateAcceptKeptMs = 60_000;

export interface JobLeasesOptions {
  readonly clock: Clock;
  readonly acks: Acknowledger;
  readonly reports: JobReports;
  readonly processingTimeoutMs: number;
  /** The name by which the application has set that timeout. */
  readonly timeoutOption?: string;
  /** How long a job may go on after its timeout. */
  readonly graceMs: number;
  /** Whether acks say how long their jobs ran. */
  readonly reportsDurations: boolean;
  /** A job has ignored its processing timeout. */
  readonly onStuck: (lease: Lease, error: unknown) => void;
  /** No timer ran during most of a lock's duration. */
  readonly onBlocked: (lease: Lease, blockedMs: number) => void;
  /** The application releases or rejects a running job. */
  readonly onFailure: (job: Job, cause: unknown) => void;
}

export class JobLeases implements LeaseOwner {
  readonly #options: JobLeasesOptions;
  readonly #held = new LeaseSet();
  /** Accepted jobs whose acks are on their way, and whose locks are still trusted. */
  readonly #accepting = new LeaseSet();
  /** Jobs whose locks may have expired before their accepts arrived, oldest first. */
  readonly #lateAccepts = new Map<string, LateAccept>();
  readonly #alarm: Alarm;
  #running = 0;
  #finished: PromiseWithResolvers<void> | undefined;
  #isLeaving = false;
  #isDisposed = false;

  constructor(options: JobLeasesOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#sweep());
  }

  /** Jobs that were started and are not acknowledged. */
  get running(): number {
    return this.#running;
  }

  /** Running and prefetched jobs. */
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

  /** Those of the running and prefetched jobs. */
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

  /** @returns false, and acknowledges the job, if it or its lock may have expired, or this worker has just done it. */
  start(lease: Lease, nowMs: number): boolean {
    const acceptance = this.#lateAccepts.size > 0 ? this.#earlierAcceptance(lease, nowMs) : undefined;
    if (acceptance !== undefined) {
      this.finish(lease, acceptance, () => {});
      return false;
    }
    if (lease.isAborted || nowMs >= lease.trustedUntilMs || nowMs >= lease.expiresAtMs) {
      this.giveBack(lease);
      return false;
    }
    lease.state = "running";
    lease.startedAtMs = nowMs;
    lease.timeoutAtMs = nowMs + (lease.ownTimeoutMs ?? this.#options.processingTimeoutMs);
    this.#running += 1;
    this.#alarm.at(lease.timeoutAtMs);
    return true;
  }

  /** Returns an unstarted job to the queue. If that fails, its lock expires. */
  giveBack(lease: Lease): void {
    this.finish(lease, { kind: "return", isUnstarted: true }, () => {});
  }

  finish(lease: Lease, given: JobAction, done: AckCallback): void {
    const action: JobAction =
      lease.isInterrupted && given.kind === "release" && given.delayMs === undefined ? { kind: "return" } : given;
    // A handler that was given up learns why its late ack fails.
    const isLate = lease.hasTimedOut && this.#options.acks.isDisposed;
    if (lease.state === "finished" && !isLate && !(lease.acceptance !== undefined && action.kind === "accept")) {
      return done(new AckError("INVALID_RECORD_STATE", "already acknowledged", "refused", lease));
    }
    if (action.kind === "accept") lease.acceptance ??= action;
    const nowMs = this.#options.clock.monotonicMs();
    let sent = this.#options.reports.finish(lease, lease.acceptance ?? action);
    this.#held.delete(lease);
    if (lease.state === "running") {
      if (this.#options.reportsDurations) sent = { ...sent, durationMs: Math.round(nowMs - lease.startedAtMs) };
      this.#checkBlocked(lease, nowMs);
      if (lease.acceptance !== undefined) this.#watchAccept(lease, nowMs);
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
    const action = { kind: "renew", isLeaving: this.#isLeaving && !lease.hasTimedOut, ...report } as const;
    this.#options.acks.add(lease, action, this.#options.clock.monotonicMs(), done);
  };

  /** Call when an ack is confirmed or has failed. */
  ackEnded({ lease, action }: PendingAck, error: AckError | undefined, confirmation: Confirmation | undefined): void {
    if (error !== undefined && isRevocation(error)) this.#revoke(lease, error);
    if (action.kind === "renew") return;
    if (this.#accepting.has(lease))
      this.#watchAccept(lease, confirmation?.receivedAtMs ?? this.#options.clock.monotonicMs());
    this.#accepting.delete(lease);
    if (error?.code === "INVALID_RECORD_STATE") lease.abort(error);
    if (error?.code === "INVALID_REQUEST" && "delayMs" in action) this.#reopen(lease);
  }

  /** Renews the locks at this leader now, to learn which jobs it has revoked. */
  renewAt(leader: NodeId): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const lease of this.#held)
      if (lease.grant.partition.leader === leader && !lease.isLost && !lease.isRevoked) this.#renew(lease, nowMs);
  }

  /** Tells the leaders that the worker is shutting down, so that its jobs lose no attempt if it is killed. */
  leave(): void {
    this.#isLeaving = true;
    const nowMs = this.#options.clock.monotonicMs();
    for (const lease of this.#held) if (lease.state === "running" && !lease.isLost) this.#renew(lease, nowMs);
  }

  /** Aborts the running jobs for the worker's sake. Those that then fail lose no attempt. */
  interruptRunning(reason: unknown): void {
    for (const lease of [...this.#held]) {
      if (lease.state !== "running") continue;
      lease.isInterrupted = !lease.hasTimedOut;
      lease.abort(reason);
    }
  }

  /** Aborts and releases the running jobs. */
  releaseRunning(cause: string): void {
    for (const lease of [...this.#held]) {
      if (lease.state === "running") lease.abort(new DOMException(cause, "AbortError"));
      // An abort listener may have acknowledged the job.
      if (lease.state !== "running") continue;
      lease.isLeft = true;
      this.finish(lease, { kind: "release", delayMs: undefined, cause }, () => {});
    }
  }

  /** Stops renewing. */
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
      this.#lateAccepts.set(keyOf(lease), {
        deliveryCount: lease.deliveryCount,
        action: lease.acceptance!,
        atMs: nowMs,
      });
    }
  }

  /** An acquire can overtake a late accept, and deliver the job again. */
  #earlierAcceptance(lease: Lease, nowMs: number): JobAction | undefined {
    for (const [key, { atMs }] of this.#lateAccepts) {
      if (nowMs < atMs + lateAcceptKeptMs) break;
      this.#lateAccepts.delete(key);
    }
    const earlier = this.#lateAccepts.get(keyOf(lease));
    return earlier !== undefined && lease.deliveryCount > earlier.deliveryCount ? earlier.action : undefined;
  }

  /** Whether a renewal was long due, and was not even begun. */
  #checkBlocked(lease: Lease, nowMs: number): boolean {
    const isBlocked = nowMs >= lease.trustedUntilMs && !lease.isRenewing && !lease.isAborted;
    if (isBlocked) this.#options.onBlocked(lease, nowMs - lease.lockedAtMs);
    return isBlocked;
  }

  /** The leader rejected the delay of a release, so the worker still holds the lock. */
  #reopen(lease: Lease): void {
    if (lease.isLeft || this.#isDisposed) return;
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
      if (nowMs >= lease.timeoutAtMs) this.#timeOut(lease, nowMs);
      if (lease.state !== "finished") this.#schedule(lease);
    }
  }

  #renew(lease: Lease, nowMs: number): void {
    lease.isRenewing = true;
    this.#options.acks.add(
      lease,
      { kind: "renew", isLeaving: this.#isLeaving && !lease.hasTimedOut },
      nowMs,
      (error, confirmation) => {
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
    const { processingTimeoutMs, graceMs, onStuck } = this.#options;
    const error = new ProcessingTimeoutError(
      `the unacknowledged job at ${lease.name}`,
      lease.ownTimeoutMs ?? processingTimeoutMs,
      this.#options.timeoutOption,
    );
    lease.timeoutAtMs = lease.hasTimedOut ? Number.POSITIVE_INFINITY : nowMs + graceMs;
    if (lease.hasTimedOut) return onStuck(lease, error);
    lease.hasTimedOut = true;
    lease.isInterrupted = false;
    lease.abort(error);
  }
}

/** The timestamp tells the job from one that gets its offset after a truncation. */
function keyOf({ grant, offset, timestamp }: Lease): string {
  return `${partitionKey(grant.partition.id)} ${offset} ${timestamp}`;
}
