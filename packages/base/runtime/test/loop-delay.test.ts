// The windowed maximum of event loop stalls.

import { expect, test } from "vitest";
import { LoopDelay } from "../src/node/loop-delay.ts";

test("a stall is reported, however often it is read, until it leaves the window", () => {
  const delay = new LoopDelay();
  delay.sample(0, 100);
  expect(delay.maxMs(3_100, 60_000)).toBe(3_000);
  for (let nowMs = 3_100; nowMs <= 30_000; nowMs += 100) delay.sample(nowMs, nowMs + 100);
  for (let nowMs = 30_600; nowMs <= 60_000; nowMs += 100) delay.sample(nowMs, nowMs + 100);
  expect([60_000, 60_000, 40_000, 10_000].map((windowMs) => delay.maxMs(60_000, windowMs))).toEqual([
    3_000, 3_000, 500, 0,
  ]);
  for (let nowMs = 60_100; nowMs <= 64_000; nowMs += 100) delay.sample(nowMs, nowMs + 100);
  expect(delay.maxMs(64_000, 60_000)).toBe(500);
});

test("the percentile covers the samples since it was last taken", () => {
  const delay = new LoopDelay();
  for (let nowMs = 0; nowMs < 10_000; nowMs += 100) delay.sample(nowMs, nowMs + 98);
  expect(delay.takePercentileMs()).toBe(2);
  expect(delay.takePercentileMs()).toBe(0);
});
