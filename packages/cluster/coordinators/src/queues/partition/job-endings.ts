// Ends jobs, and counts each ending: for the queue's counters, for metrics, and for its observer.

import type { JobEnding, JobEntry } from "@varve/api";
import type { Flows } from "./flows.ts";
import { isReopened, type Job } from "./job-rows.ts";
import type { JobStore } from "./job-store.ts";

/**
 * The events that queue metrics count. "expired" means that a lock expired, and "outlived" that the job
 * itself did.
 */
export type JobEvent =
  | "accepted"
  /**
   * A delivery has failed, and was added to the `failedDeliveries` counter. Most such deliveries are also
   * reported as a "released" or "expired" event.
   */
  | "failed"
  | "released"
  | "expired"
  | "outlived"
  | "cancelled"
  | "purged"
  | "deduplicated"
  | "filtered";

/** The final delivery count and error of a finished job, which the coordinator keeps for lookups. */
export interface LastDelivery {
  readonly deliveryCount: number;
  /** The job's last error message. It is empty unless the job failed. */
  readonly cause: string;
}

export interface JobQueueObserver {
  count(event: JobEvent, jobs: number): void;
  /** Called when a job leaves the queue, for any reason except a reset or a purge of unread records. */
  finished(offset: number, ending: JobEnding, isTracked: boolean, last?: LastDelivery): void;
  /**
   * Called on reading a job that has no id but whose outcome is kept for lookups. The call comes before
   * the `finished` call for the same job.
   */
  admitted(offset: number, entry: JobEntry): void;
  /**
   * Called when the job at `nextOffset` runs in place of the job at `offset`. That happens when the job at `offset`
   * is dropped as a duplicate, is replaced by a newer job, or has its dead letter redriven.
   */
  succeededBy(offset: number, nextOffset: number): void;
}

const skippedEndings = ["deduplicated", "filtered"] as const;

export class JobEndings {
  readonly #skipped = { deduplicated: 0, filtered: 0 };
  readonly #store: JobStore;
  readonly #flows: Flows;
  readonly #observer: JobQueueObserver;

  constructor(store: JobStore, flows: Flows, observer: JobQueueObserver) {
    this.#store = store;
    this.#flows = flows;
    this.#observer = observer;
  }

  /**
   * Removes `count` consecutive jobs, starting with the given job, and tells the observer. The caller
   * updates the counters.
   */
  finish(job: Job, ending: JobEnding, count = 1): void {
    const { offset, isTracked, deliveryCount } = job;
    const { index, finished, skipped, lastCauses, nowMs } = this.#store;
    const hasRun = ending === "accepted" || (deliveryCount > 0 && (ending === "deadLettered" || ending === "dropped"));
    // A reopened job has run before, and a removed one has no record to repair.
    if (ending !== "removed") skipped.set(offset, offset + count, !hasRun && !isReopened(job));
    const last = isTracked ? { deliveryCount, cause: index.dead.get(offset)?.cause ?? "" } : undefined;
    // The jobs of a flow are tracked, and so never in a run.
    const rules = index.rules.get(offset);
    index.remove(offset, count);
    this.#store.touch(offset);
    for (let at = offset; at < offset + count; at += 1) {
      if (finished.isEnabled) finished.add(at, ending, deliveryCount, nowMs);
      if (lastCauses.size > 0) lastCauses.delete(at);
      this.#observer.finished(at, ending, isTracked, last);
    }
    if (rules !== undefined) this.#flows.ended(offset, rules, ending, last?.cause ?? "");
  }

  /** Reports a duplicate or filtered record as finished, without its ever becoming a job. */
  skip(offset: number, ending: "deduplicated" | "filtered", isTracked: boolean): void {
    const { finished, nowMs } = this.#store;
    if (finished.isEnabled) finished.add(offset, ending, 0, nowMs);
    this.#observer.finished(offset, ending, isTracked);
    this.#skipped[ending] += 1;
  }

  /**
   * Adds the duplicate and filtered records that were skipped since the last call to the queue's
   * counters and metrics.
   */
  countSkipped(): void {
    if (this.#skipped.deduplicated + this.#skipped.filtered === 0) return;
    for (const ending of skippedEndings) {
      this.count(ending, this.#skipped[ending]);
      this.#skipped[ending] = 0;
    }
  }

  /**
   * Adds finished jobs to the queue's stored counters, and to its metrics. The metrics of dead-lettered,
   * dropped and removed jobs are left to the broker, which knows their causes.
   */
  count(ending: JobEnding, jobs: number): void {
    if (jobs === 0) return;
    this.#store.record({ [ending]: this.#store.bookkeeping[ending] + jobs });
    if (ending === "deadLettered" || ending === "dropped" || ending === "removed") return;
    this.#observer.count(ending === "expired" ? "outlived" : ending, jobs);
  }
}
