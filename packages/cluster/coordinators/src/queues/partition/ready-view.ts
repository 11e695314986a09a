// The ready jobs that a worker's filter has not rejected yet. A view takes them from the table a few
// thousand at a time, so it stays small whatever the backlog.

import type { RuleIndex } from "./job-rules.ts";
import type { Job, JobTable } from "./job-table.ts";
import { OffsetHeap } from "./offset-heap.ts";

const fillJobs = 4_096;
/** A view that collects more starts again from the table. */
const candidatesMax = 4 * fillJobs;

export class ReadyView {
  /** Undefined if the job's record must be read first. */
  readonly accepts: (job: Job) => boolean | undefined;
  /** By rank. Entries may be stale. */
  candidates: OffsetHeap = new OffsetHeap();
  /** Every ready job below it has been a candidate. */
  #cursor = 0;
  /** Above the last job that became ready. */
  #end = Number.POSITIVE_INFINITY;
  /** Whether the urgent jobs above the cursor are among the candidates. */
  #hasUrgent = false;

  constructor(accepts: (job: Job) => boolean | undefined) {
    this.accepts = accepts;
  }

  get hasCandidates(): boolean {
    return this.candidates.size > 0 || this.#cursor < this.#end;
  }

  /** A job has become ready. One that ranks below the cursor does not wait for the cursor to reach it. */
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

  /** Adds the next jobs if the best candidate might not be the best job. @returns whether it did. */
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
