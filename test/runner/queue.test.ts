// The order in which the queue starts jobs, and how many it runs at once.

import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { runQueue } from "./queue.ts";
import type { Load } from "./stage.ts";

/** Starts a queue on two cores whose jobs end when the test says so. Each job is named by its seconds. */
function startQueue(loads: Record<number, Load>) {
  const jobs = Object.entries(loads).map(([seconds, load]) => ({ seconds: Number(seconds), stage: { load } }));
  const running = new Map<number, () => void>();
  const results = runQueue(jobs, 2, ({ seconds }) => new Promise((end) => running.set(seconds, () => end(seconds))));
  return {
    results,
    running: () => [...running.keys()].sort((a, b) => b - a),
    async end(seconds: number) {
      running.get(seconds)!();
      running.delete(seconds);
      await setImmediate();
    },
  };
}

test("the longest jobs start first, and each end starts the next one", async () => {
  const queue = startQueue({ 1: "real-time", 2: "real-time", 3: "real-time", 4: "real-time", 5: "real-time" });
  expect(queue.running()).toEqual([5, 4, 3]);
  await queue.end(4);
  expect(queue.running()).toEqual([5, 3, 2]);
  for (const seconds of [2, 1, 3, 5]) await queue.end(seconds);
  expect(await queue.results).toEqual([4, 2, 1, 3, 5]);
});

test("simulated jobs run beside real processes, one for each core", () => {
  const queue = startQueue({
    1: "simulated",
    2: "simulated",
    3: "simulated",
    7: "processes",
    8: "processes",
    9: "processes",
  });
  expect(queue.running()).toEqual([9, 8, 3, 2]);
});

test("a light job does not overtake a longer one that waits for capacity", async () => {
  const queue = startQueue({ 1: "real-time", 6: "processes", 7: "real-time", 8: "real-time", 9: "real-time" });
  await queue.end(9);
  expect(queue.running()).toEqual([8, 7]);
  await queue.end(8);
  expect(queue.running()).toEqual([7, 6]);
});
