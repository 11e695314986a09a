// Applies the end of a delivery to a job: its worker's acknowledgement, or the loss of its lock.

import type { Acknowledgement, JobAction } from "@varve/api";
import {
  appended,
  deadLetterCauseLengthMax,
  type Failure,
  type QueueSettings,
  type Revocation,
  revocationText,
} from "@varve/model";
import { afterInterruption, backoffMsOf, countsExpiries, excusedAfterExpiry, isExhausted } from "./attempts.ts";
import { isAwaited } from "./early-accepts.ts";
import type { Instant } from "./instant.ts";
import type { JobFailure } from "./job-failures.ts";
import { isReopened, type Job, reopenedEpochMin, reopenedEpochOf } from "./job-rows.ts";
import { withRetryRules } from "./job-rules.ts";
import type { JobStore } from "./job-store.ts";
import { newLock, unknownOwner } from "./locks.ts";
import type { Timekeeper } from "./timekeeper.ts";

/** The deliveries of a queue partition that have failed in a row, since a job last succeeded. */
export interface FailureStreak {
  readonly count: number;
  readonly lastCause: string;
  /** The monotonic time of the latest failed delivery. */
  readonly lastAtMs: number;
}

export interface AcknowledgementsOptions {
  readonly store: JobStore;
  readonly times: Timekeeper;
  settings(): QueueSettings;
  /** Whether the partition is below its limit on locks. */
  canLock(): boolean;
  /** Removes `count` consecutive accepted jobs from the queue, starting with `job`. */
  finish(job: Job, count: number): void;
  /**
   * Called when the job at `offset` starts to wait for a retry, so that a later job with the same
   * deduplication id can replace it. Not called while no job has a deduplication id.
   */
  retried(offset: number): void;
  /** Reports failed deliveries to the metrics, whenever the stored `failedDeliveries` counter grows. */
  countFailed(deliveries: number): void;
}

const rememberedFailuresMax = 1_000;
const storedFailuresMax = 32;
const lastCausesMax = 250;

const deliveryKey = ({ offset, deliveryCount }: Job): string => `${offset} ${deliveryCount}`;

/**
 * Ends the deliveries of one queue partition. A locked job becomes finished, ready, delayed or dead.
 *
 * A worker whose lock has expired must not end another worker's delivery, so each acknowledgement is
 * checked against the lock's owner and the delivery count. A range is checked whole before any of its
 * jobs changes.
 */
export class Acknowledgements {
  failures: FailureStreak | undefined;
  readonly #options: AcknowledgementsOptions;
  /**
   * The offsets of the latest jobs that left the queue without succeeding, with the reason if they were
   * cancelled or purged. A worker that later acknowledges one of these jobs as done gets an error.
   */
  readonly #failed = new Map<number, Revocation | undefined>();
  /**
   * Which member (as a hash) had each recently expired lock, by offset and delivery count. Only that
   * member may still hand the job back, so that the delivery does not count.
   */
  readonly #expiredOwners = new Map<string, number>();

  constructor(options: AcknowledgementsOptions) {
    this.#options = options;
  }

  /**
   * Applies an acknowledgement to all jobs in its range, or to none.
   * @param owner the hash of the sender's member id.
   * @returns the number of jobs on which it took effect, or the error.
   */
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
      if (action.kind === "accept" && this.#acceptEarly(owner, job, action.isInOrder === true, now)) early += 1;
      else this.#applyTo(job, action, now, count);
    }
    if (action.kind === "reject" || (action.kind === "release" && !this.#isInterruption(action)))
      this.#countFailedDeliveries(jobs);
    return jobs - early;
  }

  /**
   * Handles the jobs that workers have completed ahead of an earlier job of their key. Finishes them if
   * the earlier jobs are finished, and returns them to the queue if an earlier job must run again.
   * @returns the number of jobs finished.
   */
  resolveEarlyAccepts(now: Instant): number {
    const { index } = this.#options.store;
    let accepted = 0;
    index.earlyAccepts.resolve(index, {
      finish: (job) => {
        accepted += 1;
        this.#applyTo(job, { kind: "accept" }, now);
      },
      returnJob: (job) => this.#applyTo(job, { kind: "return" }, now),
    });
    return accepted;
  }

  /**
   * Ends the deliveries of locked jobs whose worker has vanished. Each job is retried or dead-lettered.
   * @param delayMs the wait before the retry, or undefined for the configured backoff.
   */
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
      if (!isLeaving) this.#noteCause(offset, cause);
      // After an excused expiry, a late accept could finish the job although the repair has overwritten its effect.
      if (isLeaving || this.#followsRepair(job)) this.#applyTo(job, { kind: "return" }, now);
      else if (excused === undefined) store.index.unlock({ ...job, state: "dead" }, { cause });
      // A backoff would change a reopened job's due time, and so void its late accept.
      else this.#retry({ ...job, excused }, isReopened(job) ? 0 : delayMs, now);
    }
    if (offsets.length > 0) this.#countFailure(cause, now);
  }

  /**
   * Remembers that a job has left the queue without succeeding, as when it was cancelled. If a worker
   * later acknowledges it as done, the worker gets an error instead of a false confirmation.
   * @param ending the reason to give a worker that is still running the job.
   */
  noteFailed({ offset, state, excused }: Job, ending?: Revocation): void {
    const { store } = this.#options;
    // Only then can a worker still be running the job, and send its accept to the next leader.
    if (excused > 0 || state === "locked")
      store.record({ lapsed: [...store.bookkeeping.lapsed, offset].slice(-storedFailuresMax) });
    this.#remember(offset, ending);
  }

