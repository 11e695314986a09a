// A queue partition's side of the rate limit: when to ask for permits again, and which ones to hand back.

import type { AcquiredRange, QueuePermits, UnusedPermits } from "@varve/api";
import { type Instant, OffsetMap } from "@varve/coordinators";
import type { Clock } from "@varve/runtime";
import { instant } from "../queue-context.ts";

/** The most by which a throttled broker lets others go first. */
const staggerMsMax = 40;
/** A job that is returned later may have run, so its permit is spent, unless the worker says that it never started. */
const refundMsMax = 1_000;

export const noUnusedPermits: UnusedPermits = { jobs: 0, atMs: 0 };

interface Grant {
  /** On the coordinator's clock. */
  readonly atMs: number;
  /** Monotonic. */
  readonly receivedMs: number;
  readonly intervalMs: number;
}

export class Throttle {
  /** Until when there is no permit. The coordinator's window follows the wall clock, so either clock ends the wait. */
  #until: Instant | undefined;
  /** When the wait was last lifted (monotonic). A denial that was requested earlier is out of date. */
  #waitEndedMs = Number.NEGATIVE_INFINITY;
  /** Requests for permits that got none, since the last that did. */
  #denials = 0;
  /** The last grant of each unfinished job. */
  #grants = new OffsetMap<Grant>();
  #unused = noUnusedPermits;

  get hasUnused(): boolean {
    return this.#unused.jobs > 0;
  }

  /** Until the next request for permits may go; 0 if it may now. */
  waitMs({ monotonicMs, wallMs }: Instant): number {
    const until = this.#until;
    return until === undefined ? 0 : Math.max(0, Math.min(until.monotonicMs - monotonicMs, until.wallMs - wallMs));
  }

  isWaiting(clock: Clock): boolean {
    return this.#until !== undefined && this.waitMs(instant(clock)) > 0;
  }

  /** There may be permits again. */
  endWait(nowMs: number): void {
    this.#until = undefined;
    this.#waitEndedMs = nowMs;
  }

  /**
   * Waits for the next permits. A broker that got none asks a little sooner, so that no partition starves.
   * @param ranges this partition's jobs that got a permit.
   * @param askedMs when the permits were requested (monotonic).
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

  /** These jobs were returned. The next request for permits may go at once, and hands theirs back. */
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

  /** Returns each permit once. */
  takeUnused(): UnusedPermits {
    const unused = this.#unused;
    this.#unused = noUnusedPermits;
    return unused;
  }

  /** The queue has forgotten its jobs. */
  reset(): void {
    this.#grants = new OffsetMap();
  }
}

export function addUnused(one: UnusedPermits, other: UnusedPermits): UnusedPermits {
  if (one.jobs === 0 || other.jobs === 0) return one.jobs === 0 ? other : one;
  return { jobs: one.jobs + other.jobs, atMs: Math.min(one.atMs, other.atMs) };
}
