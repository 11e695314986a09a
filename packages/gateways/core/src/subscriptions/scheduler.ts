// Gives each subscription that has work one short step in turn, in time slices.

import { type Clock, stepBudgetMs } from "@varve/runtime";
import { FairQueue } from "../fairness/fair-queue.ts";

export interface Task {
  /** Does one time slice of work, and must not throw. Schedule the task again if it has more. */
  step(): void;
}

export class Scheduler {
  readonly #clock: Clock;
  readonly #due = new FairQueue<Task>();
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  schedule(holder: string, task: Task): void {
    this.#due.add(holder, task);
    this.#defer();
  }

  #defer(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#run());
  }

  #run(): void {
    const endMs = this.#clock.monotonicMs() + stepBudgetMs;
    // Only as many steps as there are tasks, so that the transports get to write in between.
    let steps = this.#due.size;
    for (const task of this.#due.drain()) {
      task.step();
      if (--steps === 0 || this.#clock.monotonicMs() >= endMs) break;
    }
    this.#isScheduled = false;
    if (this.#due.size > 0) this.#defer();
  }
}
