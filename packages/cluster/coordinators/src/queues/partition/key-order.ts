// Order per key. A delivered job holds its key until it is finished; the key's other jobs are set
// aside as they reach the front of the queue, and come back one at a time, or as a run for one worker.

import { addCount } from "./counts.ts";
import type { RuleIndex } from "./job-rules.ts";
import type { Job, JobTable } from "./job-table.ts";
import { KeyLine } from "./key-line.ts";

/** One acquire that takes several jobs of each key. Its identity tells acquires apart. */
export interface KeyRuns {
  readonly jobsPerKey: number;
}

/** The jobs of a key that may still join those that an acquire has just locked. */
interface OpenRun {
  readonly runs: KeyRuns;
  left: number;
  /** The first job of the key that still waits. */
  readonly endRank: number;
}

/** Whether the job comes before the key's undelivered jobs. */
function hasPlace(job: Job | undefined): boolean {
  return job !== undefined && (job.deliveryCount > 0 || job.isInRun);
}

export class KeyOrder {
  readonly #jobs: JobTable;
  readonly #rules: RuleIndex;
  readonly #unblock: (job: Job) => void;
  readonly #holders = new Map<number, number>();
  /** Locked jobs per key. More than one only in a run, or if they were locked before the order was enabled. */
  readonly #lockCounts = new Map<number, number>();
  /** Revoked jobs per key that their workers may still be running. */
  readonly #revokedCounts = new Map<number, number>();
  /** Blocked jobs, and delivered jobs that do not hold their key. */
  readonly #waiting = new Map<number, KeyLine>();
  /** Any other event of the key closes its run, since the run could then skip a job. */
  readonly #openRuns = new Map<number, OpenRun>();

  /** @param unblock makes a blocked job ready. */
  constructor(jobs: JobTable, rules: RuleIndex, unblock: (job: Job) => void) {
    this.#jobs = jobs;
    this.#rules = rules;
    this.#unblock = unblock;
  }

  /** Keys that have jobs waiting for their turn. */
  get waitingKeys(): number {
    return this.#waiting.size;
  }

  /** The first unfinished job of the key, if it has been delivered. */
  holderOf(keyHash: number): Job | undefined {
    const offset = this.#holders.get(keyHash);
    return offset === undefined ? undefined : this.#jobs.get(offset);
  }

