import { offsetMetadataBytesMax } from "@varve/model";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { OffsetSet } from "../src/base/records/offset-set.ts";

test("a set agrees with a list of its offsets, also after it was encoded", () => {
  const random = new Random(7);
  for (let round = 0; round < 200; round += 1) {
    const [set, expected] = [new OffsetSet(), new Array<boolean>(70).fill(false)];
    for (let adds = random.below(12); adds > 0; adds -= 1) {
      const from = random.below(60);
      const to = from + random.below(8);
      set.add(from, to);
      expected.fill(true, from, to);
    }
    const decoded = OffsetSet.decode(set.floor, set.encode());
    expect(expected.map((_, offset) => decoded.has(offset))).toEqual(expected);
    expect(decoded.floor).toBe(expected.indexOf(false));
    const [from, to] = [random.below(70), random.below(70)];
    expect(set.countAbsent(from, to)).toBe(expected.slice(from, to).filter((has) => !has).length);
  }
});

test("the stored form is stable, holds large offsets, and ignores other metadata", () => {
  const set = OffsetSet.decode(5, "");
  set.add(6, 8);
  expect(set.encode()).toBe("settled:o");
  set.add(2 ** 50, 2 ** 50 + 1);
  expect(OffsetSet.decode(5, set.encode()).ranges).toEqual([
    [0, 5],
    [6, 8],
    [2 ** 50, 2 ** 50 + 1],
  ]);
  expect(OffsetSet.decode(5, "set by a tool").ranges).toEqual([[0, 5]]);
});

test("every other of 24,000 offsets fits the metadata of a commit", () => {
  const set = new OffsetSet();
  for (let offset = 1; offset < 24_000; offset += 2) set.add(offset, offset + 1);
  expect(set.encode().length).toBeLessThanOrEqual(offsetMetadataBytesMax);
});
