// Long work in steps: what concerns thousands of partitions lets requests through whenever it has held the loop for its budget.

import { type Clock, stepBudgetMs, turn } from "./clock.ts";

/** Several may work in the same steps: they share the budget, and rest together. */
export class Steps {
  readonly #clock: Clock;
  #endMs: number;
  #resting: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + stepBudgetMs;
  }

  /** Whether `rest` is due. */
  get isOver(): boolean {
    return this.#clock.monotonicMs() >= this.#endMs;
  }

  /** Resolves when other work has had its turn; the next step begins. */
  rest(): Promise<void> {
    this.#resting ??= turn(this.#clock).then(() => {
      this.#resting = undefined;
      this.#endMs = this.#clock.monotonicMs() + stepBudgetMs;
    });
    return this.#resting;
  }
}
