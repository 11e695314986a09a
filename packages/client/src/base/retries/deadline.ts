// Timeouts and cancellation for promises.

import { type Clock, onAbort, withTimeout } from "@varve/runtime";

/**
 * Runs `work` with a time limit.
 * @param work must settle promptly after its signal aborts.
 * @throws the signal's reason; REQUEST_TIMED_OUT after `timeoutMs`; any error from `work`.
 */
export function withDeadline<T>(
  clock: Clock,
  timeoutMs: number,
  what: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return withTimeout(clock, timeoutMs, `${what}: timed out after ${Math.round(timeoutMs)} ms`, signal, work);
}

/** Settles like `promise`, or rejects when the signal aborts. The underlying work continues. */
export function abandonable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    promise.then(resolve, reject).finally(onAbort(signal, abort));
  });
}

/** Runs `work` without a time limit until `trigger` aborts, and for at most `graceMs` more. */
export async function withGrace<T>(
  clock: Clock,
  trigger: AbortSignal,
  graceMs: number,
  what: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const result = work(controller.signal);
  try {
    await abandonable(result, trigger).catch(() => {});
    return await withDeadline(clock, graceMs, what, undefined, (signal) => abandonable(result, signal));
  } finally {
    controller.abort();
  }
}
