// The ready jobs that a worker's filter has not rejected yet. A view takes them from the table a few
// thousand at a time, so it stays small whatever the backlog.

import { OffsetHeap } from "../collections/offset-heap.ts";
import type { Job } from "./job-rows.ts";
import type { RuleIndex } from "./job-rules.ts";
import type { JobTable } from "./job-table.ts";

const fillJobs = 4_096;
/**
 * The most ready jobs that may be queued for testing against one worker filter. Beyond that they are
 * discarded to bound memory, and found again by a new scan of the job table.
 */
const candidatesMax = 4 * fillJobs;

/**
 * Finds the deliverable jobs that match one worker filter, without retesting the jobs that the filter
 * has rejected. It scans the queue's jobs in offset order, so a job that becomes ready later must be
 * passed to `offer`.
 */
export class ReadyView {
  /** Tests a job against the worker's filter. Returns undefined if the job's record must be read first. */
  readonly accepts: (job: Job) => boolean | undefined;
  /** The offsets of the jobs to test against the filter, in delivery order. Some may no longer be ready. */
  candidates: OffsetHeap = new OffsetHeap();
  /**
   * The offset at which the search for ready jobs continues. Every ready job below it has already been
   * queued for testing against the worker's filter.
   */
  #cursor = 0;
  /**
   * The offset at which the scan of the job table can stop, as no ready job lies beyond; Infinity until
   * it is known.
   */
  #end = Number.POSITIVE_INFINITY;
  /**
   * Whether the ready jobs with a priority above 0 have been queued for testing against the worker's
   * filter. That happens before the other jobs are scanned in offset order, since these jobs are
   * delivered first.
   */
  #hasUrgent = false;

  constructor(accepts: (job: Job) => boolean | undefined) {
    this.accepts = accepts;
  }

  get hasCandidates(): boolean {
    return this.candidates.size > 0 || this.#cursor < this.#end;
  }

  /**
   * Reports that a job has become ready, so that it gets tested against the worker's filter.
   * @param rank the job's sort key for delivery, lowest first.
   */
  offer(offset: number, rank: number): void {
    if (offset >= this.#cursor) this.#end = Math.max(this.#end, offset + 1);
    if (offset >= this.#cursor && rank >= this.#cursor) return;
    if (this.candidates.size < candidatesMax) this.candidates.push(offset, rank);
    else this.restart();
  }

  restart(): void {
    this.candidates = new OffsetHeap();
    this.#cursor = 0;
    this.#end = Number.POSITIVE_INFINITY;
    this.#hasUrgent = false;
  }

  /**
   * Adds more ready jobs to `candidates`, the jobs to test against the worker's filter. It scans on
   * through the job table only if a job there could be due for delivery before the first candidate.
   * @returns whether it scanned.
   */
  fill(table: JobTable, rules: RuleIndex): boolean {
    if (!this.#hasUrgent) {
      for (const job of table.urgent(fillJobs)) this.candidates.push(job.offset, rules.rankOf(job));
      this.#hasUrgent = true;
    }
    const isAhead = this.candidates.firstRank < this.#cursor || this.candidates.size > candidatesMax / 2;
    if (isAhead || this.#cursor >= this.#end) return false;
    let seen = 0;
    for (const job of table.from(this.#cursor)) {
      if (job.state === "ready") this.candidates.push(job.offset, rules.rankOf(job));
      this.#cursor = job.offset + 1;
      seen += 1;
      if (seen === fillJobs) return true;
    }
    this.#end = this.#cursor;
    return true;
  }
}
