// Changes to jobs that no worker makes: cancelling, replacing, reopening, purging, promoting and expiry.

import type { JobChangeRequest, JobChangeResult, PurgeRequest } from "@varve/api";
import { expiredJobCause } from "@varve/model";
import type { Acknowledgements } from "./acknowledgements.ts";
import type { JobEndings } from "./job-endings.ts";
import { type JobPacking, jobsIn, stepEnd } from "./job-packing.ts";
import { type Job, reopenedPriority } from "./job-rows.ts";
import type { JobStore } from "./job-store.ts";
import type { NewJob } from "./new-job.ts";

export class JobEdits {
  readonly #store: JobStore;
  readonly #endings: JobEndings;
  readonly #acks: Acknowledgements;
  readonly #packing: JobPacking;

  constructor(store: JobStore, endings: JobEndings, acks: Acknowledgements, packing: JobPacking) {
    this.#packing = packing;
    this.#store = store;
    this.#endings = endings;
    this.#acks = acks;
  }

  /**
   * Cancels a job together with its child jobs and their descendants, or makes a delayed job due now.
   * @param offset must be below the queue's read position.
   * @returns "changed", or the job's state if that prevented the change.
   */
  change(offset: number, action: Exclude<JobChangeRequest["action"], "reopen">, nowMs: number): JobChangeResult {
    const { index } = this.#store;
    this.#packing.unpack(offset);
    const job = index.table.get(offset);
    if (job === undefined) return "finished";
    if (action === "promote") {
      if (job.state !== "delayed") return job.state;
      index.makeDue(job, nowMs);
      this.#store.touch(offset);
      return "changed";
    }
    // A dead job's letter may be on its way.
    if (job.state === "dead" || (job.state === "locked" && action === "cancel")) return job.state;
    const children = index.rules.get(offset)?.children?.pending;
    this.#remove(job, "cancelled");
    this.#endings.count("cancelled", 1);
    for (const child of children ?? []) this.change(index.rules.offsetOf(child), action, nowMs);
    return "changed";
  }

  /**
   * Makes a finished record below the read position a job again. It keeps only its retry options: an id, a
   * deduplication id, a time or a flow could drop it or hold it back. The ledger keeps its first outcome.
   */
  reopen({ offset, keyHash, cause, rules }: NewJob, isFirst: boolean): void {
    const store = this.#store;
    const { index, head } = store;
    const { attempts, backoffMs, backoffMsMax } = rules ?? {};
    if ((attempts ?? backoffMs ?? backoffMsMax) !== undefined)
      index.rules.add(offset, { attempts, backoffMs, backoffMsMax });
    const fresh = { deliveryCount: 0, excused: 0, dueMs: Math.floor(store.nowMs), expiresMs: 0, isTracked: false };
    const priority = reopenedPriority[isFirst ? "first" : "later"];
    const state = cause === undefined ? "ready" : "dead";
    index.add({ ...fresh, offset, keyHash, state, priority, keepsKeyPlace: true }, { cause: cause ?? "" });
    store.touch(offset);
    if (offset < head.floor) store.head = { ...head, floor: offset };
  }

  /** Makes an unfinished job reject the late accept of an expired delivery, whose effect a repair may overwrite. */
  rejectLateAccept(offset: number): void {
    const job = this.#store.index.table.get(offset);
    if (!job?.excused) return;
    this.#store.index.table.put({ ...job, excused: 0 });
    this.#store.touch(offset);
  }

  /** Whether the record at `offset` is unread, is an unfinished job, or is a cancelled one that may still be running. */
  isOpen(offset: number): boolean {
    const { index, packed, head } = this.#store;
    return offset >= head.readOffset || index.table.has(offset) || packed.has(offset) || !!index.revoked.get(offset);
  }

  /** Ends a waiting job, because a later one has its deduplication id. */
  replace(offset: number): void {
    this.#remove(this.#store.index.table.get(offset)!, "deduplicated");
    this.#endings.count("deduplicated", 1);
  }

