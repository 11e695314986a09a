// Capped exponential backoff, with jitter so that clients do not retry in lockstep.

import type { Entropy } from "@varve/runtime";

const jitter = 0.2;
/** Enough to reach any cap. */
const doublingsMax = 20;

export class Backoff {
  readonly #entropy: Entropy;
  readonly #firstMs: number;
  readonly #maxMs: number;

  constructor(entropy: Entropy, firstMs: number, maxMs: number) {
    this.#entropy = entropy;
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
  }

  /** @param failures consecutive failures, at least 1. */
  delayMs(failures: number): number {
    return withJitter(this.#entropy, Math.min(this.#maxMs, this.#firstMs * 2 ** Math.min(failures - 1, doublingsMax)));
  }
}

export function withJitter(entropy: Entropy, delayMs: number): number {
  return delayMs * (1 - jitter + 2 * jitter * (entropy.u32() / 2 ** 32));
}
