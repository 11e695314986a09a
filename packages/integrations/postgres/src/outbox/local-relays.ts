// Connects an outbox's writers with its relays in the same process.

import type { Varve } from "@varve/client";
import { sleep } from "../base/signals.ts";

/** The bounds of an idle relay's poll interval, which is a tenth of the time since the last row. */
const pollMs = { min: 2, max: 1_000 };
/** After an empty poll that took longer, the database rests even if a transaction ends. */
const slowPollMs = 10;

export class LocalRelays {
  /** The client of the relay that was started last. */
  varve: Varve | undefined;
  #addedMs = Number.NEGATIVE_INFINITY;
  /** Whether a transaction that added rows has ended since the last wait. */
  #hasEnded = false;
  readonly #sleepers = new Set<() => void>();

  /** Makes the relays poll often again. The row is not committed yet, so one poll would not be enough. */
  noteAdded(): void {
    this.#addedMs = performance.now();
    this.#wake();
  }

  /** Makes the relays poll at once, since a transaction that added rows has ended. */
  readonly noteEnded = (): void => {
    this.#hasEnded = true;
    this.#wake();
  };

  /**
   * Waits until an idle relay should poll again.
   * @param sentMs when the relay last found a row, by `performance.now`.
   * @param restMs how long its last poll took. It waits at least as long, unless that poll was quick and may have
   * missed a commit.
   */
  async waitForPoll(sentMs: number, restMs: number, signal: AbortSignal): Promise<void> {
    const startMs = performance.now();
    if (restMs > slowPollMs) await sleep(restMs, signal);
    while (!this.#hasEnded) {
      const idleMs = startMs - Math.max(sentMs, this.#addedMs);
      const intervalMs = Math.max(pollMs.min, restMs, Math.min(pollMs.max, idleMs / 10));
      const remainingMs = startMs + intervalMs - performance.now();
      if (remainingMs < 1 || !(await this.#sleep(remainingMs, signal))) break;
    }
    this.#hasEnded = false;
  }

  /** @returns whether a writer has ended the sleep. */
  async #sleep(durationMs: number, signal: AbortSignal): Promise<boolean> {
    signal.throwIfAborted();
    // An aborted `sleep` would build an error, with its stack, for each row.
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const wake = () => resolve(true);
    const timer = setTimeout(resolve, durationMs, false);
    this.#sleepers.add(wake);
    signal.addEventListener("abort", wake);
    const isWoken = await promise;
    clearTimeout(timer);
    this.#sleepers.delete(wake);
    signal.removeEventListener("abort", wake);
    signal.throwIfAborted();
    return isWoken;
  }

  #wake(): void {
    for (const wake of this.#sleepers) wake();
  }
}