  /** Registers a job that was loaded, or that predates the order. Call in offset order. */
  adopt(job: Job): void {
    if (job.keyHash === 0 || !hasPlace(job)) return;
    if (job.state === "locked") addCount(this.#lockCounts, job.keyHash, 1);
    if (this.#holders.has(job.keyHash)) this.#wait(job);
    else this.#holders.set(job.keyHash, job.offset);
  }

  /**
   * Whether the job may be locked now. If not, the caller must mark it as blocked.
   * @param ignoresLaterLocks whether the key's holder may be, while other jobs of the key are locked.
   */
  admit(job: Job, runs: KeyRuns | undefined, ignoresLaterLocks: boolean): boolean {
    const run = this.#openRuns.get(job.keyHash);
    if (run !== undefined && run.runs === runs && run.left > 0 && this.#rules.rankOf(job) < run.endRank) return true;
    this.#openRuns.delete(job.keyHash);
    const holder = this.#holders.get(job.keyHash);
    const awaitsLocks = this.#lockCounts.has(job.keyHash) && !(ignoresLaterLocks && holder === job.offset);
    if ((holder ?? job.offset) === job.offset && !awaitsLocks && !this.#revokedCounts.has(job.keyHash)) return true;
    if (holder !== job.offset) this.#wait(job);
    return false;
  }

  /** Keeps the key for an admitted job that cannot run now, so that no later one overtakes it. */
  keepPlace(job: Job): void {
    job.isInRun = true;
    this.#jobs.put(job);
    this.#holders.set(job.keyHash, job.offset);
    this.#openRuns.delete(job.keyHash);
  }

  locked(job: Job, runs: KeyRuns | undefined): void {
    const { keyHash, offset } = job;
    if (keyHash === 0) return;
    addCount(this.#lockCounts, keyHash, 1);
    const run = this.#openRuns.get(keyHash);
    if (run !== undefined) {
      run.left -= 1;
      this.#wait(job);
      return;
    }
    this.#holders.set(keyHash, offset);
    if (runs !== undefined) this.#openRun(job, runs);
  }

  /**
   * The key's first blocked job, if every job before it is locked by one worker.
   * @param isOwn whether that worker has the job's lock.
   */
  follower(keyHash: number, owner: number, isOwn: (job: Job) => boolean): Job | undefined {
    const waiting = this.#waiting.get(keyHash);
    let job = this.#revokedCounts.has(keyHash) ? undefined : this.holderOf(keyHash);
    if (job !== undefined && isOwn(job)) {
      const offset = waiting?.firstOther(owner, (offset) => {
        const next = this.#jobs.get(offset);
        if (next?.state !== "blocked" && !hasPlace(next)) return "stale";
        return isOwn(next!) ? "own" : "other";
      });
      job = offset === undefined ? undefined : this.#jobs.get(offset);
      if (waiting?.size === 0) this.#waiting.delete(keyHash);
    }
    return job?.state === "blocked" ? job : undefined;
  }

  /** The job has kept its place since its lock expired, or is a `follower`. */
  relocked({ keyHash }: Job): void {
    if (keyHash === 0) return;
    this.#openRuns.delete(keyHash);
    addCount(this.#lockCounts, keyHash, 1);
  }

  /** No job of the key is admitted until `revocationEnded`. */
  revoked({ keyHash }: Job): void {
    if (keyHash !== 0) addCount(this.#revokedCounts, keyHash, 1);
  }

  revocationEnded(job: Job): void {
    if (job.keyHash !== 0) addCount(this.#revokedCounts, job.keyHash, -1);
    this.changed(job, false);
  }

  /** Call after the table reflects that the job was unlocked or finished. */
  changed({ keyHash, offset }: Job, wasLocked: boolean): void {
    if (keyHash === 0) return;
    this.#openRuns.delete(keyHash);
    const job = this.#jobs.get(offset);
    if (wasLocked) addCount(this.#lockCounts, keyHash, -1);
    const waiting = this.#waiting.get(keyHash);
    if (job === undefined) waiting?.finished(offset);
    else waiting?.unlocked(offset, this.#rules.rankOf(job));
    if (waiting?.size === 0) this.#waiting.delete(keyHash);
    if (this.#holders.get(keyHash) === offset && !hasPlace(job)) this.#holders.delete(keyHash);
    const holder = this.#holders.get(keyHash);
    const next = holder === undefined ? this.#nextWaiting(keyHash) : this.#jobs.get(holder);
    if (next === undefined) return;
    if (hasPlace(next)) this.#holders.set(keyHash, next.offset);
    if (next.state !== "blocked") return;
    if (!this.#revokedCounts.has(keyHash)) this.#unblock(next);
    else if (!hasPlace(next)) this.#wait(next);
  }

  /** Makes the next waiting jobs ready, up to one that is in its backoff or still locked. */
  #openRun({ keyHash, offset }: Job, runs: KeyRuns): void {
    const waiting = this.#waiting.get(keyHash);
    const placed = new Map<number, Job>();
    for (let left = runs.jobsPerKey - 1; left > 0 && waiting?.size; waiting.pop()) {
      const job = this.#jobs.get(waiting.first!);
      if (job?.state === "delayed" || job?.state === "dead") break;
      if (job?.state === "locked" && job.offset !== offset) break;
      if (hasPlace(job)) placed.set(job!.offset, job!);
      if (job?.state !== "blocked") continue;
      this.#unblock(job);
      left -= 1;
    }
    if (waiting?.size === 0) this.#waiting.delete(keyHash);
    const endRank = waiting?.firstRank ?? Number.POSITIVE_INFINITY;
    this.#openRuns.set(keyHash, { runs, left: runs.jobsPerKey - 1, endRank });
    // The run may end before it reaches them.
    for (const job of placed.values()) this.#wait(job);
  }

  #nextWaiting(keyHash: number): Job | undefined {
    const waiting = this.#waiting.get(keyHash);
    while (waiting?.size) {
      const job = this.#jobs.get(waiting.pop()!);
      if (waiting.size === 0) this.#waiting.delete(keyHash);
      if (job !== undefined && (job.state === "blocked" || hasPlace(job))) return job;
    }
    return undefined;
  }

  #wait(job: Job): void {
    const waiting = this.#waiting.get(job.keyHash) ?? new KeyLine();
    waiting.push(job.offset, this.#rules.rankOf(job));
    this.#waiting.set(job.keyHash, waiting);
  }
}
