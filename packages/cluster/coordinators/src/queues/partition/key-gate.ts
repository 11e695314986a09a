// Decides whether a ready job's key lets it run: by the order per key, and then by its limits and its pause.

import type { QueueSettings } from "@varve/model";
import { queueLimits } from "../limits.ts";
import type { Scratch, ScratchPages } from "../spill/scratch.ts";
import type { Job } from "./job-rows.ts";
import type { RuleIndex } from "./job-rules.ts";
import type { JobTable } from "./job-table.ts";
import { KeyLimits } from "./key-limits.ts";
import { type KeyBatching, KeyOrder } from "./key-order.ts";
import { KeyPauses } from "./key-pauses.ts";
import type { KeyWindow } from "./key-window.ts";
import type { PackedJobs } from "./packed-jobs.ts";

export class KeyGate {
  order: KeyOrder | undefined;
  limits: KeyLimits | undefined;
  readonly #jobs: JobTable;
  readonly #packed: PackedJobs;
  readonly #rules: RuleIndex;
  readonly #window: KeyWindow;
  readonly #unblock: (job: Job) => void;
  readonly #pauses = new KeyPauses((keyHash) => this.limits?.wake(keyHash));
  /** Whether a job that one worker's filter rejects still blocks the later jobs of its key for that worker. */
  #ordersAcrossViews = false;
  /** Holds what `order` and `limits` have spilled. */
  #pages: ScratchPages | undefined;

  /**
   * Creates the checks of order and limits per record key.
   * @param unblock makes a blocked job ready.
   */
  constructor(jobs: JobTable, packed: PackedJobs, rules: RuleIndex, window: KeyWindow, unblock: (job: Job) => void) {
    this.#jobs = jobs;
    this.#packed = packed;
    this.#rules = rules;
    this.#window = window;
    this.#unblock = unblock;
  }

  get isActive(): boolean {
    return this.order !== undefined || this.limits !== undefined;
  }

