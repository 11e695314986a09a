// The ticks of an interval, and the rules for missed ticks.

import { expect, test } from "vitest";
import { listTicks, missedTicks, ticksOf } from "../../src/schedules/ticks.ts";

const ticks = (timing: Parameters<typeof ticksOf>[0]) => ticksOf(timing, () => () => Number.NaN);
const everySecond = ticks({ everyMs: 1_000 });

test("an interval counts from its start, or from the epoch, up to its end", () => {
  expect(listTicks(everySecond, 2_000, 9_000, 2)).toEqual([3_000, 4_000]);
  const bounded = ticks({ everyMs: 1_000, startAtMs: 5_250, endAtMs: 7_250 });
  expect(listTicks(bounded, 0, 99_000, 9)).toEqual([5_250, 6_250, 7_250]);
});

test.each([
  [{ missed: "skip" }, 61_000, undefined],
  [{ missed: "skip" }, 61_001, { count: 1, lastMs: 1_000 }],
  [{ missed: "once" }, 61_001, undefined],
  [{ missed: "once" }, 70_500, { count: 9, lastMs: 9_000 }],
  [{ missed: "all", catchUpMax: 4 }, 70_500, { count: 6, lastMs: 6_000 }],
  [{ missed: "all" }, 70_500, undefined],
  [{ missed: "skip", graceMs: 1_000 }, 3_500, { count: 2, lastMs: 2_000 }],
] as const)("%j at %i ms", (rule, nowMs, expected) => {
  expect(missedTicks(everySecond, rule, 0, nowMs)).toEqual(expected);
});

test("ten years of missed ticks are counted in few steps", () => {
  let steps = 0;
  const counting = (afterMs: number) => {
    steps += 1;
    return everySecond(afterMs);
  };
  const seconds = 315_360_000;
  expect(missedTicks(counting, { missed: "all" }, 0, seconds * 1_000 + 60_500)).toEqual({
    count: seconds - 100,
    lastMs: (seconds - 100) * 1_000,
  });
  expect(steps).toBeLessThan(7_000);
});
