// Ends jobs, and counts each ending: for the queue's history, for metrics, and for its observer.

import type { JobEnding } from "@varve/api";
import type { JobStore } from "./job-store.ts";
import type { Job } from "./job-table.ts";

/** "expired" is about a lock; a job whose own time has passed is "outlived". */
export type JobEvent =
  | "accepted"
  /** A delivery that counts in `failedDeliveries`. Most also count as released or expired. */
  | "failed"
  | "released"
  | "expired"
  | "outlived"
  | "cancelled"
  | "purged"
  | "deduplicated"
  | "filtered";

/** Of a tracked job that was in the queue. */
export interface LastDelivery {
  readonly deliveryCount: number;
  /** Empty unless the job failed. */
  readonly cause: string;
}

export interface JobQueueObserver {
  count(event: JobEvent, jobs: number): void;
  /** The job has left the queue, for whatever reason except a reset or a purge of unread records. */
  finished(offset: number, ending: JobEnding, isTracked: boolean, last?: LastDelivery): void;
}

type EndedJob = Pick<Job, "offset" | "isTracked">;

export class JobEndings {
  readonly #store: JobStore;
  readonly #observer: JobQueueObserver;

  constructor(store: JobStore, observer: JobQueueObserver) {
    this.#store = store;
    this.#observer = observer;
  }

  /** Removes the job from the index. The caller counts it. */
  finish({ offset, isTracked, deliveryCount }: Job, ending: JobEnding): void {
    const last = isTracked ? { deliveryCount, cause: this.#store.index.dead.get(offset)?.cause ?? "" } : undefined;
    this.#store.index.remove(offset);
    this.#store.touch(offset);
    this.#observer.finished(offset, ending, isTracked, last);
  }

  /** Ends and counts records that never entered the index. */
  skip(jobs: readonly EndedJob[], ending: "deduplicated" | "filtered"): void {
    for (const { offset, isTracked } of jobs) this.#observer.finished(offset, ending, isTracked);
    this.count(ending, jobs.length);
  }

  /** The broker keeps the metrics of the other endings, with their causes. */
  count(ending: JobEnding, jobs: number): void {
    if (jobs === 0) return;
    this.#store.record({ [ending]: this.#store.history[ending] + jobs });
    if (ending === "deadLettered" || ending === "dropped" || ending === "removed") return;
    this.#observer.count(ending === "expired" ? "outlived" : ending, jobs);
  }
}
