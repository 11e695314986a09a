// Moves delayed and blocked jobs between their packed form and the job index.

import { droppedJobsPerStep, queueLimits, stepJobs } from "../limits.ts";
import type { JobQueueObserver } from "./job-endings.ts";
import { blockOf, type Job } from "./job-rows.ts";
import type { JobRules } from "./job-rules.ts";
import type { JobStore } from "./job-store.ts";
import type { Backlog } from "./key-backlogs.ts";
import type { NewJob } from "./new-job.ts";
import { isPackable, isPackableRetry, type PackedJob } from "./packed-block.ts";

/** A retry that is due sooner than this is not packed, and stays in the job index. */
const packedWaitMsMin = 5_000;

/**
 * Moves jobs that must wait long into a compact *packed* form: new delayed jobs, masses of retries and the
 * backlogs of keys. It unpacks them when it is their turn or they are about to be changed. Invariant: an
 * unfinished job is either packed or in the index, and only a job in the index is changed or finished.
 */
export class JobPacking {
  /**
   * The number of unpacked jobs that do not wait from which no more due jobs are unpacked. They stay in the
   * compact form, and count as delayed.
   */
  dueJobsMax: number = queueLimits.trackedJobsMax;
  /** Whether the queue must not grow. Blocked jobs then count against `dueJobsMax` too. */
  isOutOfMemory = false;
  /**
   * The number of unpacked blocked jobs from which further jobs are stored in the compact, packed form if many
   * already wait for their record key.
   */
  blockedJobsMax: number = queueLimits.blockedJobsMax;
  readonly #store: JobStore;
  readonly #observer: JobQueueObserver;
  #added: PackedJob[] = [];
  /** The block from which keyed retries must still be unpacked, after order by key was turned on. */
  #keyedRetriesFrom: number | undefined;

  constructor(store: JobStore, observer: JobQueueObserver) {
    this.#store = store;
    this.#observer = observer;
  }

