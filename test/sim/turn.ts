// The simulations' way to drain the microtask queue, and to stop simulated time during real I/O.

import { batchedTurn } from "@varve/sim";

let hold: Promise<void> | undefined;

function runUnlessHeld(callback: () => void): void {
  if (hold === undefined) callback();
  else void hold.then(() => setImmediate(runUnlessHeld, callback));
}

export const turn = batchedTurn((callback) => setImmediate(runUnlessHeld, callback));

/**
 * Runs `work` alone. No simulated event runs until it calls `release` or ends, so that it may import modules and read
 * real files until then, and the seed still repeats exactly.
 */
export async function whileWorldWaits<T>(work: (release: () => void) => Promise<T>): Promise<T> {
  while (hold !== undefined) await hold;
  const { promise, resolve } = Promise.withResolvers<void>();
  hold = promise;
  const release = () => {
    if (hold === promise) hold = undefined;
    resolve();
  };
  await new Promise((started) => setImmediate(started));
  return work(release).finally(release);
}
