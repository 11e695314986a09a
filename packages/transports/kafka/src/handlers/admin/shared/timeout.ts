// Applies the timeout of an admin request.

import { withTimeout as withTimeoutOf } from "@varve/runtime";
import type { RequestContext } from "../../../handler.ts";
import { adminTimeoutMsMax } from "../../../limits.ts";

/**
 * Runs `work` with a context whose signal also aborts with REQUEST_TIMED_OUT.
 * @param timeoutMs some clients send 0 or -1 by default and still expect the change to be made.
 */
export function withTimeout<T>(
  context: RequestContext,
  timeoutMs: number,
  work: (context: RequestContext) => Promise<T>,
): Promise<T> {
  const waitMs = timeoutMs > 0 ? Math.min(timeoutMs, adminTimeoutMsMax) : adminTimeoutMsMax;
  const message = `not completed within ${waitMs} ms; a change may still take effect`;
  return withTimeoutOf(context.clock, waitMs, message, context.signal, (signal) => work({ ...context, signal }));
}
