// The jobs that this node's consumers held when they closed, each of which may have been the cause.
//
// The memory is only a hint. A node that does not know a suspect delivers it with other jobs, and learns of it
// when that consumer closes.

import type { HeldJob } from "./held-job.ts";
import { isolationMsMax, isolationMsMin, rotationMs, suspectsMax } from "./limits.ts";

/** The most consumer crashes that are remembered for one job that may have caused them. */
const crashesMax = 8;

/** One event in which a consumer closed with unacknowledged jobs. All of these jobs share this object. */
export interface Crash {
  /**
   * Whether one of the jobs that the consumer had when it crashed has been identified as the cause. The
   * crash then no longer counts against the other jobs.
   */
  isExplained: boolean;
}

/**
 * The history of a job that may be crashing its consumers (a poison job). A job comes under suspicion
 * when a consumer closes without having acknowledged it.
 */
export class Suspect {
  /** The latest consumer crashes during which this job was unacknowledged, newest first. */
  crashes: readonly Crash[] = [];
  /**
   * Evidence that this job crashes consumers. After a crash, the consumer's jobs are redelivered in
   * different batches; this is the latest crash of such a batch that contained this job. If that
   * happens a second time, the job is taken to be the cause.
   */
  separatedCrash: Crash | undefined;
  /** For how many milliseconds this suspect is tested as its consumer's only job, before the consumer gets others. */
  isolationMs: number = isolationMsMin;
  /**
   * Whether this suspect has been its consumer's only job for at least `rotationMs` without a crash. If so,
   * the other suspects are tested before it runs again.
   */
  hasRunAlone = false;
  /**
   * How often a consumer survived having this job alone, and then crashed soon after it got more jobs.
   * The job may still be the cause, if the consumer starts work only on a full batch.
   */
  batchCrashes = 0;

  /**
   * Records that one more consumer has closed without acknowledging this job, which may be crashing them.
   * That doubles the time for which the job is next tested alone, up to `rotationMs`.
   */
  abandoned(): void {
    if (this.isolationMs < rotationMs) this.isolationMs *= 2;
  }

  /**
   * Records an inconclusive test: the job ran alone for `isolationMs`, and its consumer neither acknowledged
   * it nor closed.
   */
  isolationTimedOut(): void {
    if (this.isolationMs < rotationMs) return;
    this.hasRunAlone = true;
    this.isolationMs = Math.min(2 * this.isolationMs, isolationMsMax);
  }
}

export class Suspects {
  /**
   * The suspects, in the order of their latest crashes. This node does not learn when another node finishes
   * such a job. So the oldest are evicted beyond `suspectsMax`, or the map would grow forever.
   */
  readonly #suspects = new Map<string, Suspect>();

  find(groupId: string, location: HeldJob): Suspect | undefined {
    return this.#suspects.get(keyOf(groupId, location));
  }

  /** Records that a consumer has closed without acknowledging this job, so the job may have crashed it. */
  add(groupId: string, location: HeldJob, crash: Crash): void {
    const key = keyOf(groupId, location);
    const known = this.#suspects.get(key);
    known?.abandoned();
    this.#suspects.delete(key);
    const suspect = known ?? new Suspect();
    suspect.crashes = [crash, ...suspect.crashes].slice(0, crashesMax);
    this.#suspects.set(key, suspect);
    if (this.#suspects.size > suspectsMax) this.#suspects.delete(this.#suspects.keys().next().value!);
  }

  delete(groupId: string, location: HeldJob): void {
    if (this.#suspects.size > 0) this.#suspects.delete(keyOf(groupId, location));
  }
}

function keyOf(groupId: string, { id, offset }: HeldJob): string {
  return `${id.topicId} ${id.partition} ${offset} ${groupId}`;
}
