// Holds back a stream of updates, each of which replaces the one before, until a precondition is met.

/**
 * Wraps `apply` so that updates are held back until `prepare` has resolved. Of the updates that arrive during the
 * wait, only the last is applied.
 * @param prepare runs at the first update. It returns undefined if there is nothing to wait for, and never
 * rejects.
 */
export function holdUntil<Update extends readonly unknown[]>(
  prepare: () => Promise<void> | undefined,
  apply: (...update: Update) => void,
  signal: AbortSignal,
): (...update: Update) => void {
  let isFirst = true;
  let held: Update | undefined;
  return (...update) => {
    const prepared = isFirst ? prepare() : undefined;
    isFirst = false;
    if (prepared === undefined && held === undefined) return apply(...update);
    held = update;
    void prepared?.then(() => {
      const last = held!;
      held = undefined;
      if (!signal.aborted) apply(...last);
    });
  };
}
