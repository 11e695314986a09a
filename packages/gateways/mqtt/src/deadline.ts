// Bounds a wait for the cluster.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { requestTimeoutMs } from "./limits.ts";

/**
 * Runs `work`, and aborts it after `requestTimeoutMs` or with `signal`. Settles only when `work` does.
 * @param what completes "timed out while".
 */
export async function withDeadline<Result>(
  clock: Clock,
  what: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal?.throwIfAborted();
  const own = new AbortController();
  const abort = () => own.abort(signal!.reason);
  const timer = clock.setTimer(requestTimeoutMs, () =>
    own.abort(new ClusterError("REQUEST_TIMED_OUT", `timed out while ${what}`)),
  );
  signal?.addEventListener("abort", abort);
  try {
    return await work(own.signal);
  } finally {
    timer.cancel();
    signal?.removeEventListener("abort", abort);
  }
}
