// Applies the end of a delivery to a job: its worker's acknowledgement, or the loss of its lock.

import type { Acknowledgement, JobAction } from "@varve/api";
import { appended, type Failure, type QueueSettings, type Revocation, revocationText } from "@varve/model";
import { afterInterruption, backoffMsOf, countsExpiries, excusedAfterExpiry, isExhausted } from "./attempts.ts";
import { isAwaited } from "./early-accepts.ts";
import type { Instant } from "./instant.ts";
import type { JobFailure } from "./job-index.ts";
import { withRetryRules } from "./job-rules.ts";
import type { JobStore } from "./job-store.ts";
import type { Job } from "./job-table.ts";
import { newLock, unknownOwner } from "./locks.ts";
import type { Timekeeper } from "./timekeeper.ts";

/** Deliveries that failed since the last accept. */
export interface FailureRun {
  readonly count: number;
  readonly lastCause: string;
  /** Monotonic. */
  readonly lastAtMs: number;
}

export interface AcknowledgementsOptions {
  readonly store: JobStore;
  readonly times: Timekeeper;
  settings(): QueueSettings;
  /** Whether the partition is below its limit on locks. */
  canLock(): boolean;
  /** Removes an accepted job, or the run that it starts. */
  finish(job: Job, count: number): void;
  /** Told of a job that waits again after a delivery. */
  retried(offset: number): void;
  /** Told of what is added to the history's `failedDeliveries`. */
  countFailed(deliveries: number): void;
}

const rememberedFailuresMax = 1_000;
const storedFailuresMax = 32;

const deliveryKey = ({ offset, deliveryCount }: Job): string => `${offset} ${deliveryCount}`;

export class Acknowledgements {
  failures: FailureRun | undefined;
  readonly #options: AcknowledgementsOptions;
  /** The latest jobs that ended without an accept, so that a late one is not taken for a repeat. */
  readonly #failed = new Map<number, Revocation | undefined>();
  /** The owners of the latest expired locks, by `deliveryKey`. */
  readonly #expiredOwners = new Map<string, number>();

  constructor(options: AcknowledgementsOptions) {
    this.#options = options;
  }

