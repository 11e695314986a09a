// The cheap proof that a batch lacks a header.

import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { BatchBuilder, surelyLacksHeaders } from "../src/index.ts";

function batchOf(count: number, value: string | null, lastHeader: string, codec = "none") {
  const builder = new BatchBuilder({ bytesTarget: 1e7, bytesMax: 1e7 }, nodeCompression);
  for (let at = 1; at < count; at++) builder.append(at * 1e9, "key", value, [{ key: "other", value: null }]);
  builder.append(0, null, value, [{ key: lastHeader, value: "" }]);
  return builder.finish({ codec });
}

const large = "wanted".repeat(200);

test.each([
  ["large records with the name in their values", batchOf(500, large, "wantee"), true],
  ["a few tombstones", batchOf(10, null, "want"), true],
  ["the header on its last record", batchOf(500, large, "wanted"), false],
  ["compression", batchOf(5, large, "other", "gzip"), false],
  ["many small records", batchOf(500, "x", "other"), false],
])("a batch with %s", (_, batch, isProved) => {
  expect(surelyLacksHeaders(batch, ["wanted"])).toBe(isProved);
});

test("a batch that ends early proves nothing", () => {
  const batch = batchOf(3, "value", "other");
  for (let length = 61; length < batch.length; length++)
    expect(surelyLacksHeaders(batch.subarray(0, length), ["wanted"]), `${length} bytes`).toBe(false);
});
