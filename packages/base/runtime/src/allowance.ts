// A limit that can shrink while the node is short of memory. See request-memory.ts.

/**
 * A limit that can shrink while the node is short of memory, and how much of it is in use. The owner keeps `held`
 * up to date, and compares it with `max` each time.
 */
export class Allowance {
  held = 0;
  /** How many streams or loops divide this limit equally. `share` is the part of each. */
  sharers = 0;
  readonly #max: number;
  readonly #available: (() => number) | undefined;

  /**
   * Creates a limit of `max`.
   * @param available returns a lower limit while memory is short.
   */
  constructor(max: number, available?: () => number) {
    this.#max = max;
    this.#available = available;
  }

  get max(): number {
    return this.#available === undefined ? this.#max : Math.min(this.#max, this.#available());
  }

  get share(): number {
    return Math.floor(this.max / Math.max(1, this.sharers));
  }
}
