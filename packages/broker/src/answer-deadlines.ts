// Expires pending requests in one periodic sweep. Most writes finish in about a millisecond, so a
// timer per request would be wasteful.

import type { Clock, Timer } from "@varve/runtime";

export interface Waiting {
  readonly deadlineMs: number;
  /** Called once if the request is still pending after its deadline. */
  expire(): void;
}

/** A request may expire up to this much late. */
export const sweepIntervalMs = 100;

export class AnswerDeadlines {
  readonly #clock: Clock;
  readonly #waiting = new Set<Waiting>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#waiting.size;
  }

  add(waiting: Waiting): void {
    this.#waiting.add(waiting);
    this.#timer ??= this.#clock.setTimer(sweepIntervalMs, () => this.#sweep());
  }

  remove(waiting: Waiting): void {
    this.#waiting.delete(waiting);
  }

  /** Expires all pending requests. */
  close(): void {
    this.#timer?.cancel();
    for (const waiting of [...this.#waiting]) waiting.expire();
    this.#waiting.clear();
  }

  #sweep(): void {
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    for (const waiting of [...this.#waiting]) {
      if (waiting.deadlineMs > nowMs) continue;
      this.#waiting.delete(waiting);
      waiting.expire();
    }
    if (this.#waiting.size > 0) this.#timer = this.#clock.setTimer(sweepIntervalMs, () => this.#sweep());
  }
}
