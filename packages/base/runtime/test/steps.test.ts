// Scheduling of computations that run in steps.

import type { Steps } from "@varve/model";
import { expect, test } from "vitest";
import { nodeClock } from "../src/node/index.ts";
import { runInSteps, steppedTasksMax } from "../src/steps.ts";

test("a computation of one step finishes synchronously, and only a few longer ones run at once", async () => {
  let running = 0;
  let most = 0;
  function* work(steps: number): Steps<number> {
    if (steps === 0) return 0;
    yield;
    running += 1;
    most = Math.max(most, running);
    for (let step = 0; step < steps; step++) yield;
    running -= 1;
    return steps;
  }
  let nowMs = 0;
  const clock = { monotonicMs: () => (nowMs += 10), defer: (run: () => void) => nodeClock.defer(run) };
  expect(runInSteps(clock, work(0))).toBe(0);
  const counts = [1, 2, 3, 4, 5, 6, 7, 8, 9];
  expect(await Promise.all(counts.map((steps) => runInSteps(clock, work(steps))))).toEqual(counts);
  expect(most).toBe(steppedTasksMax);
});
