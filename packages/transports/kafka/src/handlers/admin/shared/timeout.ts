// Applies the timeout of an admin request.

import { ClusterError } from "@varve/model";
import type { RequestContext } from "../../../handler.ts";
import { adminTimeoutMsMax } from "../../../limits.ts";

/**
 * Runs `work` with a context whose signal also aborts with REQUEST_TIMED_OUT.
 * @param timeoutMs some clients send 0 or -1 by default and still expect the change to be made.
 */
export async function withTimeout<T>(
  context: RequestContext,
  timeoutMs: number,
  work: (context: RequestContext) => Promise<T>,
): Promise<T> {
  const { clock, signal } = context;
  signal.throwIfAborted();
  const waitMs = timeoutMs > 0 ? Math.min(timeoutMs, adminTimeoutMsMax) : adminTimeoutMsMax;
  const timeout = new AbortController();
  const timer = clock.setTimer(waitMs, () => {
    timeout.abort(
      new ClusterError("REQUEST_TIMED_OUT", `not completed within ${waitMs} ms; a change may still take effect`),
    );
  });
  const abort = () => timeout.abort(signal.reason);
  signal.addEventListener("abort", abort);
  try {
    return await work({ ...context, signal: timeout.signal });
  } finally {
    timer.cancel();
    signal.removeEventListener("abort", abort);
  }
}
