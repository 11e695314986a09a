// Limits the time of SDK calls that would otherwise wait for as long as an outage lasts.

import { withTimeout } from "@varve/runtime";
import { nodeClock } from "@varve/runtime/node";

/**
 * Runs `work` under a time limit.
 * @param work must settle promptly after its signal aborts.
 * @throws {ClusterError} REQUEST_TIMED_OUT; the signal's reason.
 */
export function withinDeadline<Result>(
  durationMs: number,
  what: string,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  return withTimeout(nodeClock, durationMs, `${what} took longer than ${durationMs} ms`, signal, work);
}
