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

export class JobEndings {
  readonly #store: JobStore;
  readonly #observer: JobQueueObserver;

  constructor(store: JobStore, observer: JobQueueObserver) {
    this.#store = store;
    this.#observer = observer;
  }

  /** Removes the job, or the run that it starts, from the index. The caller counts them. */
  finish({ offset, isTracked, deliveryCount }: Job, ending: JobEnding, count = 1): void {
    const last = isTracked ? { deliveryCount, cause: this.#store.index.dead.get(offset)?.cause ?? "" } : undefined;
    this.#store.index.remove(offset, count);
    this.#store.touch(offset);
    for (let index = 0; index < count; index += 1) this.#observer.finished(offset + index, ending, isTracked, last);
  }

  /** Ends a record that never entered the index. The caller counts it. */
  skip(offset: number, ending: "deduplicated" | "filtered", isTracked: boolean): void {
    this.#observer.finished(offset, ending, isTracked);
  }

  /** The broker keeps the metrics of the other endings, with their causes. */
  count(ending: JobEnding, jobs: number): void {
    if (jobs === 0) return;
    this.#store.record({ [ending]: this.#store.history[ending] + jobs });
    if (ending === "deadLettered" || ending === "dropped" || ending === "removed") return;
    this.#observer.count(ending === "expired" ? "outlived" : ending, jobs);
  }
}
