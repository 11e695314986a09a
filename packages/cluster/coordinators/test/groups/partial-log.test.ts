// Loading a prefix of a compacted log, as a replica does that is elected while it is catching up.

import { BatchBuilder, RecordReader } from "@varve/record";
import { nodeCompression as compression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { withShard } from "./rig.ts";

/** The last record of each key, each in a batch of its own. */
function compact(batches) {
  const reader = new RecordReader(compression);
  const builder = new BatchBuilder({ bytesTarget: 4096, bytesMax: 4096 }, compression);
  const latest = new Map();
  for (const batch of batches) {
    for (reader.open(batch, 0); reader.next();) {
      builder.append(0, reader.key, reader.value);
      latest.delete(String(reader.key));
      latest.set(String(reader.key), builder.finish());
    }
  }
  return [...latest.values()];
}

test(
  "every prefix of a compacted log loads, keeps its offsets and serves a new member",
  withShard(async (rig) => {
    await rig.commit([{ partition: 0, offset: 7 }]);
    await rig.settle(await rig.join("a"), await rig.join("b"), await rig.join("c"));
    const compacted = compact(rig.batches);
    for (let length = 1; length <= compacted.length; length += 1) {
      rig.batches = compacted.slice(0, length);
      await rig.failOver();
      const { members } = await rig.shard.reads.describeGroup("g");
      expect(members).toHaveLength(length === compacted.length ? 3 : 0);
      await rig.pass(31_000);
      expect((await rig.join("d")).partitions).toEqual(["t-0", "t-1"]);
      await rig.failOver();
      expect((await rig.shard.reads.describeGroup("g")).members).toMatchObject([{ memberId: "d" }]);
      expect(await rig.offsets()).toEqual([7]);
    }
  }),
);
