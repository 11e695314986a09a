// The jobs that this node's consumers held when they closed, each of which may have been the cause.
//
// The memory is only a hint. A node that does not know a suspect delivers it with other jobs, and learns of it
// when that consumer closes.

import type { HeldJob } from "./held-job.ts";
import { isolationMsMax, isolationMsMin, rotationMs, suspectsMax } from "./limits.ts";

/** The most consumer crashes that are remembered for one suspected poison job. */
const crashesMax = 8;

/** One event in which a consumer closed with unacknowledged jobs. All of these jobs share this object. */
export interface Crash {
  /** Whether one of the consumer's jobs has been blamed, so that this crash is no evidence against the others. */
  isExplained: boolean;
}

/** The history of a suspected poison job: a job that a consumer had not acknowledged when it closed. */
export class Suspect {
  /** The latest consumer crashes during which this job was unacknowledged, newest first. */
  crashes: readonly Crash[] = [];
  /** The latest consumer crash in which this job ran apart from all other jobs of its previous crash. */
  separatedCrash: Crash | undefined;
  /** How many milliseconds this job runs alone before its consumer gets other jobs again. */
  isolationMs: number = isolationMsMin;
  /**
   * Whether this job has run alone for at least `rotationMs` without a crash, so that other suspected jobs go
   * first.
   */
  hasRunAlone = false;
  /** How often a consumer survived running this job alone, and then closed soon after it got other jobs. */
  batchCrashes = 0;

  /**
   * Records that another consumer has closed while it held this job, which doubles the isolation time up to
   * `rotationMs`.
   */
  abandoned(): void {
    if (this.isolationMs < rotationMs) this.isolationMs *= 2;
  }

  /** Records that this job ran alone for `isolationMs`, and its consumer neither acknowledged it nor closed. */
  isolationTimedOut(): void {
    if (this.isolationMs < rotationMs) return;
    this.hasRunAlone = true;
    this.isolationMs = Math.min(2 * this.isolationMs, isolationMsMax);
  }
}

export class Suspects {
  /**
   * The suspected poison jobs, in the order of their latest crashes. Invariant: at most `suspectsMax`, because
   * a job that another node finishes is only ever removed by eviction.
   */
  readonly #suspects = new Map<string, Suspect>();

  find(groupId: string, location: HeldJob): Suspect | undefined {
    return this.#suspects.get(keyOf(groupId, location));
  }

  /** Records that a consumer has closed without acknowledging this job, which makes the job a suspect. */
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
