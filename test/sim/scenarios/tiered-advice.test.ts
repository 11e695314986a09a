// Following the advice of health findings on a tiered topic loses no record.

import { healthProblems } from "@varve/client/tooling";
import { catalogTopicName } from "@varve/model";
import { expect, test } from "vitest";
import { readAll, sendAll, start, stop } from "./steps.ts";
import { inTieredWorld } from "./tiered-world.ts";

test("a full disk's advice names no offset of a tiered partition to delete below", () =>
  inTieredWorld({ settingsOf: () => ({ "disk.free.bytes": 8_000_000 }) }, async (tiered) => {
    const { world, varve, write, awaitTiered, leader } = tiered;
    await world.run(varve.admin.createTopic({ name: "plain", partitions: 1, replicationFactor: 3 }));
    await sendAll(tiered, "plain", ["a"]);
    await write(6);
    await awaitTiered();
    world.objectStore.outage = "failing";
    await write(6);
    const { disk } = leader().node;
    disk.capacityBytes = disk.usedBytes + 7_000_000;
    await world.runFor(3_000);
    const problems = healthProblems(await world.run(varve.admin.describeHealth()));
    const { next } = problems.find(({ what }) => what.includes("disk.free.bytes"))!;
    expect(next).toContain("below offset 1 of plain-0");
    expect(next).not.toContain("of t-0");
    expect(next).toContain("lower local.retention.*");
  }));

test.each(["missing", "corrupt"])("a restore finds the segments of a lost catalog if the manifest is %s", (fault) =>
  inTieredWorld({ replicationFactor: 1 }, async (tiered) => {
    const { world, varve, written, write, awaitTiered, findings } = tiered;
    const { objects } = world.objectStore;
    await write(9);
    await awaitTiered();
    await world.runFor(3_000);
    const server = tiered.leader();
    await world.run(varve.admin.deleteTopic(catalogTopicName));
    await stop(tiered, server);
    for (const [key, { bytes }] of [...objects].filter(([key]) => key.endsWith(".manifest"))) {
      if (fault === "missing") objects.delete(key);
      else bytes[40] = bytes[40]! ^ 1;
    }
    await start(tiered, server);
    await write(3);
    await awaitTiered();
    await world.runFor(30_000);
    expect(await findings()).toEqual([]);
    const [source] = await world.run(varve.admin.archive.list());
    await world.run(varve.admin.archive.restore(source!, { name: "copy" }), 60_000);
    expect(await readAll(tiered, "copy")).toEqual(written);
  }),
);
