// A seeded PRNG (sfc32), split into named streams so that an extra draw in one does not affect
// others.

import { hashText } from "@varve/model";

const warmUpRounds = 12;

/** A deterministic random number generator. The same seed and name give the same sequence. */
export class Random {
  readonly #root: number;
  readonly #name: string;
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /**
   * Creates a generator from a seed and a name.
   * @param seed an integer; all of its 53 bits count.
   */
  constructor(seed: number, name = "") {
    this.#root = seed;
    this.#name = name;
    this.#a = hashText(name) | 0;
    this.#b = seed | 0;
    this.#c = Math.floor(seed / 0x1_0000_0000) | 0;
    for (let round = 0; round < warmUpRounds; round++) this.u32();
  }

  /** Derives a named generator, whose sequence is independent of earlier draws from this one. */
  stream(name: string): Random {
    return new Random(this.#root, `${this.#name}/${name}`);
  }

  /** Draws a uniform integer in [0, 2^32). Source: PractRand, sfc32. */
  u32(): number {
    const sum = (((this.#a + this.#b) | 0) + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  /** Draws a uniform number in [0, 1), in steps of 2^-32. */
  fraction(): number {
    return this.u32() / 0x1_0000_0000;
  }

  /** Draws a uniform integer in [0, limit); `limit` is 1 to 2^32. */
  below(limit: number): number {
    return Math.floor(this.fraction() * limit);
  }

  /** Draws a uniform integer in [min, max]. */
  integer(min: number, max: number): number {
    return min + this.below(max - min + 1);
  }

  /**
   * Returns true with the given probability. It consumes no randomness at 0 or 1, so a disabled fault does not
   * affect other faults.
   */
  chance(probability: number): boolean {
    if (probability <= 0) return false;
    return probability >= 1 || this.fraction() < probability;
  }

  /** Draws an exponentially distributed number, capped at 20 times the mean. */
  exponential(mean: number): number {
    return mean <= 0 ? 0 : Math.min(20, -Math.log(1 - this.fraction())) * mean;
  }

  /** Picks a random element of `values`, which must not be empty. */
  pick<Value>(values: readonly Value[]): Value {
    return values[this.below(values.length)] as Value;
  }

  /** Shuffles in place (Fisher and Yates) and returns its argument. */
  shuffle<Value>(values: Value[]): Value[] {
    for (let last = values.length - 1; last > 0; last--) {
      const other = this.below(last + 1);
      const held = values[last] as Value;
      values[last] = values[other] as Value;
      values[other] = held;
    }
    return values;
  }
}
