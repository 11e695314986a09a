// Bounds a wait for the cluster.

import { type Clock, withTimeout } from "@varve/runtime";
import { requestTimeoutMs } from "./limits.ts";

/**
 * Runs `work`, and aborts it after `requestTimeoutMs` or with `signal`. Settles only when `work` does.
 * @param what completes "timed out while".
 */
export function withDeadline<Result>(
  clock: Clock,
  what: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  return withTimeout(clock, requestTimeoutMs, `timed out while ${what}`, signal, work);
}
