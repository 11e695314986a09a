// The pacing of an open-loop load, and its latency histogram.

import { expect, test } from "vitest";
import { LatencyHistogram, OpenLoop } from "../src/load/index.ts";

test("an open loop's operations are due at its rate, whenever they are taken", () => {
  const loop = new OpenLoop(1_000, 200);
  expect([loop.take(999), loop.take(1_000), loop.take(1_004)]).toEqual([undefined, 1_000, undefined]);
  expect([loop.take(1_011), loop.take(1_011), loop.take(1_011)]).toEqual([1_005, 1_010, undefined]);
  expect(loop.nextMs).toBe(1_015);
});

test("a latency is kept to three digits, and percentiles are of all that were recorded", () => {
  const histogram = new LatencyHistogram();
  for (let micros = 1; micros <= 1_000; micros++) histogram.record(micros);
  histogram.record(0.2);
  histogram.record(1e12);
  expect(histogram.summary()).toMatchObject({ count: 1_002, p50: 500, p90: 901 });
  expect(histogram.summary().max).toBeGreaterThanOrEqual(600_000_000);
  histogram.clear();
  expect(histogram.count).toBe(0);
});
