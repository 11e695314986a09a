// The restore of a tiered topic that has grown.

import { expect, test } from "vitest";
import { inTieredWorld } from "./tiered-world.ts";

test("a restored topic has its original's growth points, but none above a partition's end", () =>
  inTieredWorld({}, async ({ world, varve, write, awaitTiered }) => {
    const { admin } = varve;
    await write(8);
    await awaitTiered();
    await world.run(admin.createPartitions("t", 2));
    await world.run(
      admin.alterConfigs("t", {
        unset: ["segment.ms", "segment.bytes", "local.retention.bytes", "local.retention.ms"],
      }),
    );
    await world.run(varve.send("t", { value: "only on disk", partition: 1 }));
    await world.run(admin.createPartitions("t", 3));
    await world.runFor(5_000);
    const [source] = await world.run(admin.archive.list());
    expect((await world.run(admin.describeTopic("t"))).growths).toEqual([{ points: [8] }, { points: [8, 1] }]);
    await world.run(admin.archive.restore(source!, { name: "copy" }), 60_000);
    expect((await world.run(admin.describeTopic("copy"))).growths).toEqual([{ points: [8] }, { points: [8, 0] }]);
  }));
