// When the records of one partition were sent. Their timestamps come from producers, so they are checked
// against samples of the log's end. Soft state: without samples, entries are only kept longer.

import { sendTimeSlackMs } from "./limits.ts";

/** The log had this end from `firstMs`, at the latest, until `lastMs`, at the earliest. */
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

export class SendTimes {
  /** Ascending. */
  #samples: Sample[] = [];
  /** The send times at the read position, as a ring. */
  readonly #recent: number[] = [];
  #noted = 0;
  #outage: (Period & { readonly leaderEpoch: number }) | undefined;

  /** The latest period in which the log had no append. */
  get idle(): Period | undefined {
    const last = this.#samples.at(-1);
    return this.#outage ?? (last && { fromMs: last.firstMs, toMs: last.lastMs });
  }

  /** The partition has no leader. In another epoch it may have had one in between. */
  sampleOffline(leaderEpoch: number, nowMs: number): void {
    const fromMs = this.#outage?.leaderEpoch === leaderEpoch ? this.#outage.fromMs : nowMs;
    this.#outage = { fromMs, toMs: nowMs, leaderEpoch };
  }

  /** The log had `endOffset` at some time between `askedMs` and `nowMs`. */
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

  /** The records from `offset` on were appended after this time. 0 if that is not known. */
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

  /** The leader has come to a record with this send time. */
  note(sentMs: number): void {
    this.#recent[this.#noted % recentMax] = sentMs;
    this.#noted += 1;
  }

  /**
   * As `appendedAfterMs`, but also trusts the timestamps, which alone tell how far the leader has come
   * in a backlog from before the first sample. The median ignores a few wild ones.
   */
  estimatedMs(readOffset: number): number {
    const median = this.#recent.toSorted((one, other) => one - other)[(this.#recent.length - 1) >> 1];
    return Math.max(this.appendedAfterMs(readOffset), median ?? 0);
  }
}
