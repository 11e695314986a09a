// Tiered topics on a store that lies or loses objects, and on a corrupt or filling disk.

import { healthyObjectStore } from "@varve/sim";
import { expect, test } from "vitest";
import { filesOf } from "./cold-copy.ts";
import { readAll } from "./steps.ts";
import { inTieredWorld, tieredConfig } from "./tiered-world.ts";

test.each(["droppedPutRate", "corruptPutRate"])("records stay on disk while the store has a %s of 1", (fault) =>
  inTieredWorld({}, async (tiered) => {
    const { world, written, write, awaitTiered, leader, replicaOn, findings } = tiered;
    await write(2);
    await awaitTiered();
    world.objectStore.faults = { ...healthyObjectStore, [fault]: 1 };
    await write(8);
    await world.runFor(20_000);
    expect(replicaOn(leader())!.log.logStart).toBe(2);
    expect(await findings()).toEqual(["remote-storage-failing"]);
    world.objectStore.faults = healthyObjectStore;
    await awaitTiered();
    expect(await readAll(tiered, "t")).toEqual(written);
  }),
);

test("a missing object is reported before any consumer reads it, until it is back", () =>
  inTieredWorld({}, async ({ world, write, awaitTiered, segmentKeys, findings }) => {
    const { objects } = world.objectStore;
    await write(10);
    await awaitTiered();
    const key = segmentKeys()[1]!;
    const object = objects.get(key)!;
    objects.delete(key);
    await world.runFor(25_000);
    expect(await findings()).toEqual(["remote-segment-corrupt"]);
    objects.set(key, object);
    await world.runFor(65_000);
    expect(await findings()).toEqual([]);
  }));

test("an object that vanishes before its records leave the disk is uploaded again", () =>
  inTieredWorld({ topic: { ...tieredConfig, "local.retention.ms": -1 } }, async (tiered) => {
    const { world, varve, written, write, awaitTiered, segmentKeys } = tiered;
    await write(10);
    // The regular listings are now minutes apart.
    await world.runFor(240_000);
    world.objectStore.objects.delete(segmentKeys()[1]!);
    await world.run(varve.admin.alterConfigs("t", { set: { "local.retention.ms": 0 } }));
    await awaitTiered();
    expect(await readAll(tiered, "t")).toEqual(written);
  }));

test.each([100, 1_500, 3_000])("the only replica uploads around a batch that is corrupt at byte %i", (position) =>
  inTieredWorld({ replicationFactor: 1, topic: { ...tieredConfig, "local.retention.ms": -1 } }, async (tiered) => {
    const { world, varve, written, write, awaitTiered, leader, replicaOn } = tiered;
    world.objectStore.outage = "failing";
    await write(10);
    await world.runFor(6_000);
    const { node } = leader();
    const path = [...filesOf(node).keys()].find((file) => file.endsWith("00003.log"))!;
    node.disk.flipBit(path, position);
    world.objectStore.outage = undefined;
    await world.run(varve.admin.alterConfigs("t", { set: { "local.retention.ms": 0 } }));
    await awaitTiered();
    expect(replicaOn(leader())!.log.logStart).toBe(10);
    const read = async () => {
      const values: string[] = [];
      for await (const record of varve.consume("t", { from: "earliest", until: "end", onDamaged: "skip" }))
        values.push(record.text());
      return values;
    };
    expect(await world.run(read(), 60_000)).toEqual(written.toSpliced(3 + Math.floor(position / 1_075), 1));
  }),
);

test.each([{ "retention.bytes": 3_000 }, { "retention.ms": 1_000 }])(
  "records past %j leave the disk although they were never uploaded",
  (set) =>
    inTieredWorld({}, async (tiered) => {
      const { world, varve, written, write, awaitTiered, leader, replicaOn } = tiered;
      world.objectStore.outage = "failing";
      await write(10);
      await world.run(varve.admin.alterConfigs("t", { set }));
      await world.runUntil(() => replicaOn(leader())!.log.logStart >= 6, 10_000);
      await world.run(varve.admin.alterConfigs("t", { set: { "retention.bytes": -1, "retention.ms": -1 } }));
      await write(2);
      const { logStart } = replicaOn(leader())!.log;
      world.objectStore.outage = undefined;
      await awaitTiered();
      expect(await readAll(tiered, "t")).toEqual(written.slice(logStart));
    }),
);
