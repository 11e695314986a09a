// Bounds the time of an operation that watches a signal.

import { ClusterError } from "@varve/model";
import type { Clock } from "./clock.ts";
import { onAbort } from "./on-abort.ts";

/**
 * Runs `work` with a signal that aborts with `signal`, or as REQUEST_TIMED_OUT with `message` after `timeoutMs`.
 * Settles only when `work` does.
 */
export async function withTimeout<Result>(
  clock: Clock,
  timeoutMs: number,
  message: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal?.throwIfAborted();
  const own = new AbortController();
  const stopListening = onAbort(signal, () => own.abort(signal?.reason));
  const timer = clock.setTimer(timeoutMs, () => own.abort(new ClusterError("REQUEST_TIMED_OUT", message)));
  try {
    return await work(own.signal);
  } finally {
    timer.cancel();
    stopListening();
  }
}
