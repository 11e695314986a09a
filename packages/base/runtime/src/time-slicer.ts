// Time slicing for long tasks, such as a loop over thousands of partitions, so requests are not
// starved.

import type { Steps } from "@varve/model";
import { type Clock, stepBudgetMs, turn } from "./clock.ts";

const itemsPerClockCheck = 64;

/**
 * Tells long tasks when to yield to the event loop. Tasks that share an instance share its time budget and yield
 * together.
 */
export class TimeSlicer {
  readonly #clock: Clock;
  #endMs: number;
  #yielding: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + stepBudgetMs;
  }

  /** Whether the budget is spent and the caller should yield. */
  get shouldYield(): boolean {
    return this.#clock.monotonicMs() >= this.#endMs;
  }

  /** Whether the time budget is spent, for a caller that has just read the monotonic clock. */
  shouldYieldAt(nowMs: number): boolean {
    return nowMs >= this.#endMs;
  }

  /** Runs `steps` to their end, and yields whenever the budget is spent. */
  async finish<Result>(steps: Steps<Result>): Promise<Result> {
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      if (this.shouldYield) await this.yieldNow();
    }
  }

  /** Yields to the event loop, then starts a new budget. */
  yieldNow(): Promise<void> {
    this.#yielding ??= turn(this.#clock).then(() => {
      this.#yielding = undefined;
      this.#endMs = this.#clock.monotonicMs() + stepBudgetMs;
    });
    return this.#yielding;
  }
}

/**
 * Visits the items in order, yielding between time slices. The first slice runs synchronously.
 * @param shouldStop is checked before each item.
 */
export async function forEachInSlices<Item>(
  clock: Clock,
  items: Iterable<Item>,
  visit: (item: Item) => void,
  shouldStop?: () => boolean,
): Promise<void> {
  const slicer = new TimeSlicer(clock);
  let count = 0;
  for (const item of items) {
    if (shouldStop?.() === true) return;
    visit(item);
    if (++count % itemsPerClockCheck === 0 && slicer.shouldYield) await slicer.yieldNow();
  }
}
