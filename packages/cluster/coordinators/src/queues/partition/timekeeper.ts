// The times that a queue partition stores about itself: since when no worker has used it, and what
// keeps a backoff from growing when the wall clock steps back. Neither costs a write while workers poll.

import type { Instant } from "./instant.ts";
import type { JobStore } from "./job-store.ts";

/** How long no worker must have asked for jobs before a queue partition is recorded as idle. */
const idleAfterMs = 60_000;
/** The smallest backward jump of the wall clock for which the due times of retries are corrected. */
const clockStepMsMin = 1_000;

export class Timekeeper {
  readonly #store: JobStore;
  /**
   * When a worker last asked for jobs or, if none has since the queue was loaded, the time of the first
   * `advance`.
   */
  #usedAt: Instant | undefined;
  /** Wall time minus monotonic time at the last `advance`. A drop reveals that the wall clock was set back. */
  #wallOffsetMs: number | undefined;

  constructor(store: JobStore) {
    this.#store = store;
  }

  /**
   * Milliseconds since a worker last asked this partition for jobs. If no such request is known, counts
   * from when this leader loaded the queue.
   */
  idleMs(now: Instant): number {
    return Math.max(0, now.wallMs - (this.#store.bookkeeping.idleSinceMs || (this.#usedAt ?? now).wallMs));
  }

  /** Records that a worker has asked for jobs, so that the partition does not count as idle. */
  noteUse(now: Instant): void {
    this.#usedAt = now;
    if (this.#store.bookkeeping.idleSinceMs !== 0) this.#store.record({ idleSinceMs: 0 });
  }

  /**
   * Stores when a retry backoff began, so that a new leader whose clock is behind does not prolong the
   * backoff.
   */
  noteBackoff({ wallMs }: Instant): void {
    if (wallMs - this.#store.bookkeeping.backoffAtMs >= clockStepMsMin) this.#store.record({ backoffAtMs: wallMs });
  }

  advance(now: Instant): void {
    const store = this.#store;
    const { idleSinceMs, backoffAtMs } = store.bookkeeping;
    this.#usedAt ??= now;
    if (idleSinceMs === 0 && now.monotonicMs - this.#usedAt.monotonicMs >= idleAfterMs)
      store.record({ idleSinceMs: this.#usedAt.wallMs });
    // After a load, the last backoff shows a clock that is behind the previous leader's.
    const stepMs = (this.#wallOffsetMs === undefined ? backoffAtMs : now.monotonicMs + this.#wallOffsetMs) - now.wallMs;
    this.#wallOffsetMs = now.wallMs - now.monotonicMs;
    if (stepMs < clockStepMsMin) return;
    for (const offset of store.index.hastenRetries(stepMs)) store.touch(offset);
    for (const offset of store.packed.hastenRetries(stepMs)) store.touch(offset);
    store.record({ backoffAtMs: Math.max(0, backoffAtMs - stepMs) });
  }
}
