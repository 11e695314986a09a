// Judges from the records behind it whether a record's clock is fast. A witness is a follower that continues at the
// earlier time. A few scattered ones are merely late, so they must outnumber the followers that agree with the record.

import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { leapMsMax } from "./event-clock.ts";

/** The lead that witnesses need, if the record is a leap ahead of them or less. */
const leadMin = { leap: 3, step: 8 };
/** A follower with the record's key may have the record's clock, so its agreement counts for less. */
const sameKeyWeight = 0.25;

interface Times {
  /** The time of the record that is judged. */
  readonly timeMs: number;
  /** The stream time before that record. */
  readonly streamMs: number;
  /** Times that differ by no more than this agree. */
  readonly toleranceMs: number;
}

export class Witnesses {
  readonly #record: ConsumerRecord;
  readonly #times: Times;
  #followers = 0;
  #lead = 0;
  #earliestMs: number;
  #hasOtherKey = false;
  #isFast = false;

  constructor(record: ConsumerRecord, times: Times) {
    this.#record = record;
    this.#times = times;
    this.#earliestMs = times.timeMs;
  }

  /** Whether further followers would change nothing. */
  get areEnough(): boolean {
    return this.#lead >= leadMin.step;
  }

  /** A record from a fast clock takes the time of its earliest witness, since the first one may be fast too. */
  get placeMs(): number {
    return this.#isFast ? this.#earliestMs : this.#times.timeMs;
  }

  add(follower: ConsumerRecord, followerMs: number): void {
    const { timeMs, streamMs, toleranceMs } = this.#times;
    const isOtherKey = (!this.#hasOtherKey || this.#lead > 0) && !hasSameKey(this.#record, follower);
    const isFirstOtherKey = isOtherKey && !this.#hasOtherKey;
    this.#hasOtherKey ||= isOtherKey;
    this.#followers += 1;
    if (followerMs >= timeMs - toleranceMs) {
      this.#lead = Math.max(0, this.#lead - (isOtherKey ? 1 : sameKeyWeight));
      if (this.#lead === 0 && !this.#isFast) this.#earliestMs = timeMs;
      return;
    }
    const isLeap = timeMs > Math.max(followerMs, streamMs) + leapMsMax;
    const isLoneLeap = isLeap && this.#followers === 1;
    // A follower that is behind the stream time anyway says nothing about this record.
    if (followerMs < streamMs - toleranceMs && !isLoneLeap) return;
    this.#earliestMs = Math.min(this.#earliestMs, followerMs);
    this.#lead += 1;
    // A leap that only one record or one key has made needs only one witness.
    this.#isFast ||= isLoneLeap || (isLeap && isFirstOtherKey) || this.#lead >= (isLeap ? leadMin.leap : leadMin.step);
  }
}

function hasSameKey({ key }: ConsumerRecord, { key: other }: ConsumerRecord): boolean {
  return key?.length === other?.length && (key?.every((byte, at) => byte === other![at]) ?? true);
}
