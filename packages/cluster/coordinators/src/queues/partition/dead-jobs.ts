// The jobs of a partition that wait for their dead letters.

import type { Acknowledgements } from "./acknowledgements.ts";
import type { LetterTarget } from "./dead-letter.ts";
import type { JobEndings } from "./job-endings.ts";
import type { JobFailure } from "./job-failures.ts";
import type { JobStore } from "./job-store.ts";

export interface DeadJob extends JobFailure {
  readonly offset: number;
  readonly deliveryCount: number;
}

export class DeadJobs {
  readonly #store: JobStore;
  readonly #endings: JobEndings;
  readonly #acks: Acknowledgements;

  constructor(store: JobStore, endings: JobEndings, acks: Acknowledgements) {
    this.#store = store;
    this.#endings = endings;
    this.#acks = acks;
  }

  /** Up to `limit` failed jobs, in the order in which their dead letters are to be written. */
  first(limit: number): DeadJob[] {
    const { dead, table } = this.#store.index;
    const jobs: DeadJob[] = [];
    for (const offset of dead.offsets()) {
      const { cause, stack, target } = dead.get(offset)!;
      const { deliveryCount } = table.get(offset)!;
      if (jobs.push({ offset, cause, stack, ...(target && { target }), deliveryCount }) === limit) break;
    }
    return jobs;
  }

  /**
   * Records where these jobs' dead letters will be sent, so that a retry can look for them there. Skips
   * jobs that are no longer dead.
   */
  setLetterTarget(offsets: readonly number[], target: LetterTarget): void {
    for (const offset of offsets) if (this.#store.index.dead.setTarget(offset, target)) this.#store.touch(offset);
  }

  /**
   * Moves a failed job to the end of those that wait for their dead letters, so that a letter which cannot be
   * stored does not block the others.
   */
  postpone(offset: number): void {
    this.#store.index.dead.postpone(offset);
  }

  /**
   * Removes a failed job whose dead letter was stored or given up.
   * @returns false if the job is no longer dead, as after a reset.
   */
  finish(offset: number, ending: "deadLettered" | "dropped"): boolean {
    if (this.#store.index.dead.get(offset) === undefined) return false;
    const job = this.#store.index.table.get(offset)!;
    this.#acks.noteFailed(job);
    this.#endings.finish(job, ending);
    this.#endings.count(ending, 1);
    return true;
  }
}
