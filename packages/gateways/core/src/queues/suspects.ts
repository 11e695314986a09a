// The jobs that this node's consumers held when they closed, each of which may have been the cause.
//
// The memory is only a hint. A node that does not know a suspect delivers it with other jobs, and learns of it
// when that consumer closes.

import type { HeldJob } from "./held-job.ts";
import { isolationMsMax, isolationMsMin, rotationMs, suspectsMax } from "./limits.ts";

/** The crashes that are remembered for one suspect. */
const crashesMax = 8;

/** One closing of a consumer. The jobs that it held share this object. */
export interface Crash {
  /** One of the jobs has been blamed, so this crash is no evidence against the others. */
  isExplained: boolean;
}

export class Suspect {
  /** The latest crashes that the job was in, the newest first. */
  crashes: readonly Crash[] = [];
  /** The job's last crash in which it had no neighbour from the crash before. */
  separatedCrash: Crash | undefined;
  /** How long its consumer gets no other job. */
  isolationMs: number = isolationMsMin;
  /** It has run alone for long without a crash, so the other suspects go first. */
  hasHadTurn = false;
  /** How often its consumer outlasted a long turn with it, and closed soon after getting other jobs. */
  batchCrashes = 0;

  /** Another consumer has closed while it held the job. */
  abandoned(): void {
    if (this.isolationMs < rotationMs) this.isolationMs *= 2;
  }

  /** Its consumer has neither settled it nor closed within `isolationMs`. */
  outlastedIsolation(): void {
    if (this.isolationMs < rotationMs) return;
    this.hasHadTurn = true;
    this.isolationMs = Math.min(2 * this.isolationMs, isolationMsMax);
  }
}

export class Suspects {
  /** The least recently abandoned first. Jobs that another node has finished stay until they are evicted. */
  readonly #suspects = new Map<string, Suspect>();

  find(groupId: string, location: HeldJob): Suspect | undefined {
    return this.#suspects.get(keyOf(groupId, location));
  }

  /** Records that the job's consumer has closed. */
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