  /**
   * Drops the locks of cancelled or purged jobs whose workers have stopped or vanished. Jobs that
   * waited because they have the same record key can then run.
   */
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

  /**
   * Applies an acknowledgement to the cancelled or purged jobs in its range. The worker gets an error for
   * them, but a renewal shows that it is still running the job and extends the lock. Any other action
   * frees the job's key.
   */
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
    const { head, bookkeeping, packed } = this.#options.store;
    return (
      head.floor <= offset &&
      offset < head.readOffset &&
      !packed.has(offset) &&
      !this.#failed.has(offset) &&
      !bookkeeping.lapsed.includes(offset)
    );
  }

  #mayAcknowledge(
    owner: number,
    job: Job,
    { action, deliveryCount = job.deliveryCount, leaderEpoch = -1 }: Omit<Acknowledgement, "id">,
  ): boolean {
    if (leaderEpoch >= 0 && leaderEpoch !== (reopenedEpochOf(job) ?? Math.min(leaderEpoch, reopenedEpochMin - 1)))
      return false;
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

  /**
   * Handles a worker's accept (its ack of success) that has `isInOrder`: the job is not finished until
   * the earlier jobs of its key are, so that the key's jobs take effect in order. The same holds for any job
   * behind a reopened one, so a job that was running when its key's repair began runs again after that repair.
   * @returns false if the key has no earlier job, so that the caller finishes the job at once.
   */
  #acceptEarly(owner: number, job: Job, isInOrder: boolean, now: Instant): boolean {
    const { store } = this.#options;
    if (!(isInOrder && job.keepsKeyPlace) && !this.#followsRepair(job)) return false;
    // While the key's first job is not known, the accept waits for `resolveEarlyAccepts`.
    const first = store.index.isRebuildingKeys ? "unknown" : store.index.firstOfKey(job.keyHash);
    if (first === undefined || (first !== "unknown" && first.offset === job.offset)) return false;
    store.touch(job.offset);
    if (job.state !== "locked") {
      // It is in the queue again, where it belongs if the earlier job is too.
      if (first !== "unknown" && !isAwaited(store.index, first, owner)) return true;
      this.#relock(owner, job, now);
    }
    store.index.acceptEarly(job, owner);
    return true;
  }

  /** Whether an earlier job of the job's key is reopened. */
  #followsRepair({ keyHash, offset }: Job): boolean {
    const { index } = this.#options.store;
    const first = index.reopenedCount > 0 ? index.firstOfKey(keyHash) : undefined;
    return isReopened(first) && first!.offset !== offset;
  }

  /** Locks a job again for a worker that turned out to be alive, as if its lock had never expired. */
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
        this.#noteCause(job.offset, action.cause);
        if (action.kind === "reject" || isExhausted(job, this.#settingsOf(job)))
          return index.unlock({ ...job, state: "dead" }, failure);
        return this.#retry(job, action.delayMs, now);
      }
      case "renew":
        return index.locks.renew(job.offset, now, action.isLeaving === true, action.lockMs);
      case "postpone": {
        // As in a backoff, the job keeps its place among those of its key.
        const keepsKeyPlace = job.keepsKeyPlace || (index.keys.order !== undefined && job.keyHash !== 0);
        if (action.isUnstarted) index.keys.limits?.refund(job);
        else index.rules.postpone(job.offset, now.wallMs + action.delayMs);
        const { suspension } = action;
        if (suspension?.cause) {
          this.#countFailedDeliveries(1);
          this.#countFailure(suspension.cause, now);
        }
        if (suspension !== undefined) this.#noteCause(job.offset, suspension.cause);
        // A job with steps has got past whatever ended its earlier deliveries, of which it may have many in a month.
        const deliveries = suspension ? { deliveryCount: 0, excused: 0 } : { deliveryCount: job.deliveryCount - 1 };
        return this.#retry({ ...job, ...deliveries, keepsKeyPlace }, action.delayMs, now);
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
    const { store, times } = this.#options;
    const waitMs = delayMs ?? backoffMsOf(job, this.#settingsOf(job));
    store.index.unlock(
      waitMs > 0
        ? { ...job, state: "delayed", dueMs: times.startBackoff(job, waitMs, now) }
        : { ...job, state: "ready" },
    );
    if (store.index.rules.hasDeduplication) this.#options.retried(job.offset);
  }

  #settingsOf({ offset }: Job): QueueSettings {
    return withRetryRules(this.#options.settings(), this.#options.store.index.rules.get(offset));
  }

  #countFailedDeliveries(count: number): void {
    if (count === 0) return;
    const { store, countFailed } = this.#options;
    store.record({ failedDeliveries: store.bookkeeping.failedDeliveries + count });
    countFailed(count);
  }

  #noteCause(offset: number, cause: string): void {
    const { lastCauses } = this.#options.store;
    lastCauses.delete(offset);
    // A plain slice would keep the whole text in memory.
    if (cause !== "") lastCauses.set(offset, [...cause.slice(0, deadLetterCauseLengthMax)].join(""));
    if (lastCauses.size > lastCausesMax) lastCauses.delete(lastCauses.keys().next().value!);
  }

  #countFailure(lastCause: string, now: Instant): void {
    this.failures = { count: (this.failures?.count ?? 0) + 1, lastCause, lastAtMs: now.monotonicMs };
  }
}
