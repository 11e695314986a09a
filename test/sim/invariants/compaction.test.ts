// Which subsets of a partition's history count as a correctly compacted replica.

import { expect, test } from "vitest";
import { CompactedHistory } from "./compaction.ts";

const records = [
  { key: "a", value: "old" },
  { key: "b", value: "deleted" },
  { key: "a", value: "new" },
  { key: "b", value: null },
].map((record, offset) => ({ ...record, offset, leaderEpoch: 1, timestamp: 1_000 }));
const history = new CompactedHistory();
history.append({ start: 0, end: 4, records });

const keep = (offsets: readonly number[], end = 4) =>
  history.check("n1", { start: 0, end, records: offsets.map((at) => records[at]!) });

test("superseded records may go, and a tombstone once the older values have gone", () => {
  expect([keep([0, 1, 2, 3]), keep([2, 3]), keep([2])]).toEqual([false, false, true]);
});

test("a lagging replica is not held to records beyond its end", () => {
  expect(keep([1], 2)).toBe(false);
});

test("a lost value, a resurrected key and a changed record are violations", () => {
  expect(() => keep([0, 3])).toThrow(/^C1/);
  expect(() => keep([1, 2])).toThrow(/^C2/);
  expect(() => history.check("n1", { start: 0, end: 4, records: [{ ...records[2]!, timestamp: 5 }] })).toThrow(/^C3/);
});
