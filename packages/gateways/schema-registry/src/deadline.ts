// Bounds the time of one operation of the registry.

import { type Clock, withTimeout } from "@varve/runtime";
import { operationMsMax } from "./limits.ts";

/** Runs an operation with a signal that also aborts, as REQUEST_TIMED_OUT, after `operationMsMax`. */
export function withDeadline<Result>(
  clock: Clock,
  signal: AbortSignal,
  operation: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  return withTimeout(clock, operationMsMax, `the schema registry took over ${operationMsMax} ms`, signal, operation);
}
