// Retries a log's failed reads during startup, before treating the log as corrupt.

import { CorruptionError } from "@varve/model";
import { type Clock, DiskError, retry } from "@varve/runtime";

const triesMax = 3;
const backoffMs = 1_000;

/**
 * Runs a disk read, and retries it a few times if a block is unreadable.
 * @throws the last error from `read`.
 */
export async function readWithRetries<Value>(clock: Clock, read: () => Promise<Value>): Promise<Value> {
  const shouldRetry = (error: unknown, failures: number) => isUnreadable(error) && failures < triesMax;
  return retry(read, { clock, backoff: backoffMs, shouldRetry });
}

/** Whether the error shows corrupt or unreadable data, so that the log must be replicated again. */
export function isCorruption(error: unknown): boolean {
  return error instanceof CorruptionError || isUnreadable(error);
}

export function isUnreadable(error: unknown): boolean {
  return error instanceof DiskError && error.kind === "unreadable";
}
