// Remembers a tiered partition's latest failed remote read for health, and logs when the store starts to fail reads.

import type { Clock, Logger } from "@varve/runtime";
import type { ReadFailure } from "@varve/tiered";

/**
 * Health reports a failed read for this long, or until the end of a pause that the store has asked for. It outlasts
 * the 75 s that the next read takes to fail if the store does not respond.
 */
const reportMs = 90_000;

export class ReadStatus {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #last: { readonly failure: ReadFailure; readonly atMs: number } | undefined;
  /** Until this monotonic time, a failure of the store belongs to an outage that has been logged. */
  #loggedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  get failure(): ReadFailure | undefined {
    if (this.#last === undefined) return undefined;
    const { failure, atMs } = this.#last;
    return this.#clock.monotonicMs() - atMs < Math.max(reportMs, failure.pauseLeftMs) ? failure : undefined;
  }

  /** Records the outcome of a remote read: its failure, or undefined for a success. */
  note(failure: ReadFailure | undefined): void {
    if (failure === undefined) this.#noteSuccess();
    else this.#noteFailure(failure);
  }

  /** Clears an earlier failure. But only time clears a corrupt object, and a read during a pause came from the cache. */
  #noteSuccess(): void {
    if (this.#last === undefined) return;
    const { failure, atMs } = this.#last;
    const isPaused = this.#clock.monotonicMs() - atMs < failure.pauseLeftMs;
    if (failure.code !== "CORRUPT_MESSAGE" && !isPaused) this.#last = undefined;
  }

  #noteFailure(failure: ReadFailure): void {
    const atMs = this.#clock.monotonicMs();
    this.#last = { failure, atMs };
    const { code, message: reason } = failure;
    if (code !== "KAFKA_STORAGE_ERROR") return;
    if (atMs >= this.#loggedUntilMs) this.#logger.warn("tiered storage cannot read remote segments", { code, reason });
    this.#loggedUntilMs = atMs + reportMs;
  }
}
