// Moves delayed and blocked jobs between the job index and `PackedJobs`.

import { droppedJobsPerStep, queueLimits } from "../limits.ts";
import type { JobQueueObserver } from "./job-endings.ts";
import { blockOf, type Job } from "./job-rows.ts";
import type { JobRules } from "./job-rules.ts";
import type { JobStore } from "./job-store.ts";
import type { KeyBacklog } from "./key-backlogs.ts";
import type { NewJob } from "./new-job.ts";
import { isPackable, isPackableRetry, type PackedJob } from "./packed-block.ts";

/** The shortest backoff for which a retry is packed. A retry that is due sooner stays in the job index. */
const packedWaitMsMin = 5_000;
/** The shortest wait between two searches for the due jobs that cannot become blocked. */
const searchWaitMsMin = 1_000;
/** The wait between those searches for each block of packed jobs. It is many times what searching a block takes. */
const searchWaitMsPerBlock = 0.25;

/**
 * Saves memory by keeping jobs that must wait long in a compact *packed* form, outside the job index from which
 * jobs are delivered. That applies to new delayed jobs, masses of retries, and long lines of jobs for one record
 * key. A job is unpacked when it is due, is next for its key, or is about to be changed. Invariant: an unfinished
 * job is either packed or in the index, and only a job in the index is changed or finished.
 */
export class JobPacking {
  /**
   * The most ready, locked or failed jobs in the job index. At this number, further due jobs stay packed, and count
   * as delayed.
   */
  dueJobsMax: number = queueLimits.trackedJobsMax;
  /**
   * The number of blocked jobs in the job index from which a further job is packed, if many already wait for its
   * record key.
   */
  blockedJobsMax: number = queueLimits.blockedJobsMax;
  readonly #store: JobStore;
  readonly #observer: JobQueueObserver;
  #added: PackedJob[] = [];
  /** How many blocked jobs in the job index do not count against `dueJobsMax`. */
  #freeBlockedJobs = Number.POSITIVE_INFINITY;
  /** The block at which `#unpackRunnable` continues, and the Unix time from which it may. */
  #search = { block: 0, atMs: 0 };

  constructor(store: JobStore, observer: JobQueueObserver) {
    this.#store = store;
    this.#observer = observer;
  }

