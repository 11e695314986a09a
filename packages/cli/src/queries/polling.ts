// Polls until a condition holds or a timeout expires.

import { sleep } from "@varve/runtime";
import { nodeClock } from "@varve/runtime/node";
import type { CommandPorts } from "../definition/command.ts";

const pollIntervalMs = 250;

/**
 * Calls `poll` until `isDone` accepts its result. Returns the last result, even on timeout. Rejects if `poll` does
 * or the signal aborts.
 */
export async function pollUntil<T>(
  { ports }: { readonly ports?: CommandPorts | undefined },
  poll: () => Promise<T>,
  isDone: (result: T) => boolean,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<T> {
  const clock = ports?.client.clock ?? nodeClock;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const result = await poll();
    if (isDone(result) || clock.monotonicMs() >= deadlineMs) return result;
    await sleep(clock, pollIntervalMs, signal);
  }
}
