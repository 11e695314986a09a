// A missing codec says nothing about a batch, so compaction must not take it for an unparsable one.

import { ClusterError, runAtOnce } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { BatchBuilder, RecordReader } from "../src/index.ts";

test("tryOpen throws if this process lacks the codec", () => {
  const builder = new BatchBuilder({ bytesTarget: 4096, bytesMax: 4096 }, nodeCompression);
  builder.append(0, "key", "x".repeat(1000));
  const decompress = () => {
    throw new ClusterError("UNSUPPORTED_COMPRESSION_TYPE", "no zstd");
  };
  const reader = new RecordReader({ ...nodeCompression, decompress });
  expect(() => runAtOnce(reader.tryOpen(builder.finish({ codec: "zstd" })))).toThrow("no zstd");
});
