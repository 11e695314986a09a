// A stored batch with a record that is too large to decompress.

import { BatchBuilder, decompressedBytesMax } from "@varve/record";
import { nodeCompression as compression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { ConsumedBatch } from "../src/log/consumer/consumed-batch.ts";

test("only that record is reported, and its neighbours are delivered", () => {
  const builder = new BatchBuilder({ bytesTarget: 1e9, bytesMax: 1e9 }, compression);
  for (const value of ["before", new Uint8Array(decompressedBytesMax), "after"]) builder.append(5, null, value);
  const bytes = builder.finish({ codec: "zstd" });
  const read = (from: number) => {
    const corruption: number[][] = [];
    const onDamage = (error) => corruption.push([error.from, error.resumeAt]);
    const batch = new ConsumedBatch({ topic: "t", partition: 0, from, nextOffset: 3, bytes, compression, onDamage });
    return { values: batch.records.map((record) => record.text()), corruption };
  };
  expect(read(0)).toEqual({ values: ["before", "after"], corruption: [[1, 2]] });
  expect(read(2)).toEqual({ values: ["after"], corruption: [] });
});
