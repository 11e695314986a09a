import { expect, test } from "vitest";
import { mayGrowYoung } from "../src/node/unsupported/heap-growth.ts";

test.each([
  { capacityMb: 1, mbPerSecond: 0, mayGrow: true },
  { capacityMb: 4, mbPerSecond: 20, mayGrow: false },
  { capacityMb: 4, mbPerSecond: 100, mayGrow: true },
  { capacityMb: 16, mbPerSecond: 100, mayGrow: false },
])("a young generation of $capacityMb MB at $mbPerSecond MB/s may grow: $mayGrow", (row) => {
  expect(mayGrowYoung(row.capacityMb * 1_048_576, row.mbPerSecond * 1_048_576, 2 ** 32)).toBe(row.mayGrow);
});

test("a busy young generation grows to at most a tenth of the old one's limit", () => {
  const mayGrow = (capacityMb, limitMb) => mayGrowYoung(capacityMb * 1_048_576, 2 ** 40, limitMb * 1_048_576);
  expect(mayGrow(8, 256)).toBe(true);
  expect(mayGrow(16, 256)).toBe(false);
  expect(mayGrow(16, 512)).toBe(true);
});
