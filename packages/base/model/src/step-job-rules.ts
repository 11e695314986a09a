// The job options that a queue with steps rejects, because they could end a job between two of its steps.

import { queueHeaders } from "./queues.ts";
import { decodeUtf8 } from "./text.ts";

/** Says why a job with these headers does not fit a queue with steps, if it does not. */
export function stepJobProblem(
  headers: Iterable<readonly [key: string, value: string | Uint8Array | null | undefined]>,
): string | undefined {
  for (const [key, value] of headers) {
    if (value === null || value === undefined) continue;
    if (key === queueHeaders.expiresAt)
      return "a job with steps cannot expire, since it would end half-way; check the time in its first step";
    if (key === queueHeaders.deduplicationMode && (typeof value === "string" ? value : decodeUtf8(value)) !== "drop")
      return 'a job with steps cannot be replaced, since it would end half-way; use the deduplication mode "drop", or in a schedule the overlap rule "skip"';
  }
  return undefined;
}
