// One group's state in one partition: the read position and every unfinished job below it. Pure:
// its owner feeds it records and the time, and stores the blocks that `takeChanges` returns.

import type { Acknowledgement, JobSummary, QueuePartitionStatus, QueueStateBlock } from "@varve/api";
import type { Failure, Offset, QueueSettings } from "@varve/model";
import { Acknowledgements, type FailureRun } from "./acknowledgements.ts";
import type { Head, History } from "./block-codec.ts";
import { hashText } from "./hash.ts";
import type { JobFailure, JobIndex } from "./job-index.ts";
import { JobStore } from "./job-store.ts";
import type { Job } from "./job-table.ts";
import type { NewJob } from "./new-job.ts";
import { type Instant, Timekeeper } from "./timekeeper.ts";

export type JobEvent = "accepted" | "released" | "expired";

export interface JobQueueObserver {
  count(event: JobEvent, jobs: number): void;
  /** The job has left the queue, for whatever reason except a reset. */
  finished(offset: number): void;
}

export interface DeadJob extends JobFailure {
  readonly offset: number;
  readonly deliveryCount: number;
}

export class JobQueue {
  readonly #observer: JobQueueObserver;
  readonly #store = new JobStore();
  readonly times: Timekeeper = new Timekeeper(this.#store);
  readonly #acks = new Acknowledgements({
    store: this.#store,
    times: this.times,
    settings: () => this.#settings,
    finish: (offset) => this.#finish(offset),
  });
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

  get history(): History {
    return this.#store.history;
  }

  get failures(): FailureRun | undefined {
    return this.#acks.failures;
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
    this.#acks.clear();
    this.#store.reset(offset, readEpoch);
    this.configure(this.#settings);
  }

  /** Adds the jobs among the records from the read position up to `readOffset`. */
  append(jobs: readonly NewJob[], readOffset: number, readEpoch: number): void {
    for (const { offset, keyHash, dueMs, isDelayed, cause } of jobs) {
      const state = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
      this.#index.add(
        { offset, state, deliveryCount: 0, excused: 0, dueMs, keyHash },
        cause === undefined ? undefined : { cause },
      );
      this.#store.touch(offset);
    }
    this.#store.head = { floor: this.#store.head.floor, readOffset, readEpoch };
  }

  /** Expires locks and makes due jobs ready. */
  advance(now: Instant): void {
    this.times.advance(now);
    const expired = this.#index.locks.expired(now.monotonicMs);
    this.#acks.expire(expired, undefined, "the job's lock expired", now);
    if (expired.length > 0) this.#observer.count("expired", expired.length);
    this.#index.promote(now.wallMs);
  }

  /** The job that `lockNext` would lock. */
  next(now: Instant): Job | undefined {
    return this.canLock ? this.#index.next(now.wallMs) : undefined;
  }

  /** Returns a function that locks the job which `next` has just returned, and returns its delivery count. */
  locker(memberId: string): (job: Job, now: Instant, isAlone?: boolean) => number {
    const owner = hashText(memberId);
    return (job, now, isAlone = false) => {
      this.#index.lock(job, owner, this.#lockMs, now.monotonicMs, isAlone);
      this.#store.touch(job.offset);
      return job.deliveryCount;
    };
  }

  /** Applies the action to the whole range, or returns why nothing changed. */
  acknowledge(memberId: string, acknowledgement: Omit<Acknowledgement, "id">, now: Instant): Failure | undefined {
    const jobs = this.#acks.apply(hashText(memberId), acknowledgement, now);
    if (typeof jobs !== "number") return jobs;
    if (acknowledgement.action.kind === "accept") this.#observer.count("accepted", jobs);
    if (acknowledgement.action.kind === "release") this.#observer.count("released", jobs);
    return undefined;
  }

  releaseMember(memberId: string, now: Instant): void {
    const offsets = this.#index.locks.ownedBy(hashText(memberId));
    this.#acks.expire(offsets, 0, "the worker's session ended", now);
    this.#observer.count("released", offsets.length);
  }

  /** @param atMs undefined if the removal needs no warning. */
  noteRemoved(jobs: number, atMs: number = this.history.removedAtMs): void {
    this.#store.record({ removed: this.history.removed + jobs, removedAtMs: atMs });
  }

  has(offset: number): boolean {
    return this.#index.table.get(offset) !== undefined;
  }

  /** The first jobs that wait for their dead letter. */
  deadJobs(limit: number): DeadJob[] {
    const jobs = [];
    for (const [offset, failure] of this.#index.dead) {
      if (jobs.push({ offset, ...failure, deliveryCount: this.#index.table.get(offset)!.deliveryCount }) === limit)
        break;
    }
    return jobs;
  }

  /** Moves a dead job behind the others, so that a dead letter that cannot be stored blocks none. */
  postponeDead(offset: number): void {
    const { dead } = this.#index;
    const failure = dead.get(offset);
    if (dead.delete(offset)) dead.set(offset, failure!);
  }

  /** @returns false if the job is no longer dead, as after a reset. */
  finishDead(offset: number, ending: "deadLettered" | "dropped"): boolean {
    if (!this.#index.dead.has(offset)) return false;
    this.#acks.noteFailed(this.#index.table.get(offset)!);
    this.#finish(offset);
    this.#store.record({ [ending]: this.history[ending] + 1 });
    return true;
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
    this.#store.head = {
      floor: logStart,
      readOffset: readOffset + unread,
      readEpoch: unread > 0 ? leaderEpoch : readEpoch,
    };
    const lost = unread + this.finishRange(0, logStart);
    this.#index.trim(logStart);
    return lost;
  }

  /** @param end the offset after the last acknowledged record. */
  status(end: number, now: Instant): Omit<QueuePartitionStatus, "heldBack" | "problems" | "lastError"> {
    const { deadLettered, dropped, removed } = this.history;
    const { table, locks, delayedCount } = this.#index;
    const [first] = table.from(0);
    return {
      startOffset: (first?.offset ?? this.#store.head.readOffset) as Offset,
      depth: table.size + Math.max(0, end - this.#store.head.readOffset),
      locked: locks.size,
      delayed: delayedCount,
      oldestAgeMs: table.size === delayedCount ? 0 : Math.max(0, now.wallMs - table.oldestDueMs()),
      deadLettered,
      dropped,
      removed,
      idleMs: this.times.idleMs(now),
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

  #finish(offset: number): void {
    this.#index.remove(offset);
    this.#store.touch(offset);
    this.#observer.finished(offset);
  }
}