  /**
   * The Unix time at which a job that is blocked by its key's rate limit or pause may next become ready;
   * Infinity if there is no such job.
   */
  get nextPermitMs(): number {
    if (!this.limits?.hasWaiting && !this.#window.isFull) return Number.POSITIVE_INFINITY;
    return Math.min(this.#window.nextExpiryMs, this.#pauses.nextEndMs);
  }

  /** About how many jobs wait for the key. */
  lineLength(keyHash: number): number {
    return (this.order?.lineLength(keyHash) ?? 0) + (this.limits?.lineLength(keyHash) ?? 0);
  }

  /** Whether another job of the key could run now. */
  isFree(keyHash: number): boolean {
    const isHeld = this.order?.holderOf(keyHash) !== undefined || this.limits?.hasCapacity(keyHash) === false;
    return !isHeld && this.lineLength(keyHash) < queueLimits.keyLineMax;
  }

  /**
   * Applies the settings for order, limits and pauses per key.
   * @returns true if the change has cleared the bookkeeping per key. The caller must then rebuild it, by
   *   passing each locked job to `relocked`, and by unblocking every job and passing it to `KeyOrder.place`.
   */
  configure(settings: QueueSettings): boolean {
    const isOrdered = settings["share.order"] === "key";
    const concurrency = limitOf(settings["share.key.concurrency"]);
    const deliveries = limitOf(settings["share.key.rate.limit.jobs"]);
    const before = this.limits?.bounds ?? { concurrency: Infinity, deliveries: Infinity };
    this.#ordersAcrossViews = settings["share.policy"] !== "workers";
    this.#window.intervalMs = deliveries < Infinity ? settings["share.key.rate.limit.interval.ms"] : 0;
    this.#pauses.configure(settings["share.paused.keys"]);
    const isLimited = Math.min(concurrency, deliveries) < Infinity || this.#pauses.isUsed;
    if (
      isLimited === (this.limits !== undefined) &&
      isOrdered === (this.order !== undefined) &&
      concurrency === before.concurrency &&
      deliveries === before.deliveries
    )
      return false;
    this.dropSpilled();
    this.order = isOrdered ? new KeyOrder(this.#jobs, this.#packed, this.#rules, this.#unblock) : undefined;
    this.limits = isLimited
      ? new KeyLimits({ concurrency, deliveries }, this.#jobs, this.#rules, this.#window, this.#pauses, this.#unblock)
      : undefined;
    return true;
  }

  /** Moves a bounded number of entries to disk, and returns their number. */
  spill(scratch: Scratch): number {
    this.#pages ??= scratch.newPages();
    return (this.order?.spill(this.#pages) ?? 0) + (this.limits?.spill(this.#pages) ?? 0);
  }

  /** Frees the disk space of `order` and `limits`, which must not be used again. */
  dropSpilled(): void {
    this.#pages?.close();
    this.#pages = undefined;
  }

  advance(nowMs: number): void {
    this.#pauses.advance(nowMs);
    if (this.#window.log.size > 0) this.#window.advance(nowMs, (keyHash) => this.limits?.wake(keyHash));
  }

  /** Includes a new or loaded job in the ordering and the concurrency count of its key. */
  adopt(job: Job): void {
    this.order?.adopt(job);
    if (job.state === "locked") this.limits?.started(job);
  }

  /**
   * Whether the order and limits of the job's key let it be locked now. If not, the caller must mark it
   * as blocked.
   */
  admit(job: Job, keyBatching: KeyBatching | undefined, ignoresLaterLocks: boolean): boolean {
    const { order, limits } = this;
    if (order?.admit(job, keyBatching, ignoresLaterLocks) === false) {
      limits?.wake(job.keyHash);
      return false;
    }
    if (limits?.admit(job) !== false) return true;
    if (order !== undefined && order.holderOf(job.keyHash) === undefined) order.keepPlace(job);
    return false;
  }

  /**
   * Call when a worker's filter has rejected a ready job, so that later jobs of its key do not overtake
   * it.
   * @returns false if the job's key is busy, and the caller must mark the job as blocked.
   */
  passOver(job: Job): boolean {
    if (job.keyHash === 0) return true;
    this.limits?.wake(job.keyHash);
    if (this.order === undefined || !this.#ordersAcrossViews) return true;
    if (!this.order.admit(job, undefined, false)) return false;
    this.order.keepPlace(job);
    return true;
  }

  /**
   * The next job of a key that a worker may lock while it still runs that key's earlier jobs. Undefined
   * unless the worker (`owner`) has locked all earlier jobs, and the limits per key allow one more.
   */
  follower(keyHash: number, owner: number, isOwn: (job: Job) => boolean): Job | undefined {
    return this.limits?.hasCapacity(keyHash) === false ? undefined : this.order?.follower(keyHash, owner, isOwn);
  }

  locked(job: Job, keyBatching: KeyBatching | undefined): void {
    this.order?.locked(job, keyBatching);
    this.limits?.started(job);
    // A resumed key has many free slots at once, so each of its jobs brings back the next.
    if (this.#pauses.isUsed) this.limits?.wake(job.keyHash);
  }

  relocked(job: Job): void {
    this.order?.relocked(job);
    this.limits?.started(job);
  }

  /** Keeps the key of a cancelled or purged job busy, since its worker may still be running the job. */
  revoked(job: Job): void {
    this.order?.revoked(job);
    this.limits?.started(job);
  }

  revocationEnded(job: Job): void {
    this.order?.revocationEnded(job);
    this.limits?.stopped(job);
    this.limits?.wake(job.keyHash);
  }

  /**
   * Unblocks the next job with the same key, if it may run now. Call when a job was unlocked or finished,
   * after updating the `JobTable`.
   */
  changed(job: Job, wasLocked: boolean): void {
    this.order?.changed(job, wasLocked);
    if (wasLocked) this.limits?.stopped(job);
    this.limits?.wake(job.keyHash);
  }
}

/** Converts a limit setting, in which -1 means no limit, into a number to compare with. */
function limitOf(setting: number): number {
  return setting < 0 ? Number.POSITIVE_INFINITY : setting;
}
