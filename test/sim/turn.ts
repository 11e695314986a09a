// Drains the microtask queue cheaply. Node runs microtasks and rejection handlers between any two
// immediates, so scheduling immediates in bulk saves the system calls of an event loop iteration.

const turnsPerIteration = 64;

const waiting: (() => void)[] = [];
let planned = 0;

/** Resolves when no microtask is left. See `Turn`. */
export function turn(): Promise<void> {
  return new Promise((resolve) => {
    waiting.push(resolve);
    if (planned > 0) return;
    planned = turnsPerIteration;
    for (let count = 0; count < turnsPerIteration; count++) setImmediate(next);
  });
}

function next(): void {
  planned--;
  waiting.shift()?.();
}
