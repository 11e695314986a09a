// Capped exponential backoff, with jitter so that callers do not retry in lockstep.

import type { Entropy } from "./entropy.ts";

/** A delay is multiplied by a random factor from `min` to `min + spread`. */
export interface Jitter {
  readonly min: number;
  readonly spread: number;
}

/** A jitter of ±20%, as in Kafka's clients. */
const centeredJitter: Jitter = { min: 0.8, spread: 0.4 };
/** A jitter that shortens a delay to 50-100%, so that none exceeds the cap. */
export const shorteningJitter: Jitter = { min: 0.5, spread: 0.5 };
/** The most times that a backoff is doubled, which is enough to reach any cap. */
const doublingsMax = 20;

export class Backoff {
  readonly #entropy: Entropy;
  readonly #firstMs: number;
  readonly #maxMs: number;
  readonly #jitter: Jitter;

  constructor(entropy: Entropy, firstMs: number, maxMs: number, jitter: Jitter = centeredJitter) {
    this.#entropy = entropy;
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
    this.#jitter = jitter;
  }

  /**
   * Returns the delay before the next retry.
   * @param failures consecutive failures, at least 1.
   */
  delayMs(failures: number): number {
    return withJitter(this.#entropy, doubledMs(this.#firstMs, this.#maxMs, failures), this.#jitter);
  }
}

/** Creates a capped exponential backoff without jitter. */
export function exactBackoff(firstMs: number, maxMs: number): Pick<Backoff, "delayMs"> {
  return { delayMs: (failures) => doubledMs(firstMs, maxMs, failures) };
}

function doubledMs(firstMs: number, maxMs: number, failures: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(failures - 1, doublingsMax));
}

export function withJitter(entropy: Entropy, delayMs: number, { min, spread }: Jitter = centeredJitter): number {
  return delayMs * (min + spread * (entropy.u32() / 2 ** 32));
}
