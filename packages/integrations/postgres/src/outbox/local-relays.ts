// Connects an outbox's writers with its relays in the same process.

import type { Varve } from "@varve/client";
import { Scope, sleep } from "../base/signals.ts";

/** The bounds of an idle relay's poll interval, which is a tenth of the time since the last row. */
const pollMs = { min: 2, max: 1_000 };

export class LocalRelays {
  /** The client of the relay that was started last. */
  varve: Varve | undefined;
  #addedMs = Number.NEGATIVE_INFINITY;
  readonly #sleepers = new Set<Scope>();

  /** Makes the relays poll often again. The row is not committed yet, so one poll would not be enough. */
  noteAdded(): void {
    this.#addedMs = performance.now();
    for (const sleeper of this.#sleepers) sleeper.abort();
  }

  /**
   * Waits until an idle relay should poll again.
   * @param sentMs when the relay last found a row, by `performance.now`.
   * @param restMs the shortest wait.
   */
  async waitForPoll(sentMs: number, restMs: number, signal: AbortSignal): Promise<void> {
    const startMs = performance.now();
    await sleep(Math.max(pollMs.min, restMs), signal);
    const intervalMs = Math.min(pollMs.max, (startMs - Math.max(sentMs, this.#addedMs)) / 10);
    const remainingMs = startMs + intervalMs - performance.now();
    if (remainingMs < 1) return;
    using sleeper = new Scope(signal);
    this.#sleepers.add(sleeper);
    await sleep(remainingMs, sleeper.signal).catch(() => {});
    this.#sleepers.delete(sleeper);
    signal.throwIfAborted();
  }
}
