// Counts the delayed jobs in a queue's unread records. A queue does not read past its ready jobs, so without
// this count it would accept more delayed jobs than it can ever read, and the jobs behind them would not run.

import { type JobQueue, queueLimits, toJob, type UnreadCost, UnreadDelays } from "@varve/coordinators";
import { compileJobFilter, tagOfJobFilter } from "@varve/model";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import { jobHeaderEndsOf } from "../records/job-header-ends.ts";
import { type HeaderVisitor, scanHeaders } from "./header-scan.ts";

/**
 * Counts the delayed jobs among a queue's unread records, so that the queue accepts no more than it can hold. The
 * count is not stored, so each leader starts again from the queue's read position.
 */
export class DelayCounter {
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #jobs: JobQueue;
  #delays = new UnreadDelays();
  #position = 0;
  #hasFoundAny = false;

  constructor(context: QueueContext, place: QueuePlace, jobs: JobQueue) {
    this.#context = context;
    this.#place = place;
    this.#jobs = jobs;
  }

  get cost(): Readonly<UnreadCost> {
    if (this.#delays.total.jobs > 0)
      this.#delays.advance(this.#jobs.head.readOffset, this.#context.broker.clock.wallMs());
    return this.#delays.total;
  }

  /** Whether so many unread records have not been checked for delayed jobs that `step` should read more of them. */
  get isBehind(): boolean {
    const { highWatermark, epochStart } = this.#place.leadership;
    const { delaysEnd } = jobHeaderEndsOf(this.#place.leadership);
    const { readOffset } = this.#jobs.head;
    // A failover must not cost a read of a whole backlog in which nothing suggests delays.
    const isSuggested = this.#hasFoundAny || delaysEnd > epochStart;
    const end = Math.min(highWatermark, delaysEnd, isSuggested ? Infinity : readOffset + queueLimits.trackedJobsMax);
    return end - Math.max(this.#position, readOffset) >= queueLimits.uncountedRecordsMax;
  }

  /** Whether the count of delayed jobs covers the records below the offset `end`, or lacks only a few records. */
  hasCounted(end: number): boolean {
    return this.#position >= end || !this.isBehind;
  }

  /** Restarts the count of delayed jobs. Call after a reset of the queue, or a change of its filter. */
  restart(): void {
    this.#delays = new UnreadDelays();
    this.#position = 0;
  }

  /**
   * Counts the delayed jobs of one more log read. Calls must not overlap.
   * @throws {ClusterError} if the object store is unavailable.
   */
  async step(): Promise<void> {
    const { clock } = this.#context.broker;
    const delays = this.#delays;
    const from = Math.max(this.#position, this.#jobs.head.readOffset, this.#place.partition.history.logStart);
    const filter = this.#jobs.settings["share.filter"];
    const matches = filter === "" ? undefined : compileJobFilter(filter);
    const nowMs = clock.wallMs();
    const count: HeaderVisitor = (offset, rules, hasKey, record) => {
      const job = toJob({ offset, count: 1, timestamp: -1, keyHash: Number(hasKey), rules }, Infinity, nowMs);
      if (offset < from || !job.isDelayed || matches?.(record()) === false) return;
      delays.add(job, rules);
      this.#hasFoundAny = true;
    };
    // An open transaction must not hide the jobs behind it.
    const range = { from, below: this.#place.leadership.highWatermark };
    const next = await scanHeaders(this.#context, this.#place, range, matches && tagOfJobFilter(filter), count);
    if (delays === this.#delays) this.#position = next;
  }
}
