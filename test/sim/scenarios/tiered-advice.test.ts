// Following the advice of health findings on a tiered topic loses no record.

import { healthProblems } from "@varve/client";
import { expect, test } from "vitest";
import { sendAll } from "./steps.ts";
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
