// Ends jobs, and counts each ending: for the queue's history, for metrics, and for its observer.

import type { JobEnding, JobEntry } from "@varve/api";
import type { Flows } from "./flows.ts";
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
  /** A record that is tracked without an id has been read. This precedes its ending. */
  admitted(offset: number, entry: JobEntry): void;
  /** Another job runs in this one's place: its original, its replacement or its redrive. */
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

  /** Removes the job, or the run that it starts, from the index. The caller counts them. */
  finish({ offset, isTracked, deliveryCount }: Job, ending: JobEnding, count = 1): void {
    const { index, finished, nowMs } = this.#store;
    const last = isTracked ? { deliveryCount, cause: index.dead.get(offset)?.cause ?? "" } : undefined;
    // The jobs of a flow are tracked, and so never in a run.
    const rules = index.rules.get(offset);
    index.remove(offset, count);
    this.#store.touch(offset);
    for (let at = offset; at < offset + count; at += 1) {
      if (finished.isEnabled) finished.add(at, ending, deliveryCount, nowMs);
      this.#observer.finished(at, ending, isTracked, last);
    }
    if (rules !== undefined) this.#flows.ended(offset, rules, ending, last?.cause ?? "");
  }

  /** Ends a record that never entered the index. */
  skip(offset: number, ending: "deduplicated" | "filtered", isTracked: boolean): void {
    const { finished, nowMs } = this.#store;
    if (finished.isEnabled) finished.add(offset, ending, 0, nowMs);
    this.#observer.finished(offset, ending, isTracked);
    this.#skipped[ending] += 1;
  }

  /** Call after a series of `skip`. */
  countSkipped(): void {
    if (this.#skipped.deduplicated + this.#skipped.filtered === 0) return;
    for (const ending of skippedEndings) {
      this.count(ending, this.#skipped[ending]);
      this.#skipped[ending] = 0;
    }
  }

  /** The broker keeps the metrics of the other endings, with their causes. */
  count(ending: JobEnding, jobs: number): void {
    if (jobs === 0) return;
    this.#store.record({ [ending]: this.#store.history[ending] + jobs });
    if (ending === "deadLettered" || ending === "dropped" || ending === "removed") return;
    this.#observer.count(ending === "expired" ? "outlived" : ending, jobs);
  }
}
