// The appends that are waiting for a committer to make progress. They share one promise.

import type { JournalMetrics } from "./journal-metrics.ts";

export class CapacityWaiters {
  readonly #metrics: JournalMetrics;
  #promise: Promise<void> | undefined;
  #resolve: (() => void) | undefined;

  constructor(metrics: JournalMetrics) {
    this.#metrics = metrics;
  }

  /** Returns a promise for an append that is waiting for journal capacity. It resolves at the next `notify`. */
  wait(): Promise<void> {
    this.#promise ??= new Promise<void>((resolve) => {
      this.#resolve = resolve;
      this.#metrics.capacityWaits.add(1);
    });
    return this.#promise;
  }

  notify(): void {
    this.#resolve?.();
    this.#resolve = undefined;
    this.#promise = undefined;
  }
}
