// A long computation as a generator, so that pure code can leave the scheduling to its caller.

/**
 * A long computation as a generator, which yields wherever the caller may let the event loop run.
 */
export type Steps<Result = void> = Generator<void, Result, void>;

/** Runs a stepwise computation to its end synchronously, and returns its result. */
export function runAtOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
