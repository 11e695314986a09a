// Order per key: the jobs of one key run one after another, or as one batch at one worker.

import { addCount } from "@varve/model";
import type { ScratchPages } from "../spill/scratch.ts";
import { hasPlace, type Job } from "./job-rows.ts";
import type { RuleIndex } from "./job-rules.ts";
import type { JobTable } from "./job-table.ts";
import { KeyLines } from "./key-lines.ts";
import { KeyTable } from "./key-table.ts";
import type { PackedJobs } from "./packed-jobs.ts";

/**
 * Allows an acquire request to lock up to `jobsPerKey` jobs with the same record key, in a queue that
 * otherwise runs a key's jobs one at a time. Each request needs its own object, since they are compared
 * by identity.
 */
export interface KeyBatching {
  readonly jobsPerKey: number;
}

/**
 * Tracks one acquire request that is locking several jobs with the same key, in a queue that is ordered
 * by key.
 */
interface OpenBatch {
  readonly keyBatching: KeyBatching;
  left: number;
  /**
   * The position in the delivery order at which the request must stop locking jobs of this key, because
   * the job at that position is still waiting and must not be overtaken.
   */
  readonly endRank: number;
}

/** The sizes from which the memory of a `KeyOrder` is estimated. */
export interface KeyOrderUsage {
  readonly lineObjects: number;
  readonly lineEntries: number;
  readonly mapEntries: number;
  readonly bufferBytes: number;
}

/**
 * Keeps the jobs of each key in order. A key is *free*, or *held* by its first delivered job.
 *
 * The holder keeps the key until it is finished, also during a retry backoff, or the next job would
 * overtake it. The key's other jobs are blocked when they reach the front of the queue, and are unblocked
 * one at a time, or as a batch for one worker.
 *
 * A delayed job stays registered here while it is packed, so packing and unpacking it change nothing.
 */
export class KeyOrder {
  readonly #jobs: JobTable;
  readonly #packed: PackedJobs;
  readonly #rules: RuleIndex;
  readonly #unblock: (job: Job) => void;
  readonly #holders = new KeyTable();
  /**
   * The number of locked jobs per key hash. It exceeds 1 only if one worker has acquired several jobs of
   * a key, or if the jobs were locked before ordering by key was enabled.
   */
  readonly #lockCounts = new Map<number, number>();
  /** By key hash, the number of cancelled or purged jobs that their workers may still be running. */
  readonly #revokedCounts = new Map<number, number>();
  /**
   * By key hash, the jobs behind the key's first job: blocked jobs, and later jobs that were already
   * delivered.
   */
  readonly #waiting = new KeyLines();
  /**
   * By key hash and then by offset, the blocked jobs that wait for their key in another partition.
   * They do not hold the key: if it has returned to this partition, that one may wait for its earlier jobs here.
   */
  readonly #parked = new KeyLines();
  /**
   * By key hash, the progress of an acquire request that is locking several jobs of that key in a row.
   * Any other change to the key's jobs deletes the key from this map, or the request could skip a job and
   * break the order.
   */
  readonly #openBatches = new Map<number, OpenBatch>();

  /**
   * Creates the tracker that keeps the jobs of each record key in order.
   * @param unblock makes a blocked job ready.
   */
  constructor(jobs: JobTable, packed: PackedJobs, rules: RuleIndex, unblock: (job: Job) => void) {
    this.#jobs = jobs;
    this.#packed = packed;
    this.#rules = rules;
    this.#unblock = unblock;
  }

  /** The number of keys that have jobs waiting behind an earlier job. */
  get waitingKeys(): number {
    return this.#waiting.size + this.#parked.size;
  }

  get hasParked(): boolean {
    return this.#parked.size > 0;
  }

  get usage(): KeyOrderUsage {
    return {
      lineObjects: this.#waiting.objectCount + this.#parked.objectCount,
      lineEntries: this.#waiting.objectEntries + this.#parked.objectEntries,
      mapEntries: this.#lockCounts.size + this.#revokedCounts.size + this.#openBatches.size,
      bufferBytes: this.#holders.bytes + this.#waiting.bufferBytes + this.#parked.bufferBytes,
    };
  }

  /** Moves a bounded number of entries to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    return this.#holders.spill(pages) + this.#waiting.spill(pages) + this.#parked.spill(pages);
  }

  /** About how many jobs wait behind the key's first job. */
  lineLength(keyHash: number): number {
    return this.#waiting.lengthOf(keyHash) + (this.hasParked ? this.#parked.lengthOf(keyHash) : 0);
  }

