// Estimates what the delayed jobs in a queue's unread records will cost once the queue reads them.

import { queueHeaders } from "@varve/model";
import type { RecordHeader } from "@varve/record";
import { blockOverheadBytes } from "../coordinator/state.ts";
import { queueLimits } from "../limits.ts";
import { blockOf } from "./job-rows.ts";
import { heapBytesOf } from "./job-status.ts";
import type { NewJob } from "./new-job.ts";

export interface UnreadCost {
  jobs: number;
  /**
   * The number of unread delayed jobs that will be indexed individually, rather than kept in the compact (packed)
   * form.
   */
  waiting: number;
  /** The number of unread delayed jobs that the coordinator will track while they wait. */
  entries: number;
  blocks: number;
  /** The heap that the unread delayed jobs will take at their leader. */
  heapBytes: number;
  bufferBytes: number;
  /** The space that the unread delayed jobs will take at their coordinator. */
  storedBytes: number;
}

/** The memory that the unread delayed jobs in one range of about `uncountedRecordsMax` offsets will need. */
interface Range extends UnreadCost {
  readonly start: number;
  end: number;
  lastDueMs: number;
}

const noCost: Readonly<UnreadCost> = {
  jobs: 0,
  waiting: 0,
  entries: 0,
  blocks: 0,
  heapBytes: 0,
  bufferBytes: 0,
  storedBytes: 0,
};
const costNames = Object.keys(noCost) as (keyof UnreadCost)[];
/** The approximate stored bytes of a job that is not packed, and of the columns and header of packed jobs. */
const storedBytesOf = { job: 40, dueTime: 4, key: 4, expiry: 4, priority: 1, packedBlock: 64 };
/** The headers of jobs on which other jobs depend. */
const linkHeaders: readonly string[] = [queueHeaders.deduplicationId, queueHeaders.flow];

/**
 * Estimates what a queue's unread delayed jobs will cost. It keeps sums per range of offsets instead of jobs, and
 * a range counts until all its jobs are read, or all are due.
 */
export class UnreadDelays {
  readonly total: UnreadCost = { ...noCost };
  #ranges: Range[] = [];
  /**
   * The earliest Unix time at which all jobs in one of the counted ranges of offsets may be due, so that it stops
   * counting.
   */
  #nextDueMs = Number.POSITIVE_INFINITY;

  /**
   * Adds an unread delayed job to the estimate. Call in offset order.
   * @param headers the record's headers that the queue acts on (`ruleHeaders`).
   */
  add(job: NewJob, headers: readonly RecordHeader[]): void {
    const { offset, dueMs, keyHash, priority = 0, expiresMs = 0 } = job;
    const last = this.#ranges.at(-1);
    const blocks = last === undefined || blockOf(last.end - 1) !== blockOf(offset) ? 1 : 0;
    const isLinked = headers.some(({ key }) => linkHeaders.includes(key));
    const entries = isLinked || headers.some(({ key }) => key === queueHeaders.jobId) ? 1 : 0;
    const isPacked = !isLinked && (expiresMs === 0 || expiresMs > dueMs);
    const { dueTime, key, expiry, packedBlock } = storedBytesOf;
    const rowBytes = dueTime + (keyHash && key) + (expiresMs && expiry) + (priority && storedBytesOf.priority);
    const bufferBytes = isPacked ? rowBytes + blocks * packedBlock : 0;
    const heapBytes = isPacked
      ? blocks * heapBytesOf.packedBlock
      : blocks * heapBytesOf.block + heapBytesOf.job + (isLinked ? heapBytesOf.rules : 0);
    const storedBytes = blocks * blockOverheadBytes + (isPacked ? bufferBytes : storedBytesOf.job);
    const range = last !== undefined && offset < last.start + queueLimits.uncountedRecordsMax ? last : this.#open(job);
    range.end = offset + 1;
    range.lastDueMs = Math.max(range.lastDueMs, dueMs);
    for (const sum of [range, this.total]) {
      sum.jobs += 1;
      sum.waiting += isPacked ? 0 : 1;
      sum.entries += entries;
      sum.blocks += blocks;
      sum.heapBytes += heapBytes;
      sum.bufferBytes += bufferBytes;
      sum.storedBytes += storedBytes;
    }
  }

  /** Removes from the estimate the ranges of offsets that the queue has read, and those whose jobs are all due. */
  advance(readOffset: number, nowMs: number): void {
    while (this.#ranges.length > 0 && this.#ranges[0]!.end <= readOffset) this.#subtract(this.#ranges.shift()!);
    if (this.#nextDueMs > nowMs) return;
    for (const range of this.#ranges) if (range.lastDueMs <= nowMs) this.#subtract(range);
    this.#ranges = this.#ranges.filter(({ lastDueMs }) => lastDueMs > nowMs);
    this.#nextDueMs = this.#ranges.reduce((first, { lastDueMs }) => Math.min(first, lastDueMs), Infinity);
  }

  #open({ offset, dueMs }: NewJob): Range {
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs);
    const range = { ...noCost, start: offset, end: offset, lastDueMs: dueMs };
    this.#ranges.push(range);
    return range;
  }

  #subtract(range: Range): void {
    for (const name of costNames) this.total[name] -= range[name];
  }
}
