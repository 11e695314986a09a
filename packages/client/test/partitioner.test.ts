import { BatchBuilder } from "@varve/record";
import { nodeCompression, nodeEntropy } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { StickyPartition } from "../src/log/producer/partitioner.ts";

test.for([10, 1_024, 20_000])(
  "a partition's turn of keyless %i-byte records is one nearly full batch",
  (valueBytes) => {
    const batchBytes = 65_536;
    const sticky = new StickyPartition(nodeEntropy(), batchBytes);
    const builder = new BatchBuilder({ bytesTarget: batchBytes, bytesMax: batchBytes }, nodeCompression);
    const choose = () => sticky.choose(valueBytes, 6, () => true);
    for (const first = choose(); builder.recordCount === 0 || choose() === first;)
      expect(builder.append(0, null, new Uint8Array(valueBytes))).toBe(true);
    expect(builder.sizeBytes).toBeGreaterThan(0.75 * batchBytes);
  },
);
