// The output topics that a committed offset lists.

import { expect, test } from "vitest";
import { withOutputs } from "../../src/groups/decide/output-starts.ts";
import { OffsetTable } from "../../src/groups/offset-table.ts";

test("an offset lists the output of a transaction that does not advance it, until a seek back", () => {
  const group = { offsets: new OffsetTable() };
  const commit = { kind: "offset", topicName: "in", partition: 0, value: { topicId: "in", offset: 3 } };
  const store = (outputs, offset = 3) => group.offsets.set("in", 0, { topicId: "in", offset, outputs });
  const writer = { producerId: 7, producerEpoch: 1 };
  store(undefined);
  const { outputs } = withOutputs(group, commit, { writer, topicIds: ["out"] }).value;
  expect(outputs).toEqual([{ topicId: "out", inputOffset: 3, writers: [writer] }]);
  store(outputs);
  expect(withOutputs(group, commit, { writer, topicIds: [] }).value.outputs).toEqual(outputs);
  expect(withOutputs(group, commit).value.outputs).toEqual(outputs);
  store(outputs, 4);
  expect(withOutputs(group, commit).value.outputs).toBeUndefined();
});
