// The times that a queue partition stores about itself: since when no worker has used it, and what
// keeps a backoff from growing when the wall clock steps back. Neither costs a write while workers poll.

import type { Instant } from "./instant.ts";
import type { JobStore } from "./job-store.ts";

/** Without a request for this long, a partition is idle. */
const idleAfterMs = 60_000;
/** Smaller steps of the wall clock are ignored. */
const clockStepMsMin = 1_000;

export class Timekeeper {
  readonly #store: JobStore;
  /** The last request, or else the first `advance`. */
  #usedAt: Instant | undefined;
  /** Wall time less monotonic time, at the last `advance`. */
  #wallOffsetMs: number | undefined;

  constructor(store: JobStore) {
    this.#store = store;
  }

  /** Since a worker last asked for jobs. If the previous leader was still serving one, since the load. */
  idleMs(now: Instant): number {
    return Math.max(0, now.wallMs - (this.#store.history.idleSinceMs || (this.#usedAt ?? now).wallMs));
  }

  /** A worker has asked for jobs. */
  noteUse(now: Instant): void {
    this.#usedAt = now;
    if (this.#store.history.idleSinceMs !== 0) this.#store.record({ idleSinceMs: 0 });
  }

  /** A job has begun a backoff. */
  noteBackoff({ wallMs }: Instant): void {
    if (wallMs - this.#store.history.backoffAtMs >= clockStepMsMin) this.#store.record({ backoffAtMs: wallMs });
  }

  advance(now: Instant): void {
    const store = this.#store;
    const { idleSinceMs, backoffAtMs } = store.history;
    this.#usedAt ??= now;
    if (idleSinceMs === 0 && now.monotonicMs - this.#usedAt.monotonicMs >= idleAfterMs)
      store.record({ idleSinceMs: this.#usedAt.wallMs });
    // After a load, the last backoff shows a clock that is behind the previous leader's.
    const stepMs = (this.#wallOffsetMs === undefined ? backoffAtMs : now.monotonicMs + this.#wallOffsetMs) - now.wallMs;
    this.#wallOffsetMs = now.wallMs - now.monotonicMs;
    if (stepMs < clockStepMsMin) return;
    for (const offset of store.index.hastenRetries(stepMs)) store.touch(offset);
    store.record({ backoffAtMs: Math.max(0, backoffAtMs - stepMs) });
  }
}
