// The packed offsets of a group, against a plain map.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { OffsetTable } from "../../src/groups/offset-table.ts";

const orNone = (values) => fc.option(values, { nil: undefined });
const stored = fc.record({
  topicId: fc.constantFrom("old", "new"),
  offset: fc.constantFrom(-1, 0, 7, Number.MAX_SAFE_INTEGER),
  leaderEpoch: fc.constantFrom(undefined, 0, 2 ** 31 - 1),
  metadata: fc.constantFrom("", "note"),
  commitTimeMs: fc.maxSafeNat(),
  committer: orNone(fc.record({ memberId: fc.constantFrom("a", "b"), sequence: fc.maxSafeNat() })),
  outputs: fc.constantFrom(undefined, [{ inputOffset: 1, writers: [] }]),
});
const write = fc.tuple(fc.constantFrom("a", "b"), fc.constantFrom(0, 1, 2, 63, 64, 65, 2 ** 31 - 1), orNone(stored));

test("a table returns what was last written to each partition, and counts no bytes once it is empty", async () => {
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 50, size: "max" }), (writes) => {
      const table = new OffsetTable();
      const model = new Map();
      for (const [topicName, partition, value] of writes) {
        const key = topicName + String(partition).padStart(10, "0");
        if (value === undefined) {
          table.delete(topicName, partition);
          model.delete(key);
        } else {
          const { topicId, ...rest } = value;
          table.set(topicName, partition, value);
          model.set(key, { id: { topicId, partition }, topicName, ...rest });
        }
        expect(table.get(topicName, partition)).toEqual(model.get(key));
      }
      const expected = [...model.keys()].sort().map((key) => model.get(key));
      expect(table.values()).toEqual(expected);

      const positions = [];
      table.forEachPosition("b", "new", (...position) => positions.push(position));
      const visible = expected.filter((one) => one.topicName === "b" && one.id.topicId === "new" && one.offset >= 0);
      expect(positions).toEqual(
        visible.map(({ id, offset, commitTimeMs, metadata }) => [id.partition, offset, commitTimeMs, metadata]),
      );

      for (const { topicName, id } of expected) table.delete(topicName, id.partition);
      expect(table).toMatchObject({ size: 0, heapBytes: 0 });
    }),
  );
});
