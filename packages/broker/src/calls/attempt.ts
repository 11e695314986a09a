// Runs an async operation with a timeout and an abort signal.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";

/**
 * Watches a call in progress, and may end it early by calling `fail`, though not synchronously.
 * @returns a function that stops watching, and may be called twice.
 */
export type AttemptWatcher = (fail: (error: ClusterError) => void) => () => void;

/**
 * Runs `work` with a timeout and an abort signal. After either has ended the wait, the work may still take effect.
 * @throws REQUEST_TIMED_OUT after `timeoutMs`, the signal's reason, or the error from `work`.
 */
export function attempt<T>(
  clock: Clock,
  timeoutMs: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
  watcher?: AttemptWatcher,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(signal.reason);
    const own = new AbortController();
    const end = (reason: unknown) => {
      stop();
      own.abort(reason);
      reject(reason);
    };
    const abort = () => end(signal.reason);
    const timer = clock.setTimer(timeoutMs, () => {
      end(
        new ClusterError(
          "REQUEST_TIMED_OUT",
          `no response within ${timeoutMs} ms; whether the request took effect is unknown`,
        ),
      );
    });
    const unwatch = watcher?.(end);
    const stop = () => {
      unwatch?.();
      timer.cancel();
      signal.removeEventListener("abort", abort);
    };
    signal.addEventListener("abort", abort, { once: true });
    (async () => work(own.signal))().finally(stop).then(resolve, reject);
  });
}