  /** The lowest offset among the key's parked jobs; Infinity if it has none. */
  firstParked(keyHash: number): number {
    const line = this.#parked.open(keyHash);
    if (line === undefined) return Number.POSITIVE_INFINITY;
    const first = line.first!;
    this.#parked.close(keyHash, line);
    return first;
  }

  /** Whether a job of the key runs, or holds the key until it runs again. A parked job does neither. */
  isTaken(keyHash: number): boolean {
    const holder = this.holderOf(keyHash);
    if (holder === undefined) return this.#revokedCounts.has(keyHash);
    return this.#revokedCounts.has(keyHash) || holder.state !== "blocked" || this.firstParked(keyHash) > holder.offset;
  }

  /** Keeps a job that the caller has blocked out of its key's line, until `unpark`. */
  park({ keyHash, offset }: Job): void {
    this.#parked.push(keyHash, offset, offset);
  }

  /** Returns the key's parked jobs to its line, and unblocks the next job if it may run now. */
  unpark(keyHash: number): void {
    let last: Job | undefined;
    for (let offset = this.#parked.pop(keyHash); offset !== undefined; offset = this.#parked.pop(keyHash)) {
      const job = this.#jobs.get(offset);
      if (job?.state !== "blocked") continue;
      if (!this.isHolder(keyHash, offset)) this.#wait(job);
      last = job;
    }
    if (last !== undefined) this.changed(last, false);
  }

  /** The first unfinished job of the key, if it has been delivered. */
  holderOf(keyHash: number): Job | undefined {
    const offset = this.#holders.get(keyHash);
    return offset === undefined ? undefined : this.#find(offset);
  }

  /** Whether the job at `offset` is the first unfinished job of its key, and has been delivered. */
  isHolder(keyHash: number, offset: number): boolean {
    return this.#holders.get(keyHash) === offset;
  }

