// Lets any number of calls wait on one signal with a single listener, since Node 20 warns of more than ten.

const callbacksBySignal = new WeakMap<AbortSignal, Set<() => void>>();

function notify(this: AbortSignal): void {
  for (const callback of callbacksBySignal.get(this)!) callback();
}

/**
 * Calls `callback` when the signal aborts, unless it has aborted already. The callback must not throw.
 * @returns a function that ends the wait.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined || signal.aborted) return doNothing;
  const callbacks = callbacksBySignal.get(signal) ?? new Set();
  if (callbacks.size === 0) {
    callbacksBySignal.set(signal, callbacks);
    signal.addEventListener("abort", notify, { once: true });
  }
  callbacks.add(callback);
  return () => {
    if (callbacks.delete(callback) && callbacks.size === 0) signal.removeEventListener("abort", notify);
  };
}

/** A closure inside `onAbort` would keep the callback alive, with all that it refers to. */
function doNothing(): void {}
