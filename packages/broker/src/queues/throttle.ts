// A queue partition's side of the rate limit: when to ask for permits again, and which ones to hand back.

import type { AcquiredRange, QueuePermits, UnusedPermits } from "@varve/api";
import { OffsetMap } from "@varve/coordinators";

/** The most by which a throttled broker lets others go first. */
const turnMsMax = 40;
/** A job that is returned later was not just prefetched. It may have run, so its permit is spent. */
const refundMsMax = 1_000;

export const noUnusedPermits: UnusedPermits = { jobs: 0, atMs: 0 };

/** Times are monotonic, except the coordinator's `atMs`. */
export class Throttle {
  /** Until when there is no permit. */
  untilMs = 0;
  /** Requests for permits that got none, since the last that did. */
  #denials = 0;
  /** The last grant of each unfinished job. */
  #grants = new OffsetMap<{ readonly atMs: number; readonly receivedMs: number }>();
  #unused = noUnusedPermits;

  /**
   * Waits for the next permits. A broker that got none asks a little sooner, so that no partition starves.
   * @param ranges this partition's jobs that got a permit.
   */
  update(permits: QueuePermits, ranges: readonly AcquiredRange[], intervalMs: number, nowMs: number): void {
    const { granted, waitMs, atMs } = permits;
    this.#denials = granted > 0 ? 0 : this.#denials + 1;
    const turnMs = Math.min(turnMsMax, intervalMs / 25) / (1 + this.#denials);
    if (waitMs > 0 && this.#unused.jobs === 0) this.untilMs = nowMs + waitMs + turnMs;
    const grant = { atMs, receivedMs: nowMs };
    for (const { firstOffset, lastOffset } of ranges)
      for (let offset: number = firstOffset; offset <= lastOffset; offset += 1) this.#grants.set(offset, grant);
  }

  /** These jobs were returned. The next request for permits may go at once, and hands theirs back. */
  returned(firstOffset: number, lastOffset: number, nowMs: number): void {
    for (let offset = firstOffset; offset <= lastOffset && this.#grants.size > 0; offset += 1) {
      const grant = this.#grants.get(offset);
      this.#grants.delete(offset);
      if (grant === undefined || nowMs - grant.receivedMs > refundMsMax) continue;
      this.#unused = addUnused(this.#unused, { jobs: 1, atMs: grant.atMs });
      this.untilMs = 0;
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
