// The times that a queue partition stores about itself: since when no worker has used it, and what
// keeps a backoff from growing when the wall clock steps back. Neither costs a write while workers poll.

import { blockScanJobs, stepJobs } from "../limits.ts";
import type { Instant } from "./instant.ts";
import { blockOf, blockOffsets, type Job } from "./job-rows.ts";
import type { JobStore } from "./job-store.ts";

/** How long no worker must have asked for jobs before a queue partition is recorded as idle. */
const idleAfterMs = 60_000;
/** The smallest backward jump of the wall clock for which the due times of retries are corrected. */
const clockStepMsMin = 1_000;

/** A pass that moves the due times of all retries earlier, because the wall clock has stepped back. */
interface Correction {
  readonly byMs: number;
  nextBlock: number;
}

export class Timekeeper {
  readonly #store: JobStore;
  /**
   * When a worker last asked for jobs or, if none has since the queue was loaded, the time of the first
   * `advance`.
   */
  #usedAt: Instant | undefined;
  /** Wall time minus monotonic time at the last `advance`. A drop reveals that the wall clock was set back. */
  #wallOffsetMs: number | undefined;
  readonly #corrections: Correction[] = [];

  constructor(store: JobStore) {
    this.#store = store;
  }

  /**
   * Whether retries' due times are still being corrected after the wall clock has stepped back. `advance`
   * continues that work.
   */
  get isCorrecting(): boolean {
    return this.#corrections.length > 0;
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

  /** Records since when the partition is idle, ahead of the usual time. The next load could not tell. */
  noteIdle(now: Instant): void {
    if (this.#store.bookkeeping.idleSinceMs === 0) this.#store.record({ idleSinceMs: (this.#usedAt ?? now).wallMs });
  }

  /**
   * Stores when a retry backoff began, so that a new leader whose clock is behind does not prolong the backoff.
   * @returns the due time to give the job. If due times are being corrected for a step of the clock, it includes
   * the amount that will be subtracted from it.
   */
  startBackoff({ offset, deliveryCount }: Job, waitMs: number, { wallMs }: Instant): number {
    if (wallMs - this.#store.bookkeeping.backoffAtMs >= clockStepMsMin) this.#store.record({ backoffAtMs: wallMs });
    let dueMs = wallMs + waitMs;
    for (const { byMs, nextBlock } of this.#corrections)
      if (deliveryCount > 0 && nextBlock <= blockOf(offset)) dueMs += byMs;
    return dueMs;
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
    if (stepMs >= clockStepMsMin) {
      this.#corrections.push({ byMs: stepMs, nextBlock: 0 });
      store.record({ backoffAtMs: Math.max(0, backoffAtMs - stepMs) });
    }
    if (this.isCorrecting) this.#correct(this.#corrections[0]!);
  }

  /** Moves the due times of a bounded number of retries earlier, after the wall clock has stepped back. */
  #correct(correction: Correction): void {
    const { index, packed } = this.#store;
    const { byMs } = correction;
    for (let cost = 0; cost < stepJobs;) {
      const block = Math.min(index.table.nextBlock(correction.nextBlock), packed.nextBlock(correction.nextBlock));
      if (block === Infinity) return void this.#corrections.shift();
      const changed = index.hastenRetries(block, byMs) + packed.hastenRetries(block, byMs);
      if (changed > 0) this.#store.touch(block * blockOffsets);
      correction.nextBlock = block + 1;
      cost += Math.max(changed, blockScanJobs);
    }
  }
}
