// Which signals are a person's wish, where one key press can arrive as several.

/** Ctrl-C in a terminal arrives once from the terminal and once more from npm; a person's second one comes later. As in scripts/launch.mjs. */
export const repeatedSignalMs = 500;

/** Tells the signals that count from those that repeat the one before. */
export class Interruptions {
  readonly #countedAtMs = new Map<NodeJS.Signals, number>();

  /** @param nowMs of a clock that only goes forward. @returns false for a repetition. */
  counts(signal: NodeJS.Signals, nowMs: number): boolean {
    if (nowMs - (this.#countedAtMs.get(signal) ?? Number.NEGATIVE_INFINITY) < repeatedSignalMs) return false;
    this.#countedAtMs.set(signal, nowMs);
    return true;
  }
}
