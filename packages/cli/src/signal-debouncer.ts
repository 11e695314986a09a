// Debounces signals, since one Ctrl-C can be delivered more than once.

/** The terminal and npm both deliver a Ctrl-C within this time. Matches scripts/launch.mjs. */
export const repeatedSignalMs = 500;

export class SignalDebouncer {
  readonly #countedAtMs = new Map<NodeJS.Signals, number>();

  /**
   * @param nowMs monotonic time.
   * @returns false for a duplicate.
   */
  counts(signal: NodeJS.Signals, nowMs: number): boolean {
    if (nowMs - (this.#countedAtMs.get(signal) ?? Number.NEGATIVE_INFINITY) < repeatedSignalMs) return false;
    this.#countedAtMs.set(signal, nowMs);
    return true;
  }
}
