// Tiered topics after an operator has deleted the catalog, as its repair requires.

import { catalogTopicName } from "@varve/model";
import { healthyObjectStore } from "@varve/sim";
import { expect, test } from "vitest";
import { readAll, start, stop } from "./steps.ts";
import { inTieredWorld } from "./tiered-world.ts";

test("a leader goes on uploading, and its successor has the whole history", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, varve, written, write, awaitTiered, leader, findings } = tiered;
    await write(10);
    await awaitTiered();
    await world.run(varve.admin.deleteTopic(catalogTopicName));
    await write(10);
    await awaitTiered();
    expect(await readAll(tiered, "t")).toEqual(written);
    const first = leader();
    await stop(tiered, first);
    await start(tiered, first);
    await world.runFor(30_000);
    expect(await readAll(tiered, "t")).toEqual(written);
    expect(await findings()).toEqual([]);
  }));

test.each(["intact", "missing", "corrupt"])(
  "a new leader rebuilds the list from a bucket whose manifest is %s",
  (state) =>
    inTieredWorld({ replicationFactor: 1 }, async (tiered) => {
      const { world, varve, written, write, awaitTiered, leader, findings } = tiered;
      const { objects } = world.objectStore;
      await write(20);
      await awaitTiered();
      await world.runFor(5_000);
      const only = leader();
      await stop(tiered, only);
      await world.run(varve.admin.deleteTopic(catalogTopicName));
      for (const [key, object] of objects) {
        if (!key.endsWith(".manifest")) continue;
        if (state === "missing") objects.delete(key);
        if (state === "corrupt") objects.set(key, { ...object, bytes: object.bytes.subarray(1) });
      }
      // A leader that started without the store would give up the history.
      world.objectStore.faults = { ...healthyObjectStore, errorRate: 1 };
      await start(tiered, only);
      await world.runFor(20_000);
      expect(await findings()).toContain("remote-storage-failing");
      world.objectStore.faults = healthyObjectStore;
      await write(10);
      await awaitTiered();
      await world.runFor(30_000);
      expect(await readAll(tiered, "t")).toEqual(written);
      expect(await findings()).toEqual([]);
    }),
);
