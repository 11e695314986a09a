// Drains the microtask queue cheaply. Node runs microtasks and rejection handlers between any two
// immediates, so scheduling immediates in bulk saves the system calls of an event loop iteration.

import type { Turn } from "./scheduler.ts";

const turnsPerIteration = 64;

/**
 * Creates the function by which the scheduler waits for the microtask queue to drain after an event.
 * @param defer Node's `setImmediate`.
 */
export function batchedTurn(defer: (callback: () => void) => unknown): Turn {
  const waiting: (() => void)[] = [];
  let planned = 0;
  const plan = (): void => {
    planned = turnsPerIteration;
    for (let count = 0; count < turnsPerIteration; count++) defer(next);
  };
  const next = (): void => {
    planned--;
    waiting.shift()?.();
    if (planned === 0 && waiting.length > 0) plan();
  };
  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      if (planned === 0) plan();
    });
}
