// Decides which followers outside the ISR the high watermark waits for.

import type { NodeId, Offset } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

/** The longest lag with which a follower may hold up commits in order to join. */
const joinLagMsMax = 3_000;
/** How long commits wait for a joining follower, beyond twice its lag. */
const joinSlackMs = 250;

/** Times how long a follower takes to reach `end`, where the leader's log ended at `sinceMs`. */
interface LagProbe {
  readonly end: number;
  readonly sinceMs: number;
  /** The result of the previous probe. */
  readonly lagMs: number;
}

/** The probe of a follower whose lag is not being measured. No report completes it, and its lag counts as infinite. */
const endless: LagProbe = { end: Number.POSITIVE_INFINITY, sinceMs: Number.NEGATIVE_INFINITY, lagMs: 0 };

/**
 * A follower joins the ISR at the high watermark, which advances without it. A follower that is always an fsync
 * behind would never get there. So, as in Kafka, the high watermark waits for a follower whose lag is bounded.
 */
export class JoiningFollowers {
  /** The followers that the high watermark waits for, each with the timer that ends the wait. */
  readonly awaited: Map<NodeId, Timer> = new Map();
  readonly #probes = new Map<NodeId, LagProbe>();
  readonly #clock: Clock;
  readonly #released: () => void;

  /** @param released called when a wait has ended. */
  constructor(clock: Clock, released: () => void) {
    this.#clock = clock;
    this.#released = released;
  }

  /** Whether `update` would start or complete a measurement of the follower's lag at this end offset. */
  needsUpdate(follower: NodeId, end: Offset): boolean {
    return !this.awaited.has(follower) && end >= (this.#probes.get(follower)?.end ?? 0);
  }

  /**
   * Measures the followers' lags, starts the waits for those that stay close, and forgets the unlisted ones.
   * @param ends each follower that replicates outside the ISR, with its end offset. That is undefined if the follower
   * could not join even after catching up.
   * @param lagThreshold the end offset below which the ISR's rule rejects a follower, however long commits wait for it.
   */
  update(ends: ReadonlyMap<NodeId, Offset | undefined>, logEnd: Offset, lagThreshold = 0): void {
    for (const [follower, probe] of this.#probes)
      if (ends.get(follower) === undefined || probe === endless) this.forget(follower);
    const nowMs = this.#clock.monotonicMs();
    for (const [follower, end] of ends) {
      if (end === undefined) this.#probes.set(follower, endless);
      else if (this.needsUpdate(follower, end)) {
        const probe = this.#probes.get(follower) ?? endless;
        const lagMs = nowMs - probe.sinceMs;
        this.#probes.set(follower, { end: logEnd, sinceMs: nowMs, lagMs });
        // A follower whose lag is still shrinking may catch up without holding up any commit.
        if (lagMs > joinLagMsMax || lagMs < probe.lagMs || end < lagThreshold) continue;
        this.awaited.set(
          follower,
          this.#clock.setTimer(2 * lagMs + joinSlackMs, () => this.forget(follower)),
        );
      }
    }
  }

  /** Ends the wait for a follower, and the measurement of its lag. */
  forget(follower: NodeId): void {
    this.#probes.delete(follower);
    this.awaited.get(follower)?.cancel();
    if (this.awaited.delete(follower)) this.#released();
  }
}
