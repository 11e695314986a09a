// The rate limit's window, with permits that are handed back.

import { expect, test } from "vitest";
import { takePermits } from "../../src/queues/coordinator/permits.ts";

function take(nowMs, unused) {
  const grants = [5_000, 5_400, 5_800].map((atMs) => ({ atMs, jobs: 2 }));
  const groups = new Map([["g", { config: new Map([["share.rate.limit.jobs", "6"]]), grants }]]);
  const { records, response } = takePermits({ groups }, "g", 9, unused, nowMs);
  return { granted: response.granted, stored: records[0].value.grants.map(({ atMs, jobs }) => [atMs, jobs]) };
}

test("unused permits are deducted from the earliest grants that can hold them", () => {
  expect(take(5_900, { jobs: 3, atMs: 5_400 })).toEqual({
    granted: 3,
    stored: [
      [5_000, 2],
      [5_800, 1],
      [5_900, 3],
    ],
  });
});

test("unused permits that have left the window free no others", () => {
  expect(take(6_000, { jobs: 4, atMs: 5_000 }).granted).toBe(2);
});