  /** Applies the action to the whole range. @returns the number of jobs on which it took effect, or why it changed none. */
  apply(owner: number, acknowledgement: Omit<Acknowledgement, "id">, now: Instant): number | Failure {
    const { firstOffset, lastOffset, action } = acknowledgement;
    const { store } = this.#options;
    if (store.index.revoked.locks.size > 0) this.#applyToRevoked(owner, acknowledgement, now);
    let runs: { readonly first: Job; readonly count: number }[] = [];
    let jobs = 0;
    for (let offset: number = firstOffset, count = 1; offset <= lastOffset; offset += count) {
      const job = store.index.table.get(offset);
      // After any other action, each job has a state of its own.
      count = job !== undefined && action.kind === "accept" ? store.index.lockedRun(job, lastOffset - offset + 1) : 1;
      if (job === undefined && action.kind === "accept" && this.#wasAccepted(offset)) {
        store.touch(offset);
      } else if (job !== undefined && this.#mayAcknowledge(owner, job, acknowledgement)) {
        runs = appended(runs, { first: job, count });
        jobs += count;
      } else {
        const ending = this.#failed.get(offset);
        const reason = ending ? revocationText(ending) : "the lock expired, or the job is finished";
        const message = `this worker does not hold the lock on offset ${offset}; ${reason}`;
        return { code: "INVALID_RECORD_STATE", message };
      }
    }
    let early = 0;
    for (let at = 0; at < runs.length; at += 1) {
      const { first, count } = runs[at]!;
      // An earlier job's ending can unblock a later one, so each is read again.
      const job = first.state === "locked" ? first : store.index.table.get(first.offset)!;
      if (action.kind === "renew" && job.state !== "locked") this.#relock(owner, job, now);
      if (action.durationMs !== undefined && store.finished.isEnabled)
        for (let offset = job.offset; offset < job.offset + count; offset += 1)
          store.finished.noteDuration(offset, action.durationMs);
      const lock = action.kind === "renew" ? store.index.locks.get(job.offset) : undefined;
      if (lock?.owner === unknownOwner) store.index.locks.add(job.offset, { ...lock, owner });
      if (action.kind === "accept" && action.isInOrder && this.#acceptEarly(owner, job, now)) early += 1;
      else this.#applyTo(job, action, now, count);
    }
    if (action.kind === "reject" || (action.kind === "release" && !this.#isInterruption(action)))
      this.#countFailedDeliveries(jobs);
    return jobs - early;
  }

  /** Finishes or returns the jobs whose early accepts wait no longer. @returns how many it finished. */
  settleEarlyAccepts(now: Instant): number {
    const { index } = this.#options.store;
    let accepted = 0;
    index.earlyAccepts.settle(index, {
      finish: (job) => {
        accepted += 1;
        this.#applyTo(job, { kind: "accept" }, now);
      },
      giveBack: (job) => this.#applyTo(job, { kind: "return" }, now),
    });
    return accepted;
  }

  /** Ends deliveries whose worker has vanished. @param delayMs undefined for the group's backoff. */
  expire(offsets: readonly number[], delayMs: number | undefined, cause: string, now: Instant): void {
    const { store } = this.#options;
    this.#countFailedDeliveries(offsets.filter((offset) => !store.index.locks.get(offset)!.isLeaving).length);
    for (const offset of offsets) {
      const job = store.index.table.get(offset)!;
      const { owner, isAlone, isLeaving } = store.index.locks.get(offset)!;
      this.#expiredOwners.set(deliveryKey(job), owner);
      if (this.#expiredOwners.size > rememberedFailuresMax)
        this.#expiredOwners.delete(this.#expiredOwners.keys().next().value!);
      const excused = excusedAfterExpiry(job, this.#settingsOf(job), isAlone);
      store.touch(offset);
      if (isLeaving) this.#applyTo(job, { kind: "return" }, now);
      else if (excused === undefined) store.index.unlock({ ...job, state: "dead" }, { cause });
      else this.#retry({ ...job, excused }, delayMs, now);
    }
    if (offsets.length > 0) this.#countFailure(cause, now);
  }

  /** The job has left the queue without an accept. @param ending is told to a worker that still runs it. */
  noteFailed({ offset, state, excused }: Job, ending?: Revocation): void {
    const { store } = this.#options;
    // Only then can a worker still be running the job, and send its accept to the next leader.
    if (excused > 0 || state === "locked")
      store.record({ lapsed: [...store.history.lapsed, offset].slice(-storedFailuresMax) });
    this.#remember(offset, ending);
  }

  /** Frees the keys of revoked jobs whose workers have stopped or vanished. */
  endRevoked(offsets: readonly number[]): void {
    const { store } = this.#options;
    for (const offset of offsets) {
      store.index.endRevoked(offset);
      store.touch(offset);
    }
  }

  clear(): void {
    const { store } = this.#options;
    store.record({ reservedEnd: 0, reservedOwner: 0, lapsed: [] });
    this.#failed.clear();
    this.#expiredOwners.clear();
    this.failures = undefined;
  }

  #remember(offset: number, ending: Revocation | undefined): void {
    this.#failed.set(offset, ending);
    if (this.#failed.size > rememberedFailuresMax) this.#failed.delete(this.#failed.keys().next().value!);
  }

  /** The acknowledgement will fail, but it tells whether the worker is still running a revoked job. */
  #applyToRevoked(owner: number, acknowledgement: Omit<Acknowledgement, "id">, now: Instant): void {
    const { firstOffset, lastOffset, action, deliveryCount } = acknowledgement;
    const { store } = this.#options;
    const { revoked } = store.index;
    for (let offset: number = firstOffset; offset <= lastOffset; offset += 1) {
      const found = revoked.get(offset);
      if (found === undefined) continue;
      this.#remember(offset, found.ending);
      const isCurrent = deliveryCount === undefined || deliveryCount === found.job.deliveryCount;
      if (!isCurrent || ![owner, unknownOwner].includes(revoked.locks.ownerOf(offset)!)) continue;
      store.touch(offset);
      if (action.kind === "renew") revoked.locks.renew(offset, now, false, action.lockMs);
      else store.index.endRevoked(offset);
    }
  }

  #wasAccepted(offset: number): boolean {
    const { head, history } = this.#options.store;
    return (
      head.floor <= offset && offset < head.readOffset && !this.#failed.has(offset) && !history.lapsed.includes(offset)
    );
  }

  #mayAcknowledge(
    owner: number,
    job: Job,
    { action, deliveryCount = job.deliveryCount }: Omit<Acknowledgement, "id">,
  ): boolean {
    const holder = this.#options.store.index.locks.ownerOf(job.offset);
    if ((holder === owner || holder === unknownOwner) && deliveryCount === job.deliveryCount) return true;
    // Otherwise the acknowledgement is late: a lock has expired, and no other worker has the job.
    // A dead job's letter may be stored already, by this leader or an earlier one.
    if (job.excused === 0 || job.state === "dead" || (holder !== undefined && holder !== owner)) return false;
    if (action.kind === "accept") return deliveryCount <= job.deliveryCount;
    if (holder !== undefined || deliveryCount !== job.deliveryCount) return false;
    if (action.kind === "renew") return action.mayRelock === true && this.#options.canLock();
    // A closing worker repeats a return, and by then another member's delivery may have had the same count.
    const expiredOwner = this.#expiredOwners.get(deliveryKey(job)) ?? unknownOwner;
    return action.kind === "return" && (expiredOwner === owner || expiredOwner === unknownOwner);
  }

  /** @returns false if no earlier job of its run is unfinished. */
  #acceptEarly(owner: number, job: Job, now: Instant): boolean {
    const { store } = this.#options;
    const first = job.isInRun ? store.index.firstOfKey(job.keyHash) : undefined;
    if (first === undefined || first.offset === job.offset) return false;
    store.touch(job.offset);
    if (job.state !== "locked") {
      // It is in the queue again, where it belongs if the earlier job is too.
      if (!isAwaited(store.index, first, owner)) return true;
      this.#relock(owner, job, now);
    }
    store.index.acceptEarly(job, owner);
    return true;
  }

  /** Takes back the expiry of the job's last lock. */
  #relock(owner: number, job: Job, now: Instant): void {
    const { store, settings } = this.#options;
    const lock = newLock(owner, settings()["share.record.lock.duration.ms"], undefined, now);
    store.index.relock({ ...job, excused: job.excused - 1 }, lock);
  }

