// What a coordinator stores of the places to which a redrive has copied dead letters.

import { expect, test } from "vitest";
import { hasCopiesFrom, redriveEndsOf } from "../../src/groups/decide/redrive-ends.ts";

const redriveTargets = Array.from({ length: 1_000 }, (_, at) => ({
  id: { topicId: `topic${Math.floor(at / 10)}`, partition: at % 10 },
  leaderEpoch: 0,
  endOffset: 1_000 - at,
}));
const request = { groupId: "q.redrive", offsets: [{}], redriveTargets };
const context = { topics: new Map() };

test("a bounded list covers every copy of a redrive to many partitions", () => {
  const ends = redriveEndsOf(request, context);
  expect(ends).toHaveLength(161);
  expect(redriveTargets.filter(({ id, endOffset }) => !hasCopiesFrom(ends, id, endOffset - 1))).toEqual([]);
  expect(hasCopiesFrom(ends, redriveTargets[1].id, 999)).toBe(false);
});

test.each([{ groupId: "q" }, { offsets: [{}, {}] }])("a commit with redrive targets and %j is rejected", (change) => {
  expect(() => redriveEndsOf({ ...request, ...change }, context)).toThrow(/need a single offset/);
});
