// The clock port. Other packages read time only through it, so that the simulator can control time.

export interface Timer {
  /** Prevents the callback from running. Idempotent. */
  cancel(): void;
}

export interface Clock {
  /** Milliseconds since the Unix epoch, an integer. May jump either way; for timestamps only. */
  wallMs(): number;
  /** Fractional milliseconds from an arbitrary origin. Never decreases; for durations and deadlines. */
  monotonicMs(): number;
  /** Runs `callback` once, after at least `delayMs`. A pending timer keeps the process alive. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Runs `callback` after ready I/O has been handled, like `setImmediate`. */
  defer(callback: () => void): void;
  /**
   * Reads the machine's own wall time, without the correction that a server applies to `wallMs` if the machine's
   * clock is wrong. Only a server's clock has this method.
   */
  machineMs?(): number;
  /**
   * Returns the wall time by which to delete data for its age. Only a server's clock has this method; see
   * `deletionTimeMs`.
   */
  deletionMs?(): number;
  /**
   * Whether the machine's clock has just jumped, and `wallMs` ignores that until other nodes have been asked. Only
   * a server's clock has this.
   */
  readonly hasPendingLeap?: boolean;
}

/** The machine's own wall time, as in the modification times of files. A server's `wallMs` differs if it is wrong. */
export function machineTimeMs(clock: Clock): number {
  return clock.machineMs?.() ?? clock.wallMs();
}

/** The wall time by which to delete data for its age. It is earlier than `wallMs` while that may be ahead. */
export function deletionTimeMs(clock: Clock): number {
  return clock.deletionMs?.() ?? clock.wallMs();
}

/** Resolves after `delayMs`. @throws the signal's reason, at once when it aborts. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const timer = clock.setTimer(delayMs, () => {
      signal?.removeEventListener("abort", abort);
      resolve();
    });
    const abort = () => {
      timer.cancel();
      reject(signal?.reason);
    };
    signal?.addEventListener("abort", abort, { once: true });
  });
}

/**
 * Returns the delay until the next tick of a periodic timer. Ticks fall on multiples of their interval, so that the
 * timers of a process share its wake-ups. The delay is within half an interval of `intervalMs`.
 */
export function untilTickMs(clock: Clock, intervalMs: number): number {
  const nowMs = clock.monotonicMs();
  return (Math.round(nowMs / intervalMs) + 1) * intervalMs - nowMs;
}

/** The interval of the wake-ups that a server has in any case, for Raft's ticks. */
const wakeUpMs = 50;

/**
 * Shortens the delay of a background check by less than 50 ms, so that it shares a wake-up with other timers. Unlike
 * with `untilTickMs`, the check is never later, and many checks with one interval stay spread over it. A delay that
 * is short or no multiple of 50 ms is returned unchanged.
 */
export function alignedDelayMs(clock: Clock, delayMs: number): number {
  if (delayMs <= wakeUpMs || delayMs % wakeUpMs !== 0) return delayMs;
  return delayMs - (clock.monotonicMs() % wakeUpMs);
}

/** How long a long-running task may block the event loop before it yields. */
export const stepBudgetMs = 2;

/** Yields to the event loop. Long-running tasks await it every `stepBudgetMs`. */
export function turn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}
