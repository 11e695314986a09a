// Schedules operations at a fixed rate, regardless of responses. Measuring latency from the
// scheduled time rather than the send time avoids coordinated omission.

export class OpenLoop {
  readonly #startMs: number;
  readonly #intervalMs: number;
  #taken = 0;

  /**
   * Creates a schedule of operations at a fixed rate.
   * @param startMs when the first operation is due.
   * @param perSecond above zero.
   */
  constructor(startMs: number, perSecond: number) {
    this.#startMs = startMs;
    this.#intervalMs = 1_000 / perSecond;
  }

  /** When the next operation of the fixed-rate schedule is due. */
  get nextMs(): number {
    return this.#startMs + this.#taken * this.#intervalMs;
  }

  /**
   * Takes the next operation off the fixed-rate schedule, if it is due.
   * @returns its scheduled time, or undefined if it is not due yet.
   */
  take(nowMs: number): number | undefined {
    const dueMs = this.nextMs;
    if (dueMs > nowMs) return undefined;
    this.#taken += 1;
    return dueMs;
  }
}
