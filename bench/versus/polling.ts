// Retries and deadlines, so that an unattended run cannot hang.

import { setTimeout as sleep } from "node:timers/promises";

const timeoutMs = 120_000;
const backoffMs = 20;

/** Calls `attempt` until it neither throws nor returns false. */
export async function until(
  what: string,
  attempt: () => unknown,
  { intervalMs = backoffMs, withinMs = timeoutMs }: { readonly intervalMs?: number; readonly withinMs?: number } = {},
): Promise<void> {
  let cause: unknown;
  for (const deadlineMs = performance.now() + withinMs; performance.now() < deadlineMs; await sleep(intervalMs)) {
    try {
      if ((await attempt()) !== false) return;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`timed out waiting for ${what}`, { cause });
}

/** @param expectedMs extends the timeout. */
export function withTimeout<T>(what: string, promise: Promise<T>, expectedMs = 0): Promise<T> {
  const expiry = Promise.withResolvers<never>();
  const timer = setTimeout(() => expiry.reject(new Error(`timed out waiting for ${what}`)), expectedMs + timeoutMs);
  return Promise.race([promise, expiry.promise]).finally(() => clearTimeout(timer));
}
