// The locks that a worker holds. Renews them, and aborts a job whose lock is in doubt or whose time is up.

import type { JobAction } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { Alarm } from "../alarm.ts";
import { ProcessingTimeoutError } from "../errors.ts";
import type { Acknowledger } from "./acknowledger.ts";
import { AckError } from "./job.ts";
import type { AckCallback, Lease, LeaseOwner } from "./lease.ts";

/** A lock is renewed between these shares of its duration. The range lets renewals share a request. */
const renewFromShare = 0.25;
const renewByShare = 0.35;

export interface LeasesOptions {
  readonly clock: Clock;
  readonly acks: Acknowledger;
  readonly processingTimeoutMs: number;
  readonly closeTimeoutMs: number;
  /** A job has ignored its processing timeout. */
  readonly onStuck: (error: unknown) => void;
}

export class Leases implements LeaseOwner {
  readonly #options: LeasesOptions;
  readonly #held = new Set<Lease>();
  readonly #alarm: Alarm;
  #running = 0;
  #finished: PromiseWithResolvers<void> | undefined;
  #isDisposed = false;

  constructor(options: LeasesOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#sweep());
  }

  /** Jobs that were started and are not acknowledged. */
  get running(): number {
    return this.#running;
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

  /** @returns false, and gives the job back, if its lock may have expired. */
  start(lease: Lease, nowMs: number): boolean {
    if (lease.isAborted || nowMs >= lease.trustedUntilMs) {
      this.giveBack(lease);
      return false;
    }
    lease.state = "running";
    lease.timeoutAtMs = nowMs + this.#options.processingTimeoutMs;
    this.#running += 1;
    this.#alarm.at(lease.timeoutAtMs);
    return true;
  }

  /** Returns an unstarted job to the queue. If that fails, its lock expires. */
  giveBack(lease: Lease): void {
    this.finish(lease, { kind: "return" }, () => {});
  }

  finish(lease: Lease, action: JobAction, done: AckCallback): void {
    if (lease.state === "finished") return done(new AckError("INVALID_RECORD_STATE", "already acknowledged", "refused", lease.job));
    if (lease.state === "running") {
      this.#running -= 1;
      this.#finished?.resolve();
      this.#finished = undefined;
    }
    lease.state = "finished";
    this.#held.delete(lease);
    this.#options.acks.add(lease, action, (error) => {
      if (error?.code === "INVALID_RECORD_STATE") lease.abort(error);
      if (error?.code === "INVALID_REQUEST" && action.kind === "release") this.#reopen(lease);
      done(error);
    });
  }

  abortRunning(reason: unknown): void {
    for (const lease of [...this.#held]) if (lease.state === "running") lease.abort(reason);
  }

  /** Aborts and releases the running jobs. */
  releaseRunning(cause: string): void {
    this.abortRunning(new DOMException(cause, "AbortError"));
    for (const lease of [...this.#held]) {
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
    for (const lease of this.#held) {
      if (!lease.isRenewing && !lease.isLost && nowMs >= lease.lockedAtMs + lease.grant.lockMs * renewFromShare) this.#renew(lease, nowMs);
      // Renewals go on, because the lock may have survived: a new leader restarts it.
      if (!lease.isAborted && nowMs >= lease.trustedUntilMs)
        lease.abort(new ClusterError("REQUEST_TIMED_OUT", `${lease.name}: the lock was not renewed in time, and may have expired`));
      if (nowMs >= lease.timeoutAtMs) this.#timeOut(lease, nowMs);
      if (lease.state !== "finished") this.#schedule(lease);
    }
  }

  #renew(lease: Lease, nowMs: number): void {
    lease.isRenewing = true;
    this.#options.acks.add(lease, { kind: "renew" }, (error, sentAtMs = nowMs) => {
      lease.isRenewing = false;
      if (lease.state === "finished") return;
      if (error === undefined) lease.lockedAtMs = sentAtMs;
      else if (!error.retriable) {
        lease.isLost = true;
        lease.abort(error);
      }
      this.#schedule(lease);
    });
  }

  #timeOut(lease: Lease, nowMs: number): void {
    const { processingTimeoutMs, closeTimeoutMs, onStuck } = this.#options;
    const error = new ProcessingTimeoutError(`the unacknowledged job at ${lease.name}`, processingTimeoutMs);
    lease.timeoutAtMs = lease.hasTimedOut ? Number.POSITIVE_INFINITY : nowMs + closeTimeoutMs;
    if (lease.hasTimedOut) return onStuck(error);
    lease.hasTimedOut = true;
    lease.abort(error);
  }
}
