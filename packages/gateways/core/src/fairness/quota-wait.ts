// Waits for a caller's byte rate, where the node applies it instead of the brokers.

import { type Clock, sleep } from "@varve/runtime";
import type { RateQuota } from "@varve/security";

/** How often a throttled caller's quota is checked again, so that a raised quota takes effect. */
export const quotaRecheckMs = 1_000;
/** How long a poll may wait for its fetch quota beyond its own wait time. After that it returns no job. */
export const throttledMsMax = 5_000;
/**
 * How far concurrent polls may overrun a caller's fetch quota, measured as the resulting throttle time. Beyond
 * that, a poll returns its jobs to the queue.
 */
export const debtMsMax = 1_000;

/**
 * Waits until a caller is within its quota. Another request may use it up again before the caller continues.
 * @param untilMs the monotonic deadline.
 * @returns false if the caller is still over its quota then.
 * @throws the signal's reason.
 */
export async function awaitQuota(
  clock: Clock,
  quota: RateQuota,
  untilMs: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  for (let delayMs = quota.delayMs(); delayMs > 0; delayMs = quota.delayMs()) {
    const leftMs = untilMs - clock.monotonicMs();
    if (leftMs <= 0) return false;
    await sleep(clock, Math.min(delayMs, leftMs, quotaRecheckMs), signal);
  }
  return true;
}
