// Limits the time of SDK calls that would otherwise wait for as long as an outage lasts.

import { ClusterError } from "@varve/model";

/**
 * Runs `work` under a time limit.
 * @param work must settle promptly after its signal aborts.
 * @throws {ClusterError} REQUEST_TIMED_OUT; the signal's reason.
 */
export async function withinDeadline<Result>(
  durationMs: number,
  what: string,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  const within = new AbortController();
  const abort = () => within.abort(signal.reason);
  const timer = setTimeout(
    () => within.abort(new ClusterError("REQUEST_TIMED_OUT", `${what} took longer than ${durationMs} ms`)),
    durationMs,
  );
  signal.addEventListener("abort", abort);
  try {
    return await work(within.signal);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", abort);
  }
}