  #applyTo(job: Job, action: JobAction, now: Instant, count = 1): void {
    const { store, finish } = this.#options;
    const { index } = store;
    // A renewal changes no block, but only a real write proves that the coordinator is not deposed.
    store.touch(job.offset);
    switch (action.kind) {
      case "accept":
        this.failures = undefined;
        return finish(job, count);
      case "release":
      case "reject": {
        if (this.#isInterruption(action)) return index.unlock({ ...job, ...afterInterruption(job), state: "ready" });
        const failure: JobFailure = { cause: action.cause, stack: action.stack };
        this.#countFailure(action.cause, now);
        if (action.kind === "reject" || isExhausted(job, this.#settingsOf(job)))
          return index.unlock({ ...job, state: "dead" }, failure);
        return this.#retry(job, action.delayMs, now);
      }
      case "renew":
        return index.locks.renew(job.offset, now, action.isLeaving === true, action.lockMs);
      case "postpone": {
        // As in a backoff, the job keeps its place among those of its key.
        const isInRun = job.isInRun || (index.keys.order !== undefined && job.keyHash !== 0);
        if (action.isUnstarted) index.keys.limits?.refund(job);
        else index.rules.postpone(job.offset, now.wallMs + action.delayMs);
        return this.#retry({ ...job, deliveryCount: job.deliveryCount - 1, isInRun }, action.delayMs, now);
      }
      case "return": {
        const deliveryCount = job.deliveryCount - 1;
        if (action.isUnstarted) index.keys.limits?.refund(job);
        if (job.state === "locked") return index.unlock({ ...job, state: "ready", deliveryCount });
        // The job never started, so it is no suspect for the expiry.
        return index.takeBack({ ...job, deliveryCount, excused: job.excused - 1 }, now.wallMs);
      }
    }
  }

  #isInterruption(action: JobAction): boolean {
    return action.kind === "release" && action.isInterrupted === true && !countsExpiries(this.#options.settings());
  }

  #retry(job: Job, delayMs: number | undefined, now: Instant): void {
    const { store } = this.#options;
    const waitMs = delayMs ?? backoffMsOf(job, this.#settingsOf(job));
    if (waitMs > 0) this.#options.times.noteBackoff(now);
    store.index.unlock(
      waitMs > 0 ? { ...job, state: "delayed", dueMs: now.wallMs + waitMs } : { ...job, state: "ready" },
    );
    if (store.index.rules.hasDeduplication) this.#options.retried(job.offset);
  }

  #settingsOf({ offset }: Job): QueueSettings {
    return withRetryRules(this.#options.settings(), this.#options.store.index.rules.get(offset));
  }

  #countFailedDeliveries(count: number): void {
    if (count === 0) return;
    const { store, countFailed } = this.#options;
    store.record({ failedDeliveries: store.history.failedDeliveries + count });
    countFailed(count);
  }

  #countFailure(lastCause: string, now: Instant): void {
    this.failures = { count: (this.failures?.count ?? 0) + 1, lastCause, lastAtMs: now.monotonicMs };
  }
}