  /**
   * The Unix time from which a packed job may be due, so that `unpackDue` should be called. Infinity if there is
   * none, or the job index is full.
   */
  get nextDueMs(): number {
    const { nextDueMs } = this.#store.packed;
    if (this.#hasCapacity) return nextDueMs;
    return this.#readyJobs < this.dueJobsMax ? Math.max(nextDueMs, this.#search.atMs) : Number.POSITIVE_INFINITY;
  }

  /**
   * Says whether the node is out of memory, so that the job index must not grow. Jobs that become blocked from then
   * on count against `dueJobsMax` too.
   */
  setOutOfMemory(isOutOfMemory: boolean): void {
    if (!isOutOfMemory) this.#freeBlockedJobs = Number.POSITIVE_INFINITY;
    else if (this.#freeBlockedJobs === Number.POSITIVE_INFINITY) this.#freeBlockedJobs = this.#store.index.blockedCount;
  }

  /** The Unix time from which due jobs stay packed because the job index is full; otherwise Infinity. */
  get heldFromMs(): number {
    return this.#hasCapacity ? Number.POSITIVE_INFINITY : this.#store.packed.nextDueMs;
  }

  /**
   * Adds a ready job to its key's {@link KeyBacklog}, if the key has one or needs one.
   * @returns whether the caller must pack the job, as blocked. If not, the job belongs in the job index.
   */
  joinsBacklog(job: Job, rules: JobRules | undefined): boolean {
    const { index, nowMs } = this.#store;
    const { backlogs, keys, blockedCount } = index;
    if (job.keyHash === 0 || (backlogs.size === 0 && blockedCount < this.blockedJobsMax)) return false;
    const needsBacklog = blockedCount >= this.blockedJobsMax && keys.lineLength(job.keyHash) >= queueLimits.keyLineMax;
    if (!needsBacklog && !backlogs.has(job.keyHash)) return false;
    const hasExpired = job.expiresMs > 0 && job.expiresMs <= nowMs;
    return !hasExpired && isPackable(job, rules) && backlogs.add(job, nowMs);
  }

  /** Adds the packed, blocked jobs of a block that was just loaded to the {@link KeyBacklog} of their key. */
  restoreBacklogs(block: number): void {
    const { index, packed, nowMs } = this.#store;
    for (const { job } of packed.inBlock(block))
      if (job.state === "blocked" && !index.backlogs.add(job, nowMs)) this.unpack(job.offset);
  }

  /** Implements {@link Refill}. */
  refill(backlog: KeyBacklog, isOptional: boolean): void {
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
   * Packs a new delayed or blocked job, which must pass `isPackable`. Call `flush` after the last job of a read.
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
    const { index, packed, dirtyBlocks, nowMs } = this.#store;
    if (index.delayedCount < queueLimits.indexedRetriesMax) return;
    for (const block of dirtyBlocks) {
      const retries: PackedJob[] = [];
      for (const job of index.table.delayedIn(block, nowMs + packedWaitMsMin)) {
        const rules = index.rules.get(job.offset);
        job.dueMs = Math.ceil(job.dueMs);
        if (isPackableRetry(job, rules)) retries.push({ job, rules, isUnregistered: false });
      }
      if (retries.length < queueLimits.packedRetriesPerBlockMin && packed.bytesOf(block) === undefined) continue;
      for (const { job } of retries) index.removeToPack(job);
      packed.add(retries);
    }
  }

  /** Unpacks a bounded number of due jobs into the job index, as ready jobs. */
  unpackDue(nowMs: number): void {
    // The wall clock may have stepped back.
    this.#search.atMs = Math.min(this.#search.atMs, nowMs + this.#searchWaitMs);
    if (this.nextDueMs > nowMs) return;
    if (!this.#hasCapacity) return this.#unpackRunnable(nowMs);
    for (const packed of this.#store.packed.takeDue(nowMs, Math.min(this.#store.index.stepJobs, this.dueJobsMax))) {
      const { job, rules } = packed;
      const isBlocked = job.state === "delayed" && this.joinsBacklog(job, rules);
      job.state = isBlocked ? "blocked" : "ready";
      if (isBlocked) this.#added.push(packed);
      else this.#index(packed);
    }
    this.flush();
  }

  /** Unpacks the job at `offset`, if it is packed, so that it can be changed. */
  unpack(offset: number): void {
    const { packed } = this.#store;
    if (packed.has(offset)) this.#index(packed.takeRange(offset, offset + 1)[0]!);
  }

  /**
   * Unpacks the jobs in [start, end) into the job index, where the caller must finish them at once. A job that the
   * coordinator does not track yet stays untracked, since the outcomes of millions of dropped jobs would fill the
   * coordinator.
   * @param state if given, only the jobs with this state are moved.
   */
  unpackToDrop(start: number, end: number, state?: "delayed" | "blocked"): void {
    const { packed, index } = this.#store;
    for (const { job, isUnregistered } of packed.takeRange(start, end, state))
      index.addUnpacked(isUnregistered ? { ...job, isTracked: false } : job);
  }

  /** The number of ready, locked or failed jobs in the job index. */
  get #readyJobs(): number {
    const { table, delayedCount, blockedCount } = this.#store.index;
    return table.size - delayedCount - blockedCount;
  }

  get #hasCapacity(): boolean {
    return this.#readyJobs + Math.max(0, this.#store.index.blockedCount - this.#freeBlockedJobs) < this.dueJobsMax;
  }

  get #searchWaitMs(): number {
    return Math.max(searchWaitMsMin, this.#store.packed.blockCount * searchWaitMsPerBlock);
  }

  /**
   * Continues a search for the due jobs that no other job can block: those without a key, and those that hold
   * theirs. If blocked jobs that fill the job index kept a key's holder packed, they would wait for it forever.
   */
  #unpackRunnable(nowMs: number): void {
    const { index, packed } = this.#store;
    const { jobs, nextBlock } = packed.takeDueFrom(
      this.#search.block,
      nowMs,
      Math.min(this.#store.index.stepJobs, this.dueJobsMax),
      (keyHash, offset) => keyHash === 0 || index.keys.order?.isHolder(keyHash, offset) === true,
    );
    for (const due of jobs) {
      due.job.state = "ready";
      this.#index(due);
    }
    this.#search = { block: nextBlock ?? 0, atMs: nextBlock === undefined ? nowMs + this.#searchWaitMs : 0 };
  }

  #index({ job, rules, isUnregistered }: PackedJob): void {
    const { index } = this.#store;
    if (rules !== undefined) index.rules.add(job.offset, rules);
    // The index blocks the job again when it reaches the front, which puts it in its key's line.
    if (job.state === "blocked") job.state = "ready";
    index.addUnpacked(job);
    if (!isUnregistered) return;
    this.#observer.admitted(job.offset, { admission: "added", keepsResult: true, rootOffset: undefined });
    this.#store.touch(job.offset);
  }
}

/** Yields copies of all unfinished jobs at the offsets [start, end), ascending, including packed ones. */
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

/**
 * Returns the offset, at most `end`, at which a purge of these ascending jobs must pause, so that one call removes
 * no more than `droppedJobsPerStep`.
 */
export function stepEnd(jobs: Iterable<Job>, end: number): number {
  let seen = 0;
  for (const { offset } of jobs) if (offset >= end || seen++ === droppedJobsPerStep) return Math.min(offset, end);
  return end;
}
