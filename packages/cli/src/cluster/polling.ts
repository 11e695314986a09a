// Polls until a condition holds or a timeout expires.

const pollIntervalMs = 250;

/** Returns the last result, even on timeout. Rejects if `poll` does or the signal aborts. */
export async function pollUntil<T>(
  poll: () => Promise<T>,
  isDone: (result: T) => boolean,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const result = await poll();
    if (isDone(result) || performance.now() >= deadlineMs) return result;
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    signal.throwIfAborted();
  }
}
