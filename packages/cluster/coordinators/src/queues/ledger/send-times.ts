// When the records of one partition were sent. Their timestamps come from producers, so they are checked
// against samples of the log's end. Soft state: without samples, entries are only kept longer.

import { sendTimeSlackMs } from "./limits.ts";

/** An observation that a log ended at `endOffset` at least from `firstMs` until `lastMs`, both in Unix time. */
interface Sample {
  readonly endOffset: number;
  readonly firstMs: number;
  lastMs: number;
}

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

const samplesMax = 128;
const recentMax = 63;

/**
 * Estimates when one partition's records were sent. A producer's wrong clock could let a duplicate
 * through or keep an id forever, so timestamps are checked against periodic samples of the log's end.
 * Nothing here is stored.
 */
export class SendTimes {
  /** The observations of the log's end offset, oldest first. */
  #samples: Sample[] = [];
  /** A ring buffer of the send times of the records that the leader has read most recently. */
  readonly #recent: number[] = [];
  #noted = 0;
  #outage: (Period & { readonly leaderEpoch: number }) | undefined;

  /** The latest period in which the log had no append. */
  get idle(): Period | undefined {
    const last = this.#samples.at(-1);
    return this.#outage ?? (last && { fromMs: last.firstMs, toMs: last.lastMs });
  }

  /**
   * Records that the partition has no leader at `nowMs`, which extends the known period without
   * appends. If the leader epoch has changed since the last call, a leader may have appended in
   * between, so the period starts again.
   */
  sampleOffline(leaderEpoch: number, nowMs: number): void {
    const fromMs = this.#outage?.leaderEpoch === leaderEpoch ? this.#outage.fromMs : nowMs;
    this.#outage = { fromMs, toMs: nowMs, leaderEpoch };
  }

  /** Records that the log ended at `endOffset` at some moment between the Unix times `askedMs` and `nowMs`. */
  sample(endOffset: number, askedMs: number, nowMs: number, readOffset: number): void {
    const firstUnread = this.#samples.findIndex((sample) => sample.endOffset > readOffset);
    let samples = this.#samples
      .slice(firstUnread < 0 ? -1 : Math.max(0, firstUnread - 1))
      .filter((sample) => sample.endOffset <= endOffset);
    if (samples.length >= samplesMax) samples = samples.filter((_, at) => at % 2 === 0);
    const last = samples.at(-1);
    if (last?.endOffset === endOffset) last.lastMs = askedMs;
    else samples.push({ endOffset, firstMs: nowMs, lastMs: askedMs });
    this.#samples = samples;
    this.#outage = undefined;
  }

  /** A Unix time after which all records from `offset` on were appended, or 0 if none is known. */
  appendedAfterMs(offset: number): number {
    return this.#samples.findLast(({ endOffset }) => endOffset <= offset)?.lastMs ?? 0;
  }

  /** The record's timestamp if that is plausible, and otherwise the latest time at which it can have been appended. */
  sentMs(offset: number, timestamp: number, nowMs: number): number {
    const latestMs = Math.min(nowMs, this.#samples.find(({ endOffset }) => endOffset > offset)?.firstMs ?? nowMs);
    const earliestMs = Math.min(latestMs, this.appendedAfterMs(offset));
    const isPlausible =
      timestamp > Math.max(0, earliestMs - sendTimeSlackMs) && timestamp <= latestMs + sendTimeSlackMs;
    return isPlausible ? timestamp : latestMs;
  }

  /**
   * Records the send time of a record that the leader has just read, as a sample for estimating how old
   * the unread records are.
   */
  note(sentMs: number): void {
    this.#recent[this.#noted % recentMax] = sentMs;
    this.#noted += 1;
  }

  /**
   * Estimates the Unix time after which the records from `readOffset` on were sent. It is the later of
   * the bound from sampling the log's end (`appendedAfterMs`) and the median send time of the records
   * read last. The median keeps the estimate advancing through a backlog older than all samples, and
   * ignores a few wrong clocks.
   */
  estimatedMs(readOffset: number): number {
    const median = this.#recent.toSorted((one, other) => one - other)[(this.#recent.length - 1) >> 1];
    return Math.max(this.appendedAfterMs(readOffset), median ?? 0);
  }
}
