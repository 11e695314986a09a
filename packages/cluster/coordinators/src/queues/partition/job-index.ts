// Keeps every unfinished job in the one index that its state calls for, so that finding the next
// job to deliver, expire or dead-letter never scans the backlog.

import { invariant, type QueueSettings } from "@varve/model";
import { blockScanJobs, hotKeysMax, queueLimits, stepJobs } from "../limits.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { EarlyAccepts } from "./early-accepts.ts";
import { type JobFailure, JobFailures } from "./job-failures.ts";
import { isReopened, type Job } from "./job-rows.ts";
import { RuleIndex } from "./job-rules.ts";
import { JobTable } from "./job-table.ts";
import { KeyBacklogs, type Refill } from "./key-backlogs.ts";
import { KeyGate } from "./key-gate.ts";
import type { KeyWindow } from "./key-window.ts";
import { acceptedLock, type Lock, Locks } from "./locks.ts";
import type { PackedJobs } from "./packed-jobs.ts";
import type { ReadyView } from "./ready-view.ts";
import { type RevokedJob, RevokedJobs } from "./revoked-jobs.ts";
import { nextFollower, type Selection } from "./selection.ts";
import { SweptHeap } from "./swept-heap.ts";

/**
 * The highest delivery count that Kafka's protocol can carry. The count of a job with unlimited attempts
 * stops here.
 */
const deliveryCountMax = 32_767;

/**
 * The unfinished jobs of a queue partition, indexed by state. A job is in exactly one state:
 * - *ready*: it may be delivered.
 * - *delayed*: it waits for its delivery time, or for a retry backoff.
 * - *blocked*: it waits for its key, its children, or an earlier job with its deduplication id.
 * - *locked*: a worker has it, and `locks` has its lock.
 * - *dead*: it has failed for good, and waits in `dead` for its dead letter.
 *
 * Invariants: a locked or dead job is never locked again, or it would run twice. Only a job with a lock
 * is unlocked, and a job is removed once, or its key would be freed while another job holds it.
 */
