// When a coordinator has its log compacted early.

import { expect, test } from "vitest";
import { CompactionAdvice } from "../../src/shard/compaction-advice.ts";

/** The advice at each check. A check is the size of the log and of the live state, in MB. */
function adviceAt(...checks: [number, number][]): boolean[] {
  const advice = new CompactionAdvice();
  return checks.map(([log, live]) => advice.shouldCompact(log * 1e6, live * 1e6));
}

test("a burst is compacted when it ends, and again when its state has expired", () => {
  expect(adviceAt([10, 2], [30, 8], [30, 8], [9, 8], [9.05, 0], [1, 0])).toEqual([
    false,
    false,
    true,
    false,
    true,
    false,
  ]);
});

test("a busy log is compacted once when most of a large state has expired", () => {
  expect(adviceAt([250, 240], [270, 260], [280, 15], [290, 15])).toEqual([false, false, true, false]);
});

test("a small log, and one that is mostly live, are left alone", () => {
  expect(adviceAt([0.2, 0], [0.2, 0], [100, 60], [100, 60])).not.toContain(true);
});

test("a log of retained tombstones is compacted again only when it has doubled", () => {
  expect(adviceAt([5, 0], [5, 0], [4, 0], [7, 0], [7, 0], [8, 0], [8, 0])).toEqual([
    false,
    true,
    false,
    false,
    false,
    false,
    true,
  ]);
});