  /**
   * Removes the jobs with offsets in [start, end) that have one of the states, looking at a bounded
   * number of jobs.
   * @returns the number of jobs removed, and the offset at which to continue.
   */
  purge(
    states: PurgeRequest["states"],
    start: number,
    end: number,
  ): { readonly purged: number; readonly next: number } {
    const { index, head } = this.#store;
    const hasDelayed = states.includes("delayed");
    const hasBlocked = states.includes("blocked") || states.includes("ready");
    const hasPacked = hasDelayed || (hasBlocked && this.#store.packed.blockedCount > 0);
    const next = stepEnd(
      hasPacked ? jobsIn(this.#store, start) : index.table.from(start),
      Math.min(end, head.readOffset),
    );
    if (hasDelayed) this.#packing.unpackToDrop(start, next, "delayed");
    if (hasPacked && hasBlocked) this.#packing.unpackToDrop(start, next, "blocked");
    let purged = 0;
    for (const job of index.table.from(start)) {
      if (job.offset >= next) break;
      if (states.includes("reopened")) purged += this.#purgeUnbegun(job);
      else if (states.includes(job.state) || (job.state === "blocked" && states.includes("ready"))) {
        this.#remove(job, "purged");
        purged += 1;
      }
    }
    this.#endings.count("purged", purged);
    index.trim();
    return { purged, next };
  }

  /**
   * Removes a bounded number of the jobs in [start, end), whose records are gone.
   * @returns the number of jobs removed, and the offset at which to continue.
   */
  drop(start: number, end: number): { readonly dropped: number; readonly next: number } {
    const next = stepEnd(jobsIn(this.#store, start, end), end);
    this.#packing.unpackToDrop(start, next);
    let dropped = 0;
    for (const job of this.#store.index.table.from(start)) {
      if (job.offset >= next) break;
      this.#endings.finish(job, "removed");
      dropped += 1;
    }
    return { dropped, next };
  }

  /**
   * Adds to the queue's counter of purged jobs. Use it for jobs that were dropped in bulk, by moving the
   * read position past them.
   */
  countPurged(jobs: number): void {
    this.#endings.count("purged", jobs);
  }

  /** Removes or dead-letters waiting jobs whose expiry time has passed, a bounded number per call. */
  expire(nowMs: number, isDeadLettered: boolean): void {
    const { index } = this.#store;
    let expired = 0;
    for (const job of index.expired(nowMs)) {
      expired += 1;
      this.#store.touch(job.offset);
      if (isDeadLettered) index.markDead(job, { cause: expiredJobCause });
      else this.#remove(job, "expired");
    }
    this.#endings.count("expired", expired);
  }

  /** If a key's repair would begin with this job, removes all its reopened jobs. @returns their number. */
  #purgeUnbegun(first: Job): number {
    const isWaiting = (job: Job | undefined, priority: number): job is Job =>
      job?.priority === priority && job.deliveryCount === 0 && job.keepsKeyPlace && job.state !== "dead";
    let purged = 0;
    let job: Job | undefined = first;
    for (; isWaiting(job, reopenedPriority[purged === 0 ? "first" : "later"]); purged += 1) {
      this.#remove(job, "purged");
      job = this.#store.index.firstOfKey(first.keyHash);
    }
    return purged;
  }

  #remove(job: Job, ending: "cancelled" | "purged" | "expired" | "deduplicated"): void {
    const { index } = this.#store;
    const lock = index.locks.get(job.offset);
    // A lock with a deadline of its own may last for hours, and its holder expects a purge to free every key.
    if (
      lock?.isAccepted === false &&
      (ending === "cancelled" || (ending === "purged" && lock.wallDeadlineMs === undefined))
    )
      index.addRevoked({ job, ending }, lock);
    if (job.deliveryCount > 0)
      this.#acks.noteFailed(job, ending === "cancelled" || ending === "purged" ? ending : undefined);
    this.#endings.finish(job, ending);
  }
}
