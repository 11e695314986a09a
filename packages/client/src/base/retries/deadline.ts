// Timeouts and cancellation for promises.

import { type Clock, untilAborted, withTimeout } from "@varve/runtime";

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
    await untilAborted(result, trigger).catch(() => {});
    return await withDeadline(clock, graceMs, what, undefined, (signal) => untilAborted(result, signal));
  } finally {
    controller.abort();
  }
}
