// Bounds the lookups that only add to a command's result.

import { ClusterError, type Varve } from "@varve/client";
import { anySignal } from "@varve/runtime";

/** Runs `work` with a time limit. Returns undefined on a timeout or a `ClusterError`. */
export async function inTime<T>(
  varve: Varve,
  limitMs: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
  onLate?: () => void,
): Promise<T | undefined> {
  const late = new AbortController();
  const timer = varve.raw.ports.clock.setTimer(limitMs, () => late.abort());
  try {
    return await work(anySignal([signal, late.signal]));
  } catch (error) {
    if (signal.aborted || !(late.signal.aborted || error instanceof ClusterError)) throw error;
    if (late.signal.aborted) onLate?.();
    return undefined;
  } finally {
    timer.cancel();
  }
}
