// One group's state in one partition: the read position and every unfinished job below it. Pure:
// its owner feeds it records and the time, and stores the blocks that `takeChanges` returns.

import type { Acknowledgement, JobAction, JobSummary, QueuePartitionStatus, QueueStateBlock } from "@varve/api";
import type { Failure, Offset, QueueSettings } from "@varve/model";
import type { Head } from "./block-codec.ts";
import { hashText } from "./hash.ts";
import type { JobIndex } from "./job-index.ts";
import { JobStore } from "./job-store.ts";
import type { Job } from "./job-table.ts";
import type { NewJob } from "./new-job.ts";

/** Due times are wall time, since producers set them. Locks use monotonic time. */
export interface Instant {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

export type JobEvent = "accepted" | "released" | "expired";

export interface JobQueueObserver {
  count(event: JobEvent, jobs: number): void;
  /** The job has left the queue, for whatever reason except a reset. */
  finished(offset: number): void;
}

export class JobQueue {
  readonly #observer: JobQueueObserver;
  readonly #store = new JobStore();
  #settings: QueueSettings;

  constructor(settings: QueueSettings, observer: JobQueueObserver) {
    this.#settings = settings;
    this.#observer = observer;
    this.configure(settings);
  }

  get settings(): QueueSettings {
    return this.#settings;
  }

  /** False until a head was restored or `reset` was called. */
  get isStarted(): boolean {
    return this.#store.isStarted;
  }

  get head(): Head {
    return this.#store.head;
  }

  get counts(): { readonly locked: number; readonly dead: number; readonly blocks: number } {
    const { locks, dead, table } = this.#index;
    return { locked: locks.size, dead: dead.size, blocks: table.blockCount };
  }

  get hasChanges(): boolean {
    return this.#store.hasChanges;
  }

  /** Whether to stop reading ahead. */
  get isFull(): boolean {
    return this.#index.isFull;
  }

  get canLock(): boolean {
    return this.#index.locks.size < this.#settings["share.partition.max.record.locks"];
  }

  /** Whether `advance` and `next` may find a job without more records. */
  hasCandidates(now: Instant): boolean {
    return this.#index.hasReady || this.#index.nextDueMs <= now.wallMs;
  }

