// Bounds the time of one operation of the registry.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { operationMsMax } from "./limits.ts";

/** Runs an operation with a signal that also aborts, as REQUEST_TIMED_OUT, after `operationMsMax`. */
export async function withDeadline<Result>(
  clock: Clock,
  signal: AbortSignal,
  operation: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  const limited = new AbortController();
  const abort = (): void => limited.abort(signal.reason);
  const timer = clock.setTimer(operationMsMax, () =>
    limited.abort(new ClusterError("REQUEST_TIMED_OUT", `the schema registry took over ${operationMsMax} ms`)),
  );
  signal.addEventListener("abort", abort);
  try {
    return await operation(limited.signal);
  } finally {
    timer.cancel();
    signal.removeEventListener("abort", abort);
  }
}
