// Runs memory-hungry computations, such as decompressing a batch, in steps and a few at a time.

import { getOrInsert, type Steps } from "@varve/model";
import type { Clock } from "./clock.ts";
import { TimeSlicer } from "./time-slicer.ts";

/** The most stepwise computations that may be past their first step at once. */
export const steppedTasksMax = 4;

interface Lanes {
  free: number;
  readonly waiting: (() => void)[];
}

/**
 * The running and waiting stepwise computations of each event loop. A clock stands for a loop, since a simulation
 * runs many nodes in one process.
 */
const lanesByClock = new WeakMap<Clock, Lanes>();

/**
 * Runs a stepwise computation, yielding to the event loop between steps. The result is synchronous if it takes
 * only one.
 * @param steps should allocate little before it first yields, since it may then wait for its turn.
 */
export function runInSteps<Result>(clock: Clock, steps: Steps<Result>): Result | Promise<Result> {
  const first = steps.next();
  return first.done === true ? first.value : finishInSteps(clock, steps);
}

/**
 * Waits until fewer than `steppedTasksMax` stepwise computations are running, then runs this one's remaining
 * steps, yielding to the event loop between them.
 */
export async function finishInSteps<Result>(clock: Clock, steps: Steps<Result>): Promise<Result> {
  const lanes = getOrInsert(lanesByClock, clock, () => ({ free: steppedTasksMax, waiting: [] }));
  if (lanes.free > 0) lanes.free -= 1;
  else await new Promise<void>((resolve) => lanes.waiting.push(resolve));
  try {
    const slicer = new TimeSlicer(clock);
    // Many short computations in a row would otherwise never yield.
    await slicer.yieldNow();
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      if (slicer.shouldYield) await slicer.yieldNow();
    }
  } finally {
    const next = lanes.waiting.shift();
    if (next === undefined) lanes.free += 1;
    else next();
  }
}
