// Spreads a burst of small tasks over event loop turns, such as thousands of members that join at once.

import { type Clock, stepBudgetMs } from "@varve/runtime";

const queues = new WeakMap<Clock, StepQueue>();

/**
 * Runs tasks in order without blocking the event loop. A task starts at once, unless earlier ones have used up the
 * time budget of this event loop iteration.
 */
export class StepQueue {
  readonly #clock: Clock;
  #tasks: ((() => void) | undefined)[] = [];
  #next = 0;
  #spentMs = 0;
  #isBusy = false;

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the node's one task queue, so that all its coordinators share one time budget. */
  static of(clock: Clock): StepQueue {
    if (!queues.has(clock)) queues.set(clock, new StepQueue(clock));
    return queues.get(clock)!;
  }

  /** Queues a synchronous task. An error that it throws reaches the process boundary. */
  push(task: () => void): void {
    this.#tasks.push(task);
    if (!this.#isBusy) this.#drain();
  }

  /**
   * Queues an asynchronous task, and settles as it does. Only the part before its first await counts against the
   * time budget.
   */
  run<Result>(task: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve) => this.push(() => resolve(task())));
  }

  #drain(): void {
    const clock = this.#clock;
    this.#isBusy = true;
    while (this.#next < this.#tasks.length) {
      if (this.#spentMs >= stepBudgetMs) {
        this.#spentMs = 0;
        return clock.defer(() => this.#drain());
      }
      const task = this.#tasks[this.#next]!;
      this.#tasks[this.#next++] = undefined;
      const startMs = clock.monotonicMs();
      task();
      this.#spentMs += clock.monotonicMs() - startMs;
    }
    this.#tasks = [];
    this.#next = 0;
    this.#isBusy = false;
  }
}
