// A queue partition's side of the rate limit: when to ask for permits again, and which ones to hand back.

import type { AcquiredRange, QueuePermits, UnusedPermits } from "@varve/api";
import { type Instant, OffsetMap } from "@varve/coordinators";
import type { Clock } from "@varve/runtime";
import { instant } from "../queue-context.ts";

/**
 * The longest extra wait before a rate-limited partition asks the coordinator again for permission to
 * deliver jobs. The wait shrinks with each denial, so that starved partitions ask first.
 */
const staggerMsMax = 40;
/**
 * How soon a job must be returned for its rate-limit permit to be refunded. A job that is returned later
 * may have run, unless its worker says that it never started.
 */
const refundMsMax = 1_000;

export const noUnusedPermits: UnusedPermits = { jobs: 0, atMs: 0 };

interface Grant {
  /** The Unix time, on the coordinator's clock, at which the rate-limit permits were granted. */
  readonly atMs: number;
  /** The monotonic time at which this leader received the rate-limit permits. */
  readonly receivedMs: number;
  readonly intervalMs: number;
}

/**
 * One partition's side of a queue's rate limit, for which the coordinator grants one permit per delivery.
 * The partition is *open*, or *waiting* for the next permit. The permit of a returned job is refunded at
 * most once, or the queue would exceed its limit.
 */
export class Throttle {
  /**
   * When the rate-limited partition may next ask the coordinator for permission to deliver jobs;
   * undefined if it need not wait. The wait ends when either the monotonic or the wall clock reaches
   * this time. The wall clock counts too because the coordinator measures the rate by it.
   */
  #until: Instant | undefined;
  /**
   * The monotonic time of the last event that may have freed capacity under the rate limit: jobs were
   * handed back, or the settings changed. If the partition asked for permission to deliver before this
   * time, the coordinator's denial may be outdated. The partition then asks again without waiting.
   */
  #waitEndedMs = Number.NEGATIVE_INFINITY;
  /** How many requests for rate-limit permits in a row have been granted none. */
  #denials = 0;
  /** By offset, when each unfinished job last got a rate-limit permit, so that returning the job can refund it. */
  #grants = new OffsetMap<Grant>();
  #unused = noUnusedPermits;

  get hasUnused(): boolean {
    return this.#unused.jobs > 0;
  }

  /** Milliseconds until the partition may ask for rate-limit permits again; 0 if it may now. */
  waitMs({ monotonicMs, wallMs }: Instant): number {
    const until = this.#until;
    return until === undefined ? 0 : Math.max(0, Math.min(until.monotonicMs - monotonicMs, until.wallMs - wallMs));
  }

  isWaiting(clock: Clock): boolean {
    return this.#until !== undefined && this.waitMs(instant(clock)) > 0;
  }

  /**
   * Lets the partition ask for rate-limit permits at once, because some were refunded or the settings
   * have changed.
   */
  endWait(nowMs: number): void {
    this.#until = undefined;
    this.#waitEndedMs = nowMs;
  }

  /**
   * Records the coordinator's response to a request for rate-limit permits, and sets when to ask again.
   * A partition that got no permit asks a little sooner than partitions that got some, so that it does
   * not starve.
   * @param ranges this partition's jobs that got a permit.
   * @param askedMs the monotonic time at which the permits were requested.
   */
  update(
    permits: QueuePermits,
    ranges: readonly AcquiredRange[],
    intervalMs: number,
    askedMs: number,
    now: Instant,
  ): void {
    const { granted, waitMs, atMs } = permits;
    this.#denials = granted > 0 ? 0 : this.#denials + 1;
    const staggerMs = Math.min(staggerMsMax, intervalMs / 25) / (1 + this.#denials);
    if (waitMs === 0) this.#until = undefined;
    else if (!this.hasUnused && askedMs >= this.#waitEndedMs)
      this.#until = { monotonicMs: now.monotonicMs + waitMs + staggerMs, wallMs: now.wallMs + waitMs + staggerMs };
    const grant = { atMs, receivedMs: now.monotonicMs, intervalMs };
    for (const { firstOffset, lastOffset } of ranges)
      for (let offset: number = firstOffset; offset <= lastOffset; offset += 1) this.#grants.set(offset, grant);
  }

  /**
   * Notes that a worker has handed these jobs back, so that their deliveries need not count against the
   * rate limit. The next request to the coordinator reports that.
   * @param isUnstarted whether the worker says that the jobs never ran. Otherwise only jobs returned
   *   within `refundMsMax` qualify.
   */
  returned(firstOffset: number, lastOffset: number, isUnstarted: boolean, nowMs: number): void {
    for (let offset = firstOffset; offset <= lastOffset && this.#grants.size > 0; offset += 1) {
      const grant = this.#grants.get(offset);
      this.#grants.delete(offset);
      if (grant === undefined) continue;
      // A permit that has left the window would void the others with which it is handed back.
      const ageMs = nowMs - grant.receivedMs;
      if (ageMs >= grant.intervalMs || (!isUnstarted && ageMs > refundMsMax)) continue;
      this.#unused = addUnused(this.#unused, { jobs: 1, atMs: grant.atMs });
      this.endWait(nowMs);
    }
  }

  finished(offset: number): void {
    if (this.#grants.size > 0) this.#grants.delete(offset);
  }

  /** Removes and returns the unused rate-limit permits, for the caller to refund at the coordinator. */
  takeUnused(): UnusedPermits {
    const unused = this.#unused;
    this.#unused = noUnusedPermits;
    return unused;
  }

  /** Forgets which jobs have rate-limit permits. Call when the queue is reset. */
  reset(): void {
    this.#grants = new OffsetMap();
  }
}

export function addUnused(one: UnusedPermits, other: UnusedPermits): UnusedPermits {
  if (one.jobs === 0 || other.jobs === 0) return one.jobs === 0 ? other : one;
  return { jobs: one.jobs + other.jobs, atMs: Math.min(one.atMs, other.atMs) };
}
