// Limits the rate of failed logins. Other addresses are unaffected, so failures cannot lock a user out.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { addressFailures, userFailures } from "../limits.ts";
import { TokenBucket } from "../token-bucket.ts";

/** The most counters of failed logins. Above this, the one with the oldest failure is forgotten. */
const bucketsMax = 10_000;
/** How many trailing characters of a user name or token identify it. The end is used because JWTs share their start. */
const subjectLengthMax = 255;

export class FailureThrottle {
  readonly #clock: Clock;
  /** The counters of failed logins, ordered by their last failure. */
  readonly #buckets = new Map<string, TokenBucket>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs the check of a secret, unless there have been too many failures. Only a wrong secret counts as one. */
  async run<Result>(host: string, subject: string, check: () => Promise<Result>): Promise<Result> {
    const limits = [
      { key: `${host} ${subject.slice(-subjectLengthMax)}`, ...userFailures },
      { key: host, ...addressFailures },
    ];
    for (const { key, burst, perSecond } of limits) {
      if ((this.#buckets.get(key)?.usedAt(this.#clock.monotonicMs(), perSecond) ?? 0) <= burst - 1) continue;
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `too many failed logins from ${host}; retry in a second`);
    }
    try {
      return await check();
    } catch (error) {
      const isWrong = error instanceof ClusterError && error.code === "SASL_AUTHENTICATION_FAILED";
      if (isWrong) for (const { key, perSecond } of limits) this.#countFailure(key, perSecond);
      throw error;
    }
  }

  #countFailure(key: string, perSecond: number): void {
    const bucket = this.#buckets.get(key) ?? new TokenBucket();
    bucket.take(1, this.#clock.monotonicMs(), perSecond);
    this.#buckets.delete(key);
    this.#buckets.set(key, bucket);
    if (this.#buckets.size > bucketsMax) this.#buckets.delete(this.#buckets.keys().next().value!);
  }
}
