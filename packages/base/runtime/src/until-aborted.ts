// Makes a wait abortable.

import { onAbort } from "./on-abort.ts";

/**
 * Waits for `promise` until the signal aborts. The promise's work goes on.
 * @throws the signal's reason, also if it has aborted before.
 */
export function untilAborted<Value>(promise: Promise<Value>, signal: AbortSignal | undefined): Promise<Value> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abandon = () => reject(signal.reason);
    if (signal.aborted) abandon();
    promise.then(resolve, reject).finally(onAbort(signal, abandon));
  });
}
