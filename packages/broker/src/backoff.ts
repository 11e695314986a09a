// Capped exponential backoff, with jitter so that brokers do not retry in step.

import type { Entropy } from "@varve/runtime";

export class Backoff {
  readonly #entropy: Entropy;
  readonly #firstMs: number;
  readonly #maxMs: number;
  #baseMs: number;

  constructor(entropy: Entropy, firstMs: number, maxMs: number) {
    this.#entropy = entropy;
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
    this.#baseMs = firstMs;
  }

  /** Returns 50-100% of the base delay in milliseconds, then doubles the base. */
  next(): number {
    const baseMs = this.#baseMs;
    this.#baseMs = Math.min(2 * baseMs, this.#maxMs);
    return baseMs * (0.5 + this.#entropy.u32() / 2 ** 33);
  }

  reset(): void {
    this.#baseMs = this.#firstMs;
  }
}