  /** Milliseconds until `advance` has something to do; Infinity if nothing is pending. */
  idleMs(now: Instant): number {
    return Math.max(0, Math.min(this.#index.nextDueMs - now.wallMs, this.#index.locks.nextScanMs - now.monotonicMs));
  }

  configure(settings: QueueSettings): void {
    this.#settings = settings;
    this.#index.setOrdered(settings["share.order"] === "key");
  }

  /**
   * Loads stored blocks, in ascending order. Locks restart.
   * @returns how many of the block's jobs were void.
   * @throws {ClusterError} INVALID_RECORD
   */
  restore(block: QueueStateBlock, now: Instant): number {
    return this.#store.restore(block, this.#lockMs, now.monotonicMs);
  }

  /** Voids the state at and above `end`, where the log was truncated. Call before jobs are restored. */
  truncate(end: number, readEpoch: number): void {
    this.#store.head = { floor: Math.min(this.#store.head.floor, end), readOffset: end, readEpoch };
  }

  /**
   * The blocks that changed since the last call. They may be stored in several writes, in order:
   * after any prefix, a restored queue has lost no job.
   */
  takeChanges(): QueueStateBlock[] {
    return this.#store.takeChanges();
  }

  /** Forgets all jobs and continues at `offset`. */
  reset(offset: number, readEpoch: number): void {
    this.#store.reset(offset, readEpoch);
    this.configure(this.#settings);
  }

  /** Adds the jobs among the records from the read position up to `readOffset`. */
  append(jobs: readonly NewJob[], readOffset: number, readEpoch: number): void {
    for (const { offset, keyHash, dueMs, isDelayed, cause } of jobs) {
      const state = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
      this.#index.add({ offset, state, deliveryCount: 0, dueMs, keyHash }, cause ?? "");
      this.#store.touch(offset);
    }
    this.#store.head = { floor: this.#store.head.floor, readOffset, readEpoch };
  }

  /** Expires locks and makes due jobs ready. */
  advance(now: Instant): void {
    const expired = this.#index.locks.expired(now.monotonicMs);
    for (const offset of expired) this.#fail(this.#index.table.get(offset)!, undefined, "the job's lock expired", now);
    if (expired.length > 0) this.#observer.count("expired", expired.length);
    this.#index.promote(now.wallMs);
  }

  /** The offset of the job that `lockNext` would lock. */
  next(now: Instant): number | undefined {
    return this.canLock ? this.#index.next(now.wallMs)?.offset : undefined;
  }

  /** Returns a function that locks the job which `next` has just returned, and returns its delivery count. */
  locker(memberId: string): (now: Instant) => number {
    const owner = hashText(memberId);
    return (now) => {
      const job = this.#index.next(now.wallMs)!;
      this.#index.lock(job, owner, this.#lockMs, now.monotonicMs);
      this.#store.touch(job.offset);
      return job.deliveryCount;
    };
  }

  /** Applies the action to the whole range, or returns why nothing changed. */
  acknowledge(memberId: string, acknowledgement: Omit<Acknowledgement, "id">, now: Instant): Failure | undefined {
    const { firstOffset, lastOffset, deliveryCount, action } = acknowledgement;
    const owner = hashText(memberId);
    const jobs: Job[] = [];
    for (let offset: number = firstOffset; offset <= lastOffset; offset += 1) {
      const job = this.#index.locks.ownerOf(offset) === owner ? this.#index.table.get(offset) : undefined;
      if (job === undefined || job.deliveryCount !== (deliveryCount ?? job.deliveryCount)) {
        const message = `this worker does not hold the lock on offset ${offset}; the lock expired, or the job is finished`;
        return { code: "INVALID_RECORD_STATE", message };
      }
      jobs.push(job);
    }
    for (const job of jobs) this.#apply(job, action, now);
    if (action.kind === "accept") this.#observer.count("accepted", jobs.length);
    if (action.kind === "release") this.#observer.count("released", jobs.length);
    return undefined;
  }

  releaseMember(memberId: string, now: Instant): void {
    const offsets = this.#index.locks.ownedBy(hashText(memberId));
    for (const offset of offsets) this.#fail(this.#index.table.get(offset)!, 0, "the worker's session ended", now);
    this.#observer.count("released", offsets.length);
  }

  has(offset: number): boolean {
    return this.#index.table.get(offset) !== undefined;
  }

  /** The first jobs that wait for their dead letter. */
  deadJobs(limit: number): { readonly offset: number; readonly deliveryCount: number; readonly cause: string }[] {
    const jobs = [];
    for (const [offset, cause] of this.#index.dead) {
      if (jobs.push({ offset, cause, deliveryCount: this.#index.table.get(offset)!.deliveryCount }) === limit) break;
    }
    return jobs;
  }

  /** Moves a dead job behind the others, so that a dead letter that cannot be stored blocks none. */
  postponeDead(offset: number): void {
    const { dead } = this.#index;
    const cause = dead.get(offset);
    if (dead.delete(offset)) dead.set(offset, cause!);
  }

  /** @returns false if the job is no longer dead, as after a reset. */
  finishDead(offset: number): boolean {
    const isDead = this.#index.dead.has(offset);
    if (isDead) this.#finish(offset);
    return isDead;
  }

  /** Removes the jobs in [start, end), whose records are gone. @returns their number. */
  finishRange(start: number, end: number): number {
    const { table } = this.#index;
    const before = table.size;
    for (const { offset } of table.from(start)) {
      if (offset >= end) break;
      this.#finish(offset);
    }
    return before - table.size;
  }

  /** Follows the log start. @returns the jobs lost, counting each unread offset as one. */
  dropBelow(logStart: number, leaderEpoch: number): number {
    const { floor, readOffset, readEpoch } = this.#store.head;
    if (logStart <= floor) return 0;
    const unread = Math.max(0, logStart - readOffset);
    this.#store.head = { floor: logStart, readOffset: readOffset + unread, readEpoch: unread > 0 ? leaderEpoch : readEpoch };
    const lost = unread + this.finishRange(0, logStart);
    this.#index.trim(logStart);
    return lost;
  }

  /** @param end the offset after the last record that the queue may deliver. */
  status(end: number, now: Instant): QueuePartitionStatus {
    const { table, locks, delayedCount } = this.#index;
    const [first] = table.from(0);
    return {
      startOffset: (first?.offset ?? this.#store.head.readOffset) as Offset,
      depth: table.size + Math.max(0, end - this.#store.head.readOffset),
      locked: locks.size,
      delayed: delayedCount,
      oldestAgeMs: table.size === delayedCount ? 0 : Math.max(0, now.wallMs - table.oldestDueMs()),
    };
  }

  peek(from: number, limit: number): JobSummary[] {
    const jobs: JobSummary[] = [];
    for (const job of this.#index.table.from(from)) {
      if (jobs.length >= limit) break;
      const { offset, state, deliveryCount, dueMs } = job;
      jobs.push({ offset: offset as Offset, state, deliveryCount, dueTimeMs: state === "delayed" ? dueMs : undefined });
    }
    return jobs;
  }

  get #index(): JobIndex {
    return this.#store.index;
  }

  get #lockMs(): number {
    return this.#settings["share.record.lock.duration.ms"];
  }

  #apply(job: Job, action: JobAction, now: Instant): void {
    // A renewal changes no block, but only a real write proves that the coordinator is not deposed.
    this.#store.touch(job.offset);
    switch (action.kind) {
      case "accept":
        return this.#finish(job.offset);
      case "release":
        return this.#fail(job, action.delayMs, action.cause, now);
      case "reject":
        return this.#index.unlock({ ...job, state: "dead" }, action.cause);
      case "renew":
        return this.#index.locks.renew(job.offset, now.monotonicMs);
      case "return":
        return this.#index.unlock({ ...job, state: "ready", deliveryCount: job.deliveryCount - 1 }, "");
    }
  }

  /** Ends a failed delivery. @param delayMs undefined for the group's backoff. */
  #fail(job: Job, delayMs: number | undefined, cause: string, now: Instant): void {
    const settings = this.#settings;
    const doubledMs = settings["share.retry.backoff.ms"] * 2 ** Math.min(job.deliveryCount - 1, 32);
    const waitMs = delayMs ?? Math.min(doubledMs, settings["share.retry.backoff.max.ms"]);
    this.#store.touch(job.offset);
    if (job.deliveryCount >= settings["share.delivery.count.limit"]) this.#index.unlock({ ...job, state: "dead" }, cause);
    else this.#index.unlock(waitMs > 0 ? { ...job, state: "delayed", dueMs: now.wallMs + waitMs } : { ...job, state: "ready" }, "");
  }

  #finish(offset: number): void {
    this.#index.remove(offset);
    this.#store.touch(offset);
    this.#observer.finished(offset);
  }
}
