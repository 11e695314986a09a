// The retry loop: repeats one operation, with a backoff after each failure.

import type { Backoff } from "./backoff.ts";
import { type Clock, sleep } from "./clock.ts";

export interface RetryPolicy {
  readonly clock: Clock;
  /** Aborting this signal ends a backoff. An attempt must watch it itself. */
  readonly signal?: AbortSignal | undefined;
  /** The backoff between attempts. A number is a fixed delay in milliseconds. */
  readonly backoff: number | Pick<Backoff, "delayMs">;
  /**
   * Decides whether to retry. It is called after each failure, also once the signal has aborted, and may throw an
   * error to use instead.
   * @param failures the number so far, including this one.
   */
  shouldRetry(error: unknown, failures: number): boolean;
}

/**
 * Calls `attempt`, the first time synchronously, until it succeeds.
 * @param attempt gets the number of earlier failures.
 * @throws the error that `shouldRetry` declines; the signal's reason in place of a backoff.
 */
export async function retry<Value>(attempt: (failures: number) => Promise<Value>, policy: RetryPolicy): Promise<Value> {
  const { clock, signal, backoff } = policy;
  for (let failures = 1; ; failures += 1) {
    try {
      return await attempt(failures - 1);
    } catch (error) {
      if (!policy.shouldRetry(error, failures)) throw error;
    }
    await sleep(clock, typeof backoff === "number" ? backoff : backoff.delayMs(failures), signal);
  }
}

/**
 * Retries background work until it succeeds or the signal aborts. An abort is no error, and no attempt starts
 * after it.
 */
export async function retryUntilAborted(
  attempt: () => Promise<unknown>,
  policy: RetryPolicy & { readonly signal: AbortSignal },
): Promise<void> {
  const { signal } = policy;
  try {
    await retry(async () => signal.aborted || attempt(), policy);
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error;
  }
}
