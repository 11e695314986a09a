// Gives each subscription that has work one short step in turn, in time slices.

import { type Clock, stepBudgetMs } from "@varve/runtime";

export interface Task {
  /** Must not throw. Schedule the task again if it has more work. */
  step(): void;
}

export class Scheduler {
  readonly #clock: Clock;
  /** In the order of their turns. */
  readonly #due = new Set<Task>();
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  schedule(task: Task): void {
    this.#due.add(task);
    this.#defer();
  }

  #defer(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#run());
  }

  #run(): void {
    const endMs = this.#clock.monotonicMs() + stepBudgetMs;
    // One step each at most, so that the transports write before a task runs again.
    let steps = this.#due.size;
    for (const task of this.#due) {
      this.#due.delete(task);
      task.step();
      if (--steps === 0 || this.#clock.monotonicMs() >= endMs) break;
    }
    this.#isScheduled = false;
    if (this.#due.size > 0) this.#defer();
  }
}
