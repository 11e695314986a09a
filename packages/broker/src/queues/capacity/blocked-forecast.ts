// Estimates the memory that a queue's unread records will take as blocked jobs. While its keys wait, a queue
// must read all of them to reach the job of another key, and producers can be faster than those reads.

import { type JobQueue, queueLimits } from "@varve/coordinators";

/**
 * The memory that one job takes, in its compact encoding, while it waits for an earlier job with the same key.
 * This covers its leader and its coordinator together.
 */
const blockedJobBytes = 16;
/**
 * How many records a queue reads for each estimate of the fraction that waits for earlier jobs with the same key,
 * in multiples of `uncountedRecordsMax`. One estimate spans several log reads.
 */
const sampleLength = 4;

/**
 * Estimates the memory that a queue's unread records will take as jobs that wait for earlier jobs with the same
 * key. It assumes that they are like the latest records that the queue has read.
 */
export class BlockedForecast {
  readonly #jobs: JobQueue;
  #sample: { readonly readOffset: number; readonly blocked: number } | undefined;
  /**
   * The fraction of the recently read records that wait for an earlier job with their key. A new leader assumes
   * the worst.
   */
  #share = 1;

  constructor(jobs: JobQueue) {
    this.#jobs = jobs;
  }

  /**
   * Returns the estimated memory of the blocked jobs among the unread records below the offset `end`. Takes a new
   * sample if one is due.
   */
  update(end: number): number {
    const { readOffset } = this.#jobs.head;
    const { blocked, blockedKeys, locked } = this.#jobs.counts;
    this.#sample ??= { readOffset, blocked };
    const read = readOffset - this.#sample.readOffset;
    const added = blocked - this.#sample.blocked;
    if (Math.max(Math.abs(read), -added) >= sampleLength * queueLimits.uncountedRecordsMax) {
      this.#share = added > 0 && read > 0 ? Math.min(1, added / read) : 0;
      this.#sample = { readOffset, blocked };
    }
    // A queue whose keys are being worked off leaves its backlog in the log.
    const isWaiting = blocked >= queueLimits.blockedJobsMax && 2 * locked < blockedKeys;
    return isWaiting ? this.#share * Math.max(0, end - readOffset) * blockedJobBytes : 0;
  }
}
