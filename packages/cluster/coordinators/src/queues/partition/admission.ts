// Turns new records into jobs, and applies what they mean for the jobs already there: a record may be a
// duplicate, replace a waiting job, or belong to a flow.

import type { JobAdmission, JobState } from "@varve/api";
import { invariant, type Offset } from "@varve/model";
import type { Flows } from "./flows.ts";
import type { JobEdits } from "./job-edits.ts";
import type { JobEndings, JobQueueObserver } from "./job-endings.ts";
import type { JobPacking } from "./job-packing.ts";
import { blockOf, blockOffsets, type Job } from "./job-rows.ts";
import type { JobRules } from "./job-rules.ts";
import type { JobStore } from "./job-store.ts";
import type { NewJob } from "./new-job.ts";
import { isPackable } from "./packed-block.ts";
import type { RecordRules } from "./record-rules.ts";
import type { ReservedJobs } from "./reserved-jobs.ts";

type Skip = NonNullable<NewJob["ending"]>;

export interface AdmissionOptions {
  readonly store: JobStore;
  readonly endings: JobEndings;
  readonly edits: JobEdits;
  readonly flows: Flows;
  readonly packing: JobPacking;
  readonly observer: JobQueueObserver;
}

/**
 * Whether the job expires at or before `timeMs`. Used to avoid delaying a job until a time at which it
 * could no longer run.
 */
function expiresBy({ expiresMs = 0 }: Pick<NewJob, "expiresMs">, timeMs: number): boolean {
  return expiresMs > 0 && expiresMs <= timeMs;
}

export class Admission {
  /** Decides which new jobs start out locked, because an earlier leader may have delivered them. */
  reserved: ReservedJobs | undefined;
  readonly #options: AdmissionOptions;
  /**
   * By offset, the parent jobs that the current `addAll` call has skipped as duplicates or by the
   * group's filter. Their child jobs are skipped too.
   */
  readonly #skippedParents = new Map<number, Skip>();
  /**
   * The offsets of the parent jobs that the current `addAll` call has added, to be checked for missing
   * children.
   */
  readonly #newParents: number[] = [];

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /**
   * Adds newly read jobs to the queue, except duplicates and filtered records.
   * @param jobs in offset order. A parent job must come with all its children, or it fails for a missing
   *   child.
   */
  addAll(jobs: readonly NewJob[]): void {
    for (let at = 0; at < jobs.length; at += 1) {
      const added = jobs[at]!;
      const ending = added.ending ?? this.#parentEnding(added);
      if (ending !== undefined) this.#skip(added, ending);
      else if (added.rules?.deduplication !== undefined && added.cause === undefined)
        this.#deduplicate(added, added.rules);
      else this.#add(added, "added", added.rules && this.#link(added, added.rules));
    }
    this.#options.packing.flush();
    this.#options.endings.countSkipped();
    if (this.#skippedParents.size > 0) this.#skippedParents.clear();
    while (this.#newParents.length > 0) this.#options.flows.checkChildren(this.#newParents.pop()!);
  }

  /**
   * Lets a later job with the same deduplication id, if any, replace the job at `offset`. Call when that job
   * starts to wait for a retry.
   */
  retried(offset: number): void {
    const { store, edits, observer } = this.#options;
    const next = store.index.rules
      .laterThan(offset)
      .find((later) => (store.index.table.get(later)?.state ?? "dead") !== "dead");
    if (next === undefined) return;
    this.#postpone(next, store.index.rules.postponedUntilMs(store.index.table.get(offset)!));
    edits.replace(offset);
    observer.succeededBy(offset, next);
  }

  /**
   * Delays the job at `offset` until `untilMs` (0 for no delay), because it replaces a job with the same
   * deduplication id that a handler had postponed until then. This preserves waits such as a remote
   * service's Retry-After.
   */
  #postpone(offset: number, untilMs: number): void {
    if (untilMs === 0) return;
    const { store } = this.#options;
    const job = store.index.table.get(offset)!;
    // A crash between the parts of a large state write can restore both jobs as locked.
    if (job.state === "locked" || expiresBy(job, untilMs)) return;
    store.index.postpone(job, untilMs);
    store.touch(offset);
  }

  /**
   * Why the job's parent job was skipped (as a duplicate, or by the group's filter), or undefined if it
   * was not. The children of a skipped parent are skipped too.
   */
  #parentEnding({ offset, rules }: NewJob): Skip | undefined {
    const flow = rules?.flow;
    return flow?.parent === undefined ? undefined : this.#skippedParents.get(offset - flow.index + flow.parent);
  }

