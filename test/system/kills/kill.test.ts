// A short run of kill-cycles.ts.

import { expect, test } from "vitest";
import { inFlightMin, killCycles, summary } from "./kill-cycles.ts";

const cycles = 20;

test("no acked record is lost or duplicated over twenty kills with at least 32 requests in flight", {
  timeout: 600_000,
}, async () => {
  const report = await killCycles(cycles, Math.random, () => {});
  console.log(summary(report));
  expect(report).toMatchObject({ cycles, switches: 4, lost: 0, duplicated: 0 });
  expect(report.unacked).toBeGreaterThanOrEqual(cycles * inFlightMin);
  expect(report.acked).toBeGreaterThan(report.unacked);
});
