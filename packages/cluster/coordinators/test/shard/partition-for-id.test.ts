// Group ids map to the same partitions as in Kafka.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { partitionForId } from "../../src/shard/index.ts";

test("ids map to Kafka's coordinator partitions", () => {
  const rows = JSON.parse(readFileSync(new URL("fixtures/coordinator-partition.json", import.meta.url), "utf8"));
  expect(rows).toHaveLength(200);
  for (const { id, partition } of rows) {
    for (const [count, expected] of Object.entries(partition))
      expect(partitionForId(id, Number(count)), id).toBe(expected);
  }
});