  #skip(added: NewJob, ending: Skip): void {
    const { offset, isTracked = false, rules } = added;
    if (rules?.flow?.children.length) this.#skippedParents.set(offset, ending);
    this.#report(added, "dropped");
    if (added.ending !== "filtered") this.#options.store.skipped.set(offset, offset + 1, true);
    this.#options.endings.skip(offset, ending, isTracked);
  }

  #deduplicate(added: NewJob, own: RecordRules): void {
    const { deduplication, attempts, backoffMs, backoffMsMax } = own;
    const { store, edits, observer } = this.#options;
    const { table, rules } = store.index;
    const { key: deduplicationKey, mode } = deduplication!;
    const earlier = rules.lineOf(deduplicationKey).flatMap((offset) => table.get(offset) ?? []);
    const original = mode === "drop" ? earlier.findLast(({ state }) => state !== "dead") : undefined;
    if (original !== undefined) {
      this.#skip(added, "deduplicated");
      return observer.succeededBy(added.offset, original.offset);
    }
    const waiting = earlier.filter(({ state }) => state !== "locked" && state !== "dead");
    // Without the place of the job that it replaces, a job that is often replaced would never reach the front.
    const place = waiting[0] && (rules.get(waiting[0].offset)!.place ?? waiting[0].offset);
    const postponedUntilMs = Math.max(0, ...waiting.map((job) => rules.postponedUntilMs(job)));
    // The longest wait counts from the first update that no handler has seen.
    const unseen = waiting.filter(({ deliveryCount }) => deliveryCount === 0);
    const timed = mode === "replace" ? unseen.findLast(({ dueMs }) => !expiresBy(added, dueMs)) : undefined;
    const limitsMs = [own, ...unseen.map(({ offset }) => rules.get(offset)!)].flatMap(({ dueByMs }) => dueByMs ?? []);
    const dueByMs = limitsMs.length > 0 ? Math.min(...limitsMs) : undefined;
    const dueMs = Math.min((timed ?? added).dueMs, dueByMs ?? Number.POSITIVE_INFINITY);
    for (const job of waiting) {
      edits.replace(job.offset);
      observer.succeededBy(job.offset, added.offset);
    }
    const isHeld = rules.lineOf(deduplicationKey).length > 0;
    this.#add(
      { ...added, dueMs, isDelayed: timed === undefined ? added.isDelayed : timed.state === "delayed" },
      waiting.length > 0 ? "replaced" : isHeld ? "held" : "added",
      { attempts, backoffMs, backoffMsMax, deduplicationKey, place, dueByMs },
    );
    this.#postpone(added.offset, postponedUntilMs);
  }

  #link({ offset, cause }: NewJob, { attempts, backoffMs, backoffMsMax, origin, flow }: RecordRules): JobRules {
    const { flows } = this.#options;
    const retry = { attempts, backoffMs, backoffMsMax };
    if (flow === undefined) return origin === undefined ? retry : { ...retry, origin };
    const self = origin ?? offset;
    const root = self - flow.index;
    const parent = flow.parent === undefined ? undefined : root + flow.parent;
    // A redriven parent waits only for the children that are still in the queue.
    const pending = (cause === undefined ? flow.children : [])
      .map((index) => root + index)
      .filter((child) => origin === undefined || flows.hasChild(self, child));
    if (origin !== undefined && parent !== undefined) flows.childRedriven(parent, self);
    if (pending.length === 0) return { ...retry, origin, parent };
    if (origin === undefined) this.#newParents.push(offset);
    const children = { onFailure: flow.onChildFailure, pending: new Set(pending), failed: undefined };
    return { ...retry, origin, parent, children };
  }

  #report({ offset, anonymous, rules }: NewJob, admission: JobAdmission): void {
    if (anonymous === undefined) return;
    const { observer } = this.#options;
    const rootOffset = rules?.flow && (((rules.origin ?? offset) - rules.flow.index) as Offset);
    const { keepsResult } = anonymous;
    observer.admitted(offset, { admission, keepsResult, rootOffset: rootOffset! >= 0 ? rootOffset : undefined });
    if (rules?.origin !== undefined) observer.succeededBy(rules.origin, offset);
  }

  #add(added: NewJob, admission: JobAdmission, rules: JobRules | undefined): void {
    const { store, packing } = this.#options;
    const { index } = store;
    const { offset, count = 1, keyHash, dueMs, isDelayed, cause, priority = 0, expiresMs = 0 } = added;
    const state: JobState = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
    const isTracked = added.isTracked ?? false;
    // The index copies it, so one object serves the whole run.
    const job = {
      offset,
      state: state as JobState,
      deliveryCount: 0,
      excused: 0,
      dueMs,
      keyHash,
      priority,
      expiresMs,
      isTracked,
      keepsKeyPlace: false,
    };
    invariant(count === 1 || (rules === undefined && state === "ready"), "a job with a rule is part of a run");
    if (state === "delayed" && isPackable(job, rules)) {
      if (packing.add(job, rules, added)) this.#report(added, admission);
      return;
    }
    if (state === "ready" && keyHash !== 0 && this.#packBlocked(added, admission, job, rules)) return;
    this.#report(added, admission);
    if (rules !== undefined) index.rules.add(offset, rules);
    for (; job.offset < offset + count; job.offset += 1) {
      const lock = this.reserved?.lockOf(added, job.offset);
      job.state = lock ? "locked" : state;
      job.deliveryCount = lock ? 1 : 0;
      index.add(job, cause === undefined ? undefined : { cause });
      if (lock !== undefined) index.locks.add(job.offset, lock);
      store.touch(job.offset);
      // A reservation locks only a prefix of a run, so the jobs after a ready one are ready too.
      const repeats = Math.min(offset + count, (blockOf(job.offset) + 1) * blockOffsets) - job.offset - 1;
      if (lock !== undefined || repeats === 0) continue;
      index.addRepeats(job, repeats);
      job.offset += repeats;
    }
  }

  /**
   * Packs newly read jobs into their key's `KeyBacklog`, if the key has or needs one.
   * @returns whether the jobs were handled here. If not, the caller adds them as usual.
   */
  #packBlocked(added: NewJob, admission: JobAdmission, job: Job, rules: JobRules | undefined): boolean {
    const { store, packing } = this.#options;
    const { offset, count = 1 } = added;
    if (this.reserved?.covers(offset)) return false;
    if (!packing.joinsBacklog(job, rules)) {
      if (count === 1 || store.index.backlogs.behind(offset) === undefined) return false;
      // The first job of the run is the front of a new backlog.
      this.#add({ ...added, count: 1 }, admission, rules);
      this.#add({ ...added, offset: offset + 1, count: count - 1 }, admission, rules);
      return true;
    }
    for (let at = 0; at < count; at += 1) {
      const blocked = { ...job, offset: offset + at, state: "blocked" } as const;
      if (at > 0) store.index.backlogs.add(blocked, store.nowMs);
      if (packing.add(blocked, rules, added)) this.#report(added, admission);
    }
    return true;
  }
}
