// Judges from later records whether a record's producer has a clock that runs ahead. A witness is a later record
// whose event time continues from before the jump. A few scattered ones are merely late, so they must outnumber
// the later records that agree with the jump.

import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { leapMsMax } from "./event-clock.ts";

/**
 * When a record's event time jumps ahead, each later record either supports the new time or
 * contradicts it with an earlier one. The producer's clock counts as wrong once the contradicting
 * records outnumber the supporting ones by this much: `leap` for a jump of over a minute, and `step`
 * for a smaller one.
 */
const leadMin = { leap: 3, step: 8 };
/**
 * When a record's event time jumps ahead, later records with similar times count as evidence that it
 * is right. A later record with the same key has this weight instead of 1, since both may come from
 * one producer with a wrong clock.
 */
const sameKeyWeight = 0.25;

interface Times {
  /** The event time of the record whose producer's clock may run ahead. */
  readonly timeMs: number;
  /** The stream time just before the record whose event time has jumped ahead. */
  readonly streamMs: number;
  /** Two records whose event times differ by at most this much confirm each other's clocks. */
  readonly toleranceMs: number;
}

/**
 * Decides whether a record's event time comes from a clock that runs ahead, by counting how many of
 * the following records in the log have earlier times.
 */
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

  /**
   * Whether enough later records have contradicted a jump in event time to blame its producer's clock,
   * so that no more need to be read.
   */
  get areEnough(): boolean {
    return this.#lead >= leadMin.step;
  }

  /**
   * The time to use for a record whose event time has jumped ahead. If later records show that its
   * producer's clock is wrong, this is the earliest time among those that contradict it. Otherwise it
   * is the record's own time.
   */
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