  /** Registers a job that was added or loaded, with its lock. */
  adopt(job: Job): void {
    if (job.keyHash !== 0 && job.state === "locked") addCount(this.#lockCounts, job.keyHash, 1);
    this.place(job);
  }

  /**
   * Registers a job that was delivered, or is next for its record key, so that the key's other jobs wait for it.
   * Among several such jobs of one key, the lowest offset goes first.
   */
  place(job: Job): void {
    if (job.keyHash === 0 || !hasPlace(job)) return;
    const holder = this.holderOf(job.keyHash);
    if (holder?.offset === job.offset) return;
    if (holder !== undefined && holder.offset < job.offset) return this.#wait(job);
    if (holder !== undefined) this.#wait(holder);
    this.#openBatches.delete(job.keyHash);
    this.#holders.set(job.keyHash, job.offset);
  }

  /**
   * Whether the order of the job's key lets it be locked now. If not, the caller must mark it as blocked.
   * @param ignoresLaterLocks whether the key's first job may be locked while its later jobs are still
   *   locked.
   */
  admit(job: Job, keyBatching: KeyBatching | undefined, ignoresLaterLocks: boolean): boolean {
    const batch = this.#openBatches.get(job.keyHash);
    if (
      batch !== undefined &&
      batch.keyBatching === keyBatching &&
      batch.left > 0 &&
      this.#rules.rankOf(job) < batch.endRank
    )
      return true;
    this.#openBatches.delete(job.keyHash);
    const holder = this.#holders.get(job.keyHash);
    const awaitsLocks = this.#lockCounts.has(job.keyHash) && !(ignoresLaterLocks && holder === job.offset);
    if ((holder ?? job.offset) === job.offset && !awaitsLocks && !this.#revokedCounts.has(job.keyHash)) return true;
    if (holder !== job.offset) this.#wait(job);
    return false;
  }

  /**
   * Makes the later jobs with the same key wait for this job, which is next in order but cannot be
   * delivered now.
   */
  keepPlace(job: Job): void {
    job.keepsKeyPlace = true;
    this.#jobs.put(job);
    this.#holders.set(job.keyHash, job.offset);
    this.#openBatches.delete(job.keyHash);
  }

  locked(job: Job, keyBatching: KeyBatching | undefined): void {
    const { keyHash, offset } = job;
    if (keyHash === 0) return;
    addCount(this.#lockCounts, keyHash, 1);
    const batch = this.#openBatches.get(keyHash);
    if (batch !== undefined) {
      batch.left -= 1;
      this.#wait(job);
      return;
    }
    this.#holders.set(keyHash, offset);
    if (keyBatching !== undefined) this.#openBatch(job, keyBatching);
  }

  /**
   * The next job of a key that a worker may lock while it still runs that key's earlier jobs. Undefined
   * unless the worker (`owner`) has locked all earlier jobs of the key.
   * @param isOwn whether that worker has the job's lock.
   */
  follower(keyHash: number, owner: number, isOwn: (job: Job) => boolean): Job | undefined {
    if (this.hasParked && this.#parked.lengthOf(keyHash) > 0) return undefined;
    let job = this.#revokedCounts.has(keyHash) ? undefined : this.holderOf(keyHash);
    if (job !== undefined && isOwn(job)) {
      const waiting = this.#waiting.open(keyHash);
      if (waiting === undefined) return undefined;
      const offset = waiting.firstOther(owner, (offset) => {
        const next = this.#find(offset);
        if (next?.state !== "blocked" && !hasPlace(next)) return "stale";
        return isOwn(next!) ? "own" : "other";
      });
      this.#waiting.close(keyHash, waiting);
      job = offset === undefined ? undefined : this.#jobs.get(offset);
    }
    return job?.state === "blocked" ? job : undefined;
  }

  /**
   * Adds a job to its key's count of locked jobs, when it was locked without the order check in `admit`.
   * That happens when a worker renews an expired lock, or gets the next job of a key that it is already
   * running.
   */
  relocked({ keyHash }: Job): void {
    if (keyHash === 0) return;
    this.#openBatches.delete(keyHash);
    addCount(this.#lockCounts, keyHash, 1);
  }

  /**
   * Makes the other jobs with the same key wait for a cancelled or purged job that its worker may still
   * be running. `revocationEnded` ends the wait.
   */
  revoked({ keyHash }: Job): void {
    if (keyHash !== 0) addCount(this.#revokedCounts, keyHash, 1);
  }

  revocationEnded(job: Job): void {
    if (job.keyHash !== 0) addCount(this.#revokedCounts, job.keyHash, -1);
    this.changed(job, false);
  }

  /**
   * Unblocks the next job with the same key, if it may run now. Call when a job was unlocked or finished,
   * after updating the `JobTable`.
   */
  changed({ keyHash, offset }: Job, wasLocked: boolean): void {
    if (keyHash === 0) return;
    this.#openBatches.delete(keyHash);
    const job = this.#jobs.get(offset);
    if (wasLocked) addCount(this.#lockCounts, keyHash, -1);
    this.#waiting.changed(keyHash, offset, job && this.#rules.rankOf(job));
    if (this.#holders.get(keyHash) === offset && !hasPlace(job)) this.#holders.delete(keyHash);
    const holder = this.#holders.get(keyHash);
    const next = holder === undefined ? this.#nextWaiting(keyHash) : this.#find(holder);
    if (next === undefined) return;
    if (hasPlace(next)) this.#holders.set(keyHash, next.offset);
    if (next.state !== "blocked") return;
    if (!this.#revokedCounts.has(keyHash)) this.#unblock(next);
    else if (!hasPlace(next)) this.#wait(next);
  }

  /**
   * Lets an acquire request that has just locked the first job of a key also lock the following jobs of
   * that key, up to `jobsPerKey` in all, by unblocking them. It stops at a job that is delayed, locked or
   * waiting to be dead-lettered, since no later job may overtake that one.
   */
  #openBatch({ keyHash, offset }: Job, keyBatching: KeyBatching): void {
    const waiting = this.#waiting.open(keyHash);
    const placed = new Map<number, Job>();
    for (let left = keyBatching.jobsPerKey - 1; left > 0 && waiting?.size; waiting.pop()) {
      const job = this.#find(waiting.first!);
      if (job?.state === "delayed" || job?.state === "dead") break;
      if (job?.state === "locked" && job.offset !== offset) break;
      if (hasPlace(job)) placed.set(job!.offset, job!);
      if (job?.state !== "blocked") continue;
      this.#unblock(job);
      left -= 1;
    }
    const endRank = waiting?.firstRank ?? Number.POSITIVE_INFINITY;
    if (waiting !== undefined) this.#waiting.close(keyHash, waiting);
    this.#openBatches.set(keyHash, { keyBatching, left: keyBatching.jobsPerKey - 1, endRank });
    // The batch may end before it reaches these jobs.
    for (const job of placed.values()) this.#wait(job);
  }

  #nextWaiting(keyHash: number): Job | undefined {
    for (let offset = this.#waiting.pop(keyHash); offset !== undefined; offset = this.#waiting.pop(keyHash)) {
      const job = this.#find(offset);
      if (job?.state === "blocked" || hasPlace(job)) return job;
    }
    return undefined;
  }

  #wait(job: Job): void {
    this.#waiting.push(job.keyHash, job.offset, this.#rules.rankOf(job));
  }

  #find(offset: number): Job | undefined {
    return this.#jobs.get(offset) ?? this.#packed.placedAt(offset);
  }
}