  /** The Unix time from which `unpackDue` may have work; Infinity if it has none, or must wait for capacity. */
  get nextDueMs(): number {
    if (this.#keyedRetriesFrom !== undefined) return 0;
    return this.#hasCapacity ? this.#store.packed.nextDueMs : Number.POSITIVE_INFINITY;
  }

  /**
   * The Unix time from which due jobs stay in the compact, packed form, and so undeliverable, for lack of
   * capacity; Infinity while there is capacity.
   */
  get heldFromMs(): number {
    return this.#hasCapacity ? Number.POSITIVE_INFINITY : this.#store.packed.nextDueMs;
  }

  /**
   * Adds a ready job to its key's backlog, if the key has one or needs one.
   * @returns whether the caller must pack the job as blocked. Otherwise it belongs in the index.
   */
  joinsBacklog(job: Job, rules: JobRules | undefined): boolean {
    const { index, forms, nowMs } = this.#store;
    const { backlogs, keys, blockedCount } = index;
    if (!forms.packsJobs || job.keyHash === 0 || (backlogs.size === 0 && blockedCount < this.blockedJobsMax))
      return false;
    const needsBacklog = blockedCount >= this.blockedJobsMax && keys.lineLength(job.keyHash) >= queueLimits.keyLineMax;
    if (!needsBacklog && !backlogs.has(job.keyHash)) return false;
    const hasExpired = job.expiresMs > 0 && job.expiresMs <= nowMs;
    return !hasExpired && isPackable(job, rules) && backlogs.add(job, nowMs);
  }

  /** Rebuilds the backlogs of the blocked jobs in a block that was just loaded. */
  restoreBacklogs(block: number): void {
    const { index, packed, nowMs } = this.#store;
    for (const { job } of packed.inBlock(block))
      if (job.state === "blocked" && !index.backlogs.add(job, nowMs)) this.unpack(job.offset);
  }

  /** Unpacks the next jobs of a key's backlog into the index. See `Refill`. */
  refill(backlog: Backlog, isOptional: boolean): void {
    if (isOptional && !this.#hasCapacity) return;
    const { index, packed } = this.#store;
    const { backlogs } = index;
    for (let block = backlogs.takeBlock(backlog); block !== undefined; block = backlogs.takeBlock(backlog)) {
      const jobs = packed.takeBlocked(block, backlog.keyHash, backlog.priority);
      for (const job of jobs) this.#index(job);
      if (jobs.length > 0) return backlogs.moveFront(backlog, jobs.at(-1)!.job.offset);
    }
  }

  /**
   * Stores a new delayed or blocked job in the compact, packed form. The job must pass `isPackable`. Call `flush`
   * after the last job of a read.
   * @returns whether the caller must register the job at the coordinator now.
   */
  add(job: Job, rules: JobRules | undefined, added: NewJob): boolean {
    const isUnregistered =
      added.anonymous?.keepsResult === true &&
      added.rules?.flow === undefined &&
      added.rules?.origin === undefined &&
      this.#store.packed.size >= queueLimits.registeredDelayedJobsMax;
    this.#added.push({ job, rules, isUnregistered });
    this.#store.touch(job.offset);
    return !isUnregistered;
  }

  flush(): void {
    if (this.#added.length === 0) return;
    this.#store.packed.add(this.#added);
    this.#added = [];
  }

  /**
   * Packs the waiting retries in the blocks that are about to be stored, if the partition has many. Packing each
   * retry when it begins would rewrite its block once per job.
   */
  packRetries(): void {
    const { index, packed, forms, dirtyBlocks, nowMs } = this.#store;
    if (!forms.packsJobs || index.delayedCount < queueLimits.indexedRetriesMax) return;
    for (const block of dirtyBlocks) {
      const retries: PackedJob[] = [];
      for (const job of index.table.delayedIn(block, nowMs + packedWaitMsMin)) {
        const rules = index.rules.get(job.offset);
        const holdsKey = job.keyHash !== 0 && index.keys.order !== undefined;
        job.dueMs = Math.ceil(job.dueMs);
        if (!holdsKey && isPackableRetry(job, rules)) retries.push({ job, rules, isUnregistered: false });
      }
      if (retries.length < queueLimits.packedRetriesPerBlockMin && packed.bytesOf(block) === undefined) continue;
      for (const { job } of retries) index.remove(job.offset, 1);
      packed.add(retries);
    }
  }

  /**
   * Starts to move the retries that have a key to the index, where they hold their keys. Call when order by key is
   * turned on. `unpackDue` continues the work, and `nextDueMs` is 0 until it is done, so no job overtakes a retry.
   */
  unpackKeyedRetries(): void {
    this.#unpackKeyedRetriesFrom(0);
  }

  /** Makes a bounded number of packed jobs that are due ready. */
  unpackDue(nowMs: number): void {
    if (this.#keyedRetriesFrom !== undefined) return this.#unpackKeyedRetriesFrom(this.#keyedRetriesFrom);
    if (this.nextDueMs > nowMs) return;
    for (const packed of this.#store.packed.takeDue(nowMs, Math.min(stepJobs, this.dueJobsMax))) {
      const { job, rules } = packed;
      const isBlocked = job.state === "delayed" && this.joinsBacklog(job, rules);
      job.state = isBlocked ? "blocked" : "ready";
      if (isBlocked) this.#added.push(packed);
      else this.#index(packed);
    }
    this.flush();
  }

  /** Moves the job at `offset` to the index, if it is packed. */
  unpack(offset: number): void {
    const { packed } = this.#store;
    if (packed.has(offset)) this.#index(packed.takeRange(offset, offset + 1)[0]!);
  }

  /**
   * Moves the packed jobs in [start, end) to the index, where the caller must finish them at once. An
   * unregistered job stays so, since the outcomes of millions of dropped jobs would fill the coordinator.
   * @param state if given, only the jobs with this state are moved.
   */
  unpackToDrop(start: number, end: number, state?: "delayed" | "blocked"): void {
    const { packed, index } = this.#store;
    for (const { job, isUnregistered } of packed.takeRange(start, end, state))
      index.add(isUnregistered ? { ...job, isTracked: false } : job);
  }

  get #hasCapacity(): boolean {
    const { table, delayedCount, blockedCount } = this.#store.index;
    return table.size - delayedCount - (this.isOutOfMemory ? 0 : blockedCount) < this.dueJobsMax;
  }

  #unpackKeyedRetriesFrom(block: number): void {
    const { index, packed } = this.#store;
    const step = index.keys.order === undefined ? undefined : packed.takeKeyedRetries(block, stepJobs);
    for (const retry of step?.jobs ?? []) this.#index(retry);
    this.#keyedRetriesFrom = step?.nextBlock;
  }

  #index({ job, rules, isUnregistered }: PackedJob): void {
    const { index } = this.#store;
    if (rules !== undefined) index.rules.add(job.offset, rules);
    // The index blocks the job again when it reaches the front, which puts it in its key's line.
    if (job.state === "blocked") job.state = "ready";
    index.add(job);
    if (!isUnregistered) return;
    this.#observer.admitted(job.offset, { admission: "added", keepsResult: true, rootOffset: undefined });
    this.#store.touch(job.offset);
  }
}

/** Yields copies of all jobs at the offsets [start, end), packed or not, ascending. */
export function* jobsIn({ index: { table }, packed }: JobStore, start: number, end: number = Infinity): Iterable<Job> {
  const nextBlock = (block: number) => Math.min(table.nextBlock(block), packed.nextBlock(block));
  for (let block = nextBlock(blockOf(start)); block < blockOf(end - 1) + 1; block = nextBlock(block + 1)) {
    const jobs = table.inBlock(block);
    const indexed = jobs.length;
    for (const { job } of packed.inBlock(block)) jobs.push(job);
    if (indexed > 0 && jobs.length > indexed) jobs.sort((one, other) => one.offset - other.offset);
    for (const job of jobs) if (job.offset >= start && job.offset < end) yield job;
  }
}

/** The offset, at most `end`, at which one step of dropping these ascending jobs stops. */
export function stepEnd(jobs: Iterable<Job>, end: number): number {
  let seen = 0;
  for (const { offset } of jobs) if (offset >= end || seen++ === droppedJobsPerStep) return Math.min(offset, end);
  return end;
}
