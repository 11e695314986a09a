// Keeps every unfinished job in the one index that its state calls for, so that finding the next
// job to deliver, expire or dead-letter never scans the backlog.

import { deadLetterCauseLengthMax, deadLetterStackLengthMax } from "@varve/model";
import {
  blockedJobsMax,
  deadCauseCharactersMax,
  deadStackCharactersMax,
  hotKeysMax,
  trackedJobsMax,
} from "../limits.ts";
import { type Job, JobTable } from "./job-table.ts";
import { KeyOrder } from "./key-order.ts";
import { Locks } from "./locks.ts";
import { OffsetHeap } from "./offset-heap.ts";

/** Jobs that one call moves between indexes, which bounds its duration. */
const stepJobs = 4_096;
const causeNotKept: JobFailure = { cause: "the cause was not kept, because too many dead letters were waiting" };

/** Why a job is dead. */
export interface JobFailure {
  readonly cause: string;
  /** Not stored: a new leader writes the dead letter without it. */
  readonly stack?: string | undefined;
}

export class JobIndex {
  readonly table: JobTable = new JobTable();
  readonly locks: Locks = new Locks();
  /** The causes of dead jobs, in the order in which their dead letters are to be written. */
  readonly dead: Map<number, JobFailure> = new Map();
  /** Both heaps may hold offsets of jobs that have been removed, and `#delayed` those of backoffs that ended early. */
  readonly #ready = new OffsetHeap();
  #delayed = new OffsetHeap(true);
  #order: KeyOrder | undefined;
  #delayedCount = 0;
  #blockedCount = 0;
  #causeCharacters = 0;
  #stackCharacters = 0;

  get delayedCount(): number {
    return this.#delayedCount;
  }

  get isFull(): boolean {
    return (
      this.table.size >= trackedJobsMax ||
      (this.#blockedCount >= blockedJobsMax && this.#order!.waitingKeys >= hotKeysMax)
    );
  }

  get hasReady(): boolean {
    return this.#ready.size > 0;
  }

  /** Infinity if no job is delayed. */
  get nextDueMs(): number {
    return this.#delayed.firstRank;
  }

  /** Jobs that are locked stay locked, and each key waits for all of them. */
  setOrdered(isOrdered: boolean): void {
    if (isOrdered === (this.#order !== undefined)) return;
    this.#order = isOrdered ? new KeyOrder(this.table, (job) => this.#makeReady(job)) : undefined;
    for (const job of this.table.from(0)) {
      if (job.state === "blocked") this.#makeReady(job);
      this.#order?.adopt(job);
    }
  }

  /** Adds a job above all others. The caller adds the lock of a locked job. */
  add(job: Job, failure?: JobFailure): void {
    this.#place(job, failure);
    this.#order?.adopt(job);
  }

  /** Makes delayed jobs ready, up to a step's worth. */
  promote(nowMs: number): void {
    for (let step = 0; step < stepJobs && this.#delayed.firstRank <= nowMs; step += 1) {
      const job = this.table.get(this.#delayed.pop()!);
      if (job?.state !== "delayed" || job.dueMs > nowMs) continue;
      this.#delayedCount -= 1;
      this.#makeReady(job);
    }
  }

  /** The lowest job that may be locked. Undefined also after a step's worth of work without a result. */
  next(nowMs: number): Job | undefined {
    // A due job that is still to be promoted may precede the ready jobs of its key.
    if (this.#order !== undefined && this.nextDueMs <= nowMs) return undefined;
    for (let step = 0; step < stepJobs && this.hasReady; step += 1) {
      const job = this.table.get(this.#ready.first!);
      if (job !== undefined && (this.#order?.admit(job) ?? true)) return job;
      this.#ready.pop();
      if (job !== undefined) this.#place({ ...job, state: "blocked" });
    }
    return undefined;
  }

  /** @param job what `next` has just returned. */
  lock(job: Job, owner: number, durationMs: number, nowMs: number, isAlone: boolean): void {
    this.#ready.pop();
    job.state = "locked";
    job.deliveryCount += 1;
    this.table.put(job);
    this.locks.add(job.offset, owner, durationMs, nowMs, isAlone);
    this.#order?.locked(job);
  }

  /** @param job a locked job, with its new state. */
  unlock(job: Job, failure?: JobFailure): void {
    this.locks.delete(job.offset);
    this.#place(job, failure);
    this.#order?.changed(job, true);
  }

  /**
   * Also ends a backoff, since a job without deliveries holds no key and would be overtaken.
   * @param job an unlocked job, with new counts.
   */
  takeBack(job: Job, nowMs: number): void {
    if (job.state === "delayed") {
      this.#delayedCount -= 1;
      this.#makeReady({ ...job, dueMs: Math.min(job.dueMs, nowMs) });
    } else this.table.put(job);
    this.#order?.changed(job, false);
  }

  /** Moves the due time of each job in backoff `byMs` earlier. @returns their offsets. */
  hastenRetries(byMs: number): number[] {
    const offsets: number[] = [];
    this.#delayed = new OffsetHeap(true);
    for (const job of this.table.from(0)) {
      if (job.state !== "delayed") continue;
      if (job.deliveryCount > 0) {
        job.dueMs -= byMs;
        this.table.put(job);
        offsets.push(job.offset);
      }
      this.#delayed.push(job.offset, job.dueMs);
    }
    return offsets;
  }

  remove(offset: number): void {
    const job = this.table.get(offset)!;
    this.table.delete(offset);
    if (job.state === "delayed") this.#delayedCount -= 1;
    if (job.state === "blocked") this.#blockedCount -= 1;
    if (job.state === "dead") {
      const { cause, stack = "" } = this.dead.get(offset)!;
      this.#causeCharacters -= cause.length;
      this.#stackCharacters -= stack.length;
      this.dead.delete(offset);
    }
    this.locks.delete(offset);
    this.#order?.changed(job, job.state === "locked");
  }

  /** Frees the heap entries of jobs that were removed below `start`, once they are the majority. */
  trim(start: number): void {
    if (this.#delayed.size > 2 * this.#delayedCount) this.#delayed.dropBelow(start);
    while ((this.#ready.first ?? start) < start) this.#ready.pop();
  }

  #place(job: Job, failure: JobFailure = causeNotKept): void {
    this.table.put(job);
    if (job.state === "ready") this.#ready.push(job.offset);
    if (job.state === "blocked") this.#blockedCount += 1;
    if (job.state === "delayed") {
      this.#delayed.push(job.offset, job.dueMs);
      this.#delayedCount += 1;
    }
    if (job.state === "dead") {
      const cause = (this.#causeCharacters < deadCauseCharactersMax ? failure : causeNotKept).cause.slice(
        0,
        deadLetterCauseLengthMax,
      );
      const stack =
        this.#stackCharacters < deadStackCharactersMax ? failure.stack?.slice(0, deadLetterStackLengthMax) : undefined;
      this.#causeCharacters += cause.length;
      this.#stackCharacters += stack?.length ?? 0;
      this.dead.set(job.offset, { cause, stack });
    }
  }

  #makeReady(job: Job): void {
    if (job.state === "blocked") this.#blockedCount -= 1;
    job.state = "ready";
    this.#place(job);
  }
}
