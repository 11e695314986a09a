// The overview's rates, from the brokers' counters.

import { expect, test } from "vitest";
import { rateOf } from "../src/page/overview/rates.ts";

const traffic = (timeMs: number, ...totals: (number | null)[]) => ({
  nodes: totals.map((total, at) => ({
    nodeId: at + 1,
    counters: total === null ? null : { timeMs, producedRecords: total, producedBytes: 0, fetchedBytes: 0 },
  })),
});

test("the rate sums the brokers that were up in both readings and did not restart", () => {
  expect(rateOf("producedRecords", traffic(0, 100, 0, 900, null, 5), traffic(2_000, 300, 50, 10, 70, null))).toBe(125);
});

test("one reading gives no rate", () => {
  expect(rateOf("producedRecords", traffic(7, 100), traffic(7, 100))).toBeNull();
});
