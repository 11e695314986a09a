// Debounces signals, since one Ctrl-C can be delivered more than once.

/**
 * A signal that repeats within this time is a duplicate, as when both the terminal and npm deliver one Ctrl-C.
 * Matches scripts/launch.mjs.
 */
export const repeatedSignalMs = 500;

export class SignalDebouncer {
  readonly #countedAtMs = new Map<NodeJS.Signals, number>();

  /**
   * Whether a signal is new, and not a duplicate of one that has just arrived.
   * @param nowMs monotonic time.
   */
  counts(signal: NodeJS.Signals, nowMs: number): boolean {
    if (nowMs - (this.#countedAtMs.get(signal) ?? Number.NEGATIVE_INFINITY) < repeatedSignalMs) return false;
    this.#countedAtMs.set(signal, nowMs);
    return true;
  }
}
