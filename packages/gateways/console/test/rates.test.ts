// The overview's rates, from the brokers' counters.

import { expect, test } from "vitest";
import { rateOf } from "../src/page/overview/rates.ts";

const traffic = (timeMs: number, ...totals: (number | null)[]) => ({
  nodes: totals.map((total, at) => ({
    nodeId: at + 1,
    counters: total === null ? null : { timeMs, producedRecords: total, producedBytes: 0, fetchedBytes: 0 },
  })),
});

test("the rate sums the brokers", () => {
  expect(rateOf("producedRecords", traffic(0, 100, 0), traffic(2_000, 300, 50))).toBe(125);
});

test.for([
  { change: "restarted", before: [100, 900], after: [300, 10] },
  { change: "did not respond", before: [100, 5], after: [300, null] },
  { change: "responds again", before: [100, null], after: [300, 70] },
  { change: "was fenced", before: [100, 5], after: [300] },
])("there is no rate if a broker $change", ({ before, after }) => {
  expect(rateOf("producedRecords", traffic(0, ...before), traffic(2_000, ...after))).toBeNull();
});

test("a clock that was set back gives no spike", () => {
  expect(rateOf("producedRecords", traffic(5_000, 100), traffic(5_001, 400))).toBeNull();
});

test("one reading gives no rate", () => {
  expect(rateOf("producedRecords", traffic(7, 100), traffic(7, 100))).toBeNull();
});