export class JobIndex {
  readonly table: JobTable = new JobTable();
  readonly locks: Locks = new Locks();
  /**
   * The jobs' retry options, deduplication ids and parent-child links. Register these before adding the
   * job itself, since they decide whether it must wait for other jobs.
   */
  readonly rules: RuleIndex = new RuleIndex();
  readonly keys: KeyGate;
  readonly backlogs: KeyBacklogs = new KeyBacklogs();
  /**
   * Cancelled or purged jobs that a worker may still be running. Change them only by `addRevoked` and
   * `endRevoked`.
   */
  readonly revoked: RevokedJobs = new RevokedJobs();
  readonly earlyAccepts: EarlyAccepts = new EarlyAccepts();
  /** The errors of the jobs that wait to be dead-lettered. */
  readonly dead: JobFailures = new JobFailures();
  /**
   * For each filter that workers use, the ready jobs that may match it. Each is told of every job that
   * becomes ready.
   */
  readonly views: Set<ReadyView> = new Set();
  /**
   * The offsets of ready jobs, in delivery order. Entries are removed lazily, so check a job's state
   * after a pop.
   */
  readonly #ready = new SweptHeap((offset) => this.table.get(offset)?.state === "ready");
  readonly #delayed = new SweptHeap((offset, dueMs) => {
    const job = this.table.get(offset);
    return job?.state === "delayed" && job.dueMs === dueMs;
  });
  readonly #expiries = new SweptHeap((offset) => this.table.has(offset));
  readonly #packed: PackedJobs;
  readonly #refill: Refill;
  /** The most jobs that one call moves between indexes. It is lower once each may cost a disk read. */
  stepJobs: number = stepJobs;
  /** The number of reopened jobs. They are never packed. */
  reopenedCount = 0;
  #delayedCount = 0;
  #blockedCount = 0;
  /** The block of offsets at which `#rebuildKeys` continues, after the rules per key have changed. */
  #rebuildFrom: number | undefined;

  constructor(packed: PackedJobs, keyWindow: KeyWindow, refill: Refill) {
    this.#packed = packed;
    this.#refill = refill;
    this.keys = new KeyGate(this.table, packed, this.rules, keyWindow, (job) => this.#makeReady(job));
  }

  get blockedCount(): number {
    return this.#blockedCount;
  }

  get delayedCount(): number {
    return this.#delayedCount;
  }

  get hasManyBlocked(): boolean {
    return this.#blockedCount >= queueLimits.blockedJobsMax && (this.keys.order?.waitingKeys ?? 0) >= hotKeysMax;
  }

  get hasBlocked(): boolean {
    return this.#blockedCount > 0;
  }

  get hasReady(): boolean {
    return this.#ready.size > 0;
  }

  /**
   * Whether the order per key is still being rebuilt. Until then no job is delivered, and `firstOfKey` is
   * unreliable.
   */
  get isRebuildingKeys(): boolean {
    return this.#rebuildFrom !== undefined;
  }

  /**
   * The Unix time at which the next delayed job is due, so that `promote` should be called. It is 0 while the
   * order per key is being rebuilt, and Infinity if no job is delayed.
   */
  get nextDueMs(): number {
    return this.isRebuildingKeys ? 0 : this.#delayed.firstRank;
  }

  /** The Unix time at which the next job may expire; Infinity if no job has an expiry. */
  get nextExpiryMs(): number {
    return this.#expiries.firstRank;
  }

  /**
   * Applies the settings for order and limits per key. Locked jobs stay locked, even if they exceed the
   * new limits. In a large queue, `promote` continues the work.
   */
  configure(settings: QueueSettings): void {
    if (!this.keys.configure(settings)) return;
    for (const offset of this.locks.ownedBy(undefined)) {
      const job = this.table.get(offset)!;
      this.keys.relocked(job);
      this.earlyAccepts.changed(job);
    }
    for (const block of this.revoked.blockNumbers())
      for (const { job } of this.revoked.inBlock(block)) this.keys.revoked(job);
    this.#rebuildFrom = 0;
    this.#rebuildKeys();
  }

  /**
   * The job that the other jobs of this key wait for. Undefined if there is none, or the queue is not
   * ordered by key.
   */
  firstOfKey(keyHash: number): Job | undefined {
    return this.keys.order?.holderOf(keyHash);
  }

  /**
   * Records that a worker has completed a job while earlier jobs with the same key are unfinished. To
   * keep the key's order, the job stays locked, without a deadline, until they finish.
   */
  acceptEarly(job: Job, owner: number): void {
    this.locks.add(job.offset, acceptedLock(owner));
    this.earlyAccepts.add(job);
  }

  /** Adds a job. If it is locked, the caller adds its lock. */
  add(job: Job, failure?: JobFailure): void {
    this.#place(job, failure);
    this.#watchExpiry(job);
    this.keys.adopt(job);
    if (isReopened(job)) this.reopenedCount += 1;
  }

  /** Adds a job that was packed. If it holds its key or waits in the key's line, it is registered there already. */
  addUnpacked(job: Job): void {
    this.#place(job);
    this.#watchExpiry(job);
  }

  /** Removes a delayed job that the caller packs. The job keeps its place among the jobs of its key. */
  removeToPack({ offset }: Job): void {
    this.table.delete(offset);
    this.#delayedCount -= 1;
    this.rules.delete(offset);
  }

  /**
   * Adds `count` copies of a job at the offsets that follow it, which is faster than adding similar jobs one by one.
   * The job and its copies must lie in one block.
   * @param job the job that was just added: ready, never delivered, and without a priority, an expiry or other
   *   options.
   */
  addRepeats({ offset }: Job, count: number): void {
    this.table.repeat(offset, count);
    for (let next = offset + 1; next <= offset + count; next += 1) {
      this.#ready.push(next, next);
      if (this.views.size > 0) for (const view of this.views) view.offer(next, next);
    }
  }

  /** Blocks the job that `next` has just returned, until `KeyOrder.unpark`. The queue must be ordered by key. */
  park(job: Job): void {
    if (job.state === "blocked") this.#blockedCount -= 1;
    // A delivered or reopened job keeps its key, or a retry of a later job would overtake it.
    const keepsKey = job.deliveryCount > 0 || isReopened(job);
    const parked: Job = { ...job, state: "blocked", keepsKeyPlace: job.keepsKeyPlace && keepsKey };
    this.#place(parked);
    this.keys.order!.park(parked);
    // The key's next job must be considered now. But the key's holder would be unblocked again.
    if (!keepsKey || !this.keys.order!.isHolder(job.keyHash, job.offset)) this.keys.changed(parked, false);
  }

  /** Makes a blocked job ready, unless it still waits for other jobs. */
  reconsider(offset: number): void {
    const job = this.rules.isWaiting(offset) ? undefined : this.table.get(offset);
    if (job?.state === "blocked") this.#makeReady(job);
  }

  /**
   * Makes a bounded number of jobs ready: delayed jobs that are due, and jobs that were blocked under settings for
   * order or limits per key which have changed.
   */
  promote(nowMs: number): void {
    this.#rebuildKeys();
    for (let step = 0; step < this.stepJobs && this.#delayed.firstRank <= nowMs; step += 1) {
      const job = this.table.get(this.#delayed.pop()!);
      if (job?.state !== "delayed" || job.dueMs > nowMs) continue;
      this.#delayedCount -= 1;
      this.#makeReady(job);
    }
  }

  /**
   * Yields up to `stepJobs` waiting jobs whose expiry time has passed. The caller must remove or
   * dead-letter each job before it takes the next from the iterator.
   */
  *expired(nowMs: number): Iterable<Job> {
    for (let step = 0; step < this.stepJobs && this.nextExpiryMs <= nowMs; step += 1) {
      const job = this.table.get(this.#expiries.pop()!);
      if (job !== undefined && job.state !== "locked" && job.state !== "dead") yield job;
    }
  }

  /** Makes a delayed job ready ahead of its due time. */
  makeDue(job: Job, nowMs: number): void {
    this.#delayedCount -= 1;
    this.#makeReady({ ...job, dueMs: Math.min(job.dueMs, nowMs) });
  }

  /** Keeps a job that is neither locked nor dead from running before `dueMs`. */
  postpone(job: Job, dueMs: number): void {
    this.rules.postpone(job.offset, dueMs);
    if (job.state === "delayed" && job.dueMs >= dueMs) return;
    if (job.state === "delayed") this.#delayedCount -= 1;
    if (job.state === "blocked") this.#blockedCount -= 1;
    this.#place({ ...job, state: "delayed", dueMs });
  }

  /** Fails a waiting job for good, so that it is dead-lettered. The job must be neither locked nor dead. */
  markDead(job: Job, failure: JobFailure): void {
    if (job.state === "delayed") this.#delayedCount -= 1;
    if (job.state === "blocked") this.#blockedCount -= 1;
    this.#place({ ...job, state: "dead" }, failure);
    this.#refillBehind(job.offset, 1);
    this.#changed(job, false);
  }

  /**
   * Finds the next job to deliver, and marks the jobs before it as blocked if their keys are busy. The
   * work per call is bounded, so undefined does not prove that no job is ready.
   */
  next(nowMs: number, { view, keyBatching, ignoresLaterLocks = false, follows }: Selection): Job | undefined {
    // A due job that is still to be promoted may precede the ready jobs of its key.
    if (this.keys.order !== undefined && this.nextDueMs <= nowMs) return undefined;
    if (this.nextExpiryMs <= nowMs || this.isRebuildingKeys) return undefined;
    if (follows !== undefined) return nextFollower(this, follows);
    const ready = view?.candidates ?? this.#ready;
    for (let step = 0; step < this.stepJobs; step += 1) {
      if (view?.fill(this.table, this.rules)) {
        step += stepJobs / 4;
        continue;
      }
      if (ready.size === 0) break;
      const job = this.table.get(ready.first!);
      const isWanted = job?.state === "ready" && (view === undefined || view.accepts(job));
      if (isWanted === undefined || (isWanted && this.keys.admit(job!, keyBatching, ignoresLaterLocks))) return job;
      ready.pop();
      if (isWanted || (job?.state === "ready" && !this.keys.passOver(job))) this.#place({ ...job!, state: "blocked" });
      else if (job?.state === "ready" && this.backlogs.behind(job.offset) !== undefined) this.#passOverFront(job);
    }
    return undefined;
  }

  /** The offsets of up to `limit` ready jobs that are near the front of the queue, in no particular order. */
  upcoming(limit: number): number[] {
    return this.#ready.nearFirst(limit).filter((offset) => this.table.get(offset)?.state === "ready");
  }

  /** How many consecutive jobs can be locked in one step, starting with the job that `next` has just returned. */
  readyRun({ offset }: Job, countMax: number, { view, follows }: Selection): number {
    const limit = (view ?? follows) === undefined ? Math.min(countMax, this.#ready.leadingRun) : 1;
    return this.table.runLength(offset, limit, this.keys.isActive);
  }

  /**
   * How many consecutive jobs, starting with the given job, are locked by the same worker and can be
   * finished in one step. At least 1.
   */
  lockedRun({ offset }: Job, countMax: number): number {
    const owner = this.locks.ownerOf(offset);
    if (owner === undefined) return 1;
    const limit = this.table.runLength(offset, countMax, this.keys.isActive);
    let count = 1;
    while (count < limit && this.locks.ownerOf(offset + count) === owner) count += 1;
    return count;
  }

  /**
   * Locks consecutive jobs for a delivery, and increments their delivery count.
   * @param job the first job, which `next` must just have returned.
   * @param count at most `readyRun(job)`.
   */
  lock(job: Job, count: number, lock: Lock, { view, keyBatching, follows }: Selection, nowMs: number): void {
    this.keys.limits?.delivered(job, nowMs);
    if (this.backlogs.size > 0) this.backlogs.served(job.keyHash, nowMs);
    if (follows !== undefined) return this.#lockFollower(job, lock);
    invariant(job.state === "ready", "a job was delivered that is locked, delayed, blocked or dead");
    invariant(count === 1 || job.keyHash === 0 || !this.keys.isActive, "jobs with a key were locked as a run");
    if (view === undefined) this.#ready.pop(count);
    else view.candidates.pop();
    job.state = "locked";
    job.keepsKeyPlace ||= keyBatching !== undefined && this.keys.order !== undefined && job.keyHash !== 0;
    job.deliveryCount = Math.min(job.deliveryCount + 1, deliveryCountMax);
    this.table.put(job);
    this.table.spread(job.offset, count);
    for (let index = 0; index < count; index += 1) this.locks.add(job.offset + index, lock);
    this.keys.locked(job, keyBatching);
    this.#refillBehind(job.offset, count);
  }

  /** Locks a waiting job without counting a new delivery, as when a worker renews a lock that has expired. */
  relock(job: Job, lock: Lock): void {
    invariant(job.deliveryCount > 0 && job.state !== "locked" && job.state !== "dead", "a job cannot be relocked");
    if (job.state === "delayed") this.#delayedCount -= 1;
    if (job.state === "blocked") this.#blockedCount -= 1;
    this.table.put({ ...job, state: "locked" });
    this.locks.add(job.offset, lock);
    this.keys.relocked(job);
    this.#refillBehind(job.offset, 1);
  }

  /**
   * Removes a job's lock, and indexes the job under its new state.
   * @param job a copy of the locked job, in which the caller has set the new state.
   */
  unlock(job: Job, failure?: JobFailure): void {
    invariant(this.locks.get(job.offset) !== undefined, "a job was unlocked that has no lock");
    this.locks.delete(job.offset);
    this.#place(job, failure);
    this.#watchExpiry(job);
    this.#changed(job, true);
  }

  /**
   * Updates a job that its worker has handed back after the job's lock had expired. If the expiry began
   * a retry backoff, the job becomes ready at once.
   * @param job the job's new values, with delivery counts that exclude the returned delivery.
   */
  takeBack(job: Job, nowMs: number): void {
    // A job with no counted delivery does not block its key, so later jobs would overtake it in a backoff.
    if (job.state === "delayed") this.makeDue(job, nowMs);
    else this.table.put(job);
    this.#changed(job, false);
  }

  /**
   * Makes the retries in one block due `byMs` earlier.
   * @returns their number.
   */
  hastenRetries(block: number, byMs: number): number {
    const retries = this.table.startedIn(block).filter((job) => job.state === "delayed" && job.deliveryCount > 0);
    for (const job of retries) {
      job.dueMs -= byMs;
      this.table.put(job);
      this.#delayed.push(job.offset, job.dueMs);
    }
    return retries.length;
  }

  /**
   * Removes `count` consecutive jobs from all indexes. Several jobs can be removed together only if one
   * worker has locked them all; `lockedRun` gives the limit.
   */
  remove(offset: number, count: number): void {
    const job = this.table.get(offset);
    invariant(job !== undefined, "a job ended twice");
    this.table.delete(offset, count);
    if (job.state === "delayed") this.#delayedCount -= 1;
    if (job.state === "blocked") this.#blockedCount -= 1;
    if (job.state === "dead") this.dead.delete(offset);
    if (isReopened(job)) this.reopenedCount -= 1;
    for (let index = 0; index < count; index += 1) this.locks.delete(offset + index);
    if (this.rules.size > 0 && this.revoked.get(offset) === undefined)
      for (let index = 0; index < count; index += 1) this.#deleteRules(offset + index);
    this.#refillBehind(offset, count);
    this.#changed(job, job.state === "locked");
  }

  /**
   * Keeps the lock and key of a running job that is being cancelled or purged. Call this before
   * `remove`, or the key's next job could start while the worker still runs the cancelled job.
   */
  addRevoked(revoked: RevokedJob, lock: Lock): void {
    this.revoked.add(revoked, lock);
    this.keys.revoked(revoked.job);
  }

  endRevoked(offset: number): void {
    const { job } = this.revoked.get(offset)!;
    this.revoked.delete(offset);
    this.#deleteRules(offset);
    this.keys.revocationEnded(job);
  }

  /** The number of entries that the heaps have in memory. */
  get residentEntries(): number {
    return this.#ready.residentSize + this.#delayed.residentSize + this.#expiries.residentSize;
  }

  /** Moves a bounded number of entries to disk, apart from those of `table` and `keys`, and returns their number. */
  spill(pages: ScratchPages): number {
    this.stepJobs = stepJobs / 8;
    const parts = [this.rules, this.backlogs, this.dead, this.#ready, this.#delayed, this.#expiries];
    return parts.reduce((sum, part) => sum + part.spill(pages), 0);
  }

  /** Frees a bounded number of heap entries whose jobs have finished or changed their state. */
  trim(): void {
    this.#ready.trim(this.table.size);
    this.#expiries.trim(this.table.size);
    this.#delayed.trim(this.#delayedCount);
  }

  /**
   * Continues to rebuild the order per key after its settings have changed: makes a bounded number of blocked jobs
   * ready, and makes the delivered jobs block their keys again.
   */
  #rebuildKeys(): void {
    if (this.#rebuildFrom === undefined) return;
    const { table, keys } = this;
    const nextBlock = (from: number) => Math.min(table.nextBlock(from), this.#packed.nextBlock(from));
    let block = nextBlock(this.#rebuildFrom);
    for (let cost = 0; block < Infinity && (this.hasBlocked || keys.order); block = nextBlock(block + 1)) {
      this.#rebuildFrom = block;
      if (cost >= this.stepJobs) return;
      const jobs = this.hasBlocked ? table.inBlock(block) : table.startedIn(block);
      if (keys.order !== undefined) jobs.push(...this.#packed.placedIn(block));
      for (const job of jobs) {
        if (job.state === "blocked") this.#makeReady(job);
        keys.order?.place(job);
      }
      cost += Math.max(jobs.length, blockScanJobs);
    }
    this.#rebuildFrom = undefined;
  }

  /**
   * Handles a job that a worker's filter has rejected, and that is the front of a `KeyBacklog`. If the key is free,
   * the next jobs are unpacked, since the filter may accept them.
   */
  #passOverFront(job: Job): void {
    if (this.keys.isFree(job.keyHash)) this.#refillBehind(job.offset, 1, true);
    // In its key's line, the job is offered to that worker again once the key is free.
    else if (this.keys.order === undefined && !this.keys.admit(job, undefined, false))
      this.#place({ ...job, state: "blocked" });
  }

  #refillBehind(start: number, count: number, isOptional = false): void {
    for (let offset = start; this.backlogs.size > 0 && offset < start + count; offset += 1) {
      const backlog = this.backlogs.behind(offset);
      if (backlog !== undefined) this.#refill(backlog, isOptional);
    }
  }

  #lockFollower(job: Job, lock: Lock): void {
    job.keepsKeyPlace = true;
    job.deliveryCount = Math.min(job.deliveryCount + 1, deliveryCountMax);
    this.relock(job, lock);
  }

  #changed(job: Job, wasLocked: boolean): void {
    this.keys.changed(job, wasLocked);
    this.earlyAccepts.changed(job);
  }

  #deleteRules(offset: number): void {
    const next = this.rules.delete(offset);
    if (next !== undefined) this.reconsider(next);
  }

  #watchExpiry({ offset, expiresMs }: Job): void {
    if (expiresMs > 0) this.#expiries.push(offset, expiresMs);
  }

  #place(job: Job, failure?: JobFailure): void {
    if (job.state === "ready" && this.rules.isWaiting(job.offset)) job.state = "blocked";
    this.table.put(job);
    if (job.state === "ready") {
      const rank = this.rules.rankOf(job);
      this.#ready.push(job.offset, rank);
      if (this.views.size > 0) for (const view of this.views) view.offer(job.offset, rank);
    }
    if (job.state === "blocked") this.#blockedCount += 1;
    if (job.state === "delayed") {
      this.#delayed.push(job.offset, job.dueMs);
      this.#delayedCount += 1;
    }
    if (job.state === "dead") this.dead.add(job.offset, failure);
  }

  #makeReady(job: Job): void {
    if (job.state === "blocked") this.#blockedCount -= 1;
    job.state = "ready";
    this.#place(job);
  }
}
