// Tiered topics on a store that lies or loses objects, and on a corrupt or filling disk.

import { nodeCompression } from "@varve/runtime/node";
import { healthyObjectStore, type SimObject, SimObjectStore } from "@varve/sim";
import { decodeManifest } from "@varve/tiered";
import { expect, test } from "vitest";
import { filesOf } from "./cold-copy.ts";
import { readAll, start, stop } from "./steps.ts";
import { inTieredWorld, type TieredWorld, tieredConfig } from "./tiered-world.ts";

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

test("records stay on disk while a follower has another store than its leader, as with a local directory", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, varve, servers, written, write, awaitTiered, leader, replicaOn } = tiered;
    const follower = servers.find((server) => server.isBroker && server !== leader())!;
    const local = new SimObjectStore(world.scheduler, world.random.stream("local"), () => 0);
    await stop(tiered, follower);
    const port = world.objectStore.port;
    world.objectStore.port = (process) =>
      process.node === follower.name ? local.port(process) : port.call(world.objectStore, process);
    await start(tiered, follower);
    await tiered.awaitHealthy();
    await write(8);
    await world.runFor(20_000);
    expect(replicaOn(leader())!.log.logStart).toBe(0);
    expect((await world.run(varve.admin.describeHealth())).findings).toMatchObject([
      { kind: "remote-storage-failing", what: expect.stringContaining("the same store on every broker") },
    ]);
    world.objectStore.port = port;
    await stop(tiered, follower);
    await start(tiered, follower);
    await awaitTiered();
    expect(await readAll(tiered, "t")).toEqual(written);
  }));

test("a restored topic has the retention that its original inherited", () =>
  inTieredWorld({}, async ({ world, varve: { admin }, write, awaitTiered }) => {
    const setDefault = (days: number) =>
      world.run(admin.settings.alter({ set: { "log.retention.ms": days * 86_400_000 } }));
    await setDefault(400);
    await write(8);
    await awaitTiered();
    await world.runFor(3_000);
    const [source] = await world.run(admin.archive.list());
    await world.run(admin.archive.restore(source!, { name: "copy" }), 60_000);
    await setDefault(1);
    expect(await world.run(admin.describeConfigs("copy"))).toContainEqual(
      expect.objectContaining({ key: "retention.ms", value: String(400 * 86_400_000) }),
    );
  }));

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

const flipBit = (objects: Map<string, SimObject>, key: string) => {
  const { bytes, modifiedMs } = objects.get(key)!;
  objects.set(key, { bytes: bytes.with(bytes.length >> 1, bytes[bytes.length >> 1]! ^ 1), modifiedMs });
};

test.each([
  { fault: "vanishes", act: (objects, key) => objects.delete(key) },
  { fault: "is corrupted", act: flipBit },
  { fault: "has its sidecar corrupted", act: (objects, key) => flipBit(objects, key.replace(/log$/, "meta")) },
])("an object that $fault before its records leave the disk is uploaded again", ({ act }) =>
  inTieredWorld({ topic: { ...tieredConfig, "local.retention.ms": -1 } }, async (tiered) => {
    const { world, varve, written, write, awaitTiered, segmentKeys, findings } = tiered;
    await write(10);
    // The regular listings are now minutes apart.
    await world.runFor(240_000);
    act(world.objectStore.objects, segmentKeys()[1]!);
    await world.run(varve.admin.alterConfigs("t", { set: { "local.retention.ms": 0 } }));
    await awaitTiered();
    expect(await readAll(tiered, "t")).toEqual(written);
    expect(await findings()).toEqual([]);
  }),
);

test.each([
  { fault: "vanishes", act: (objects, key) => objects.delete(key) },
  { fault: "is corrupted", act: flipBit },
])("the manifest of an idle partition is written again if it $fault", ({ act }) =>
  inTieredWorld({}, async ({ world, write, awaitTiered }) => {
    const { objects } = world.objectStore;
    await write(10);
    await awaitTiered();
    await world.runFor(3_000);
    const key = [...objects.keys()].find((each) => each.includes("/manifests/"))!;
    const segmentsIn = () => decodeManifest(key, objects.get(key)!.bytes, nodeCompression).segments;
    const segments = segmentsIn();
    act(objects, key);
    await world.runFor(30_000);
    expect(segmentsIn()).toEqual(segments);
  }),
);

test("uploaded records stay on disk while the store is down, unless they expire", () =>
  inTieredWorld({ topic: { ...tieredConfig, "local.retention.ms": -1 } }, async (tiered) => {
    const { world, varve, written, write, awaitTiered, segmentKeys, leader, replicaOn, findings } = tiered;
    await write(10);
    await world.runFor(240_000);
    world.objectStore.objects.delete(segmentKeys()[2]!);
    world.objectStore.outage = "failing";
    await world.run(varve.admin.alterConfigs("t", { set: { "local.retention.ms": 0 } }));
    await world.runFor(45_000);
    expect(replicaOn(leader())!.log.logStart).toBe(0);
    expect(await findings()).toEqual(["remote-storage-failing"]);
    await world.run(varve.admin.alterConfigs("t", { set: { "retention.bytes": 7_000 } }));
    await world.runFor(5_000);
    expect(replicaOn(leader())!.log.logStart).toBe(3);
    world.objectStore.outage = undefined;
    await awaitTiered();
    expect(await readAll(tiered, "t")).toEqual(written.slice(3));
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
    expect(await readIntact(tiered)).toEqual(written.toSpliced(3 + Math.floor(position / 1_075), 1));
    const { findings } = await world.run(varve.admin.describeHealth());
    expect(findings?.map(({ next }) => next)).toContainEqual(expect.stringContaining("no object was uploaded"));
  }),
);

test("a batch that is corrupt on every replica is left out of the upload, once each has responded", () =>
  inTieredWorld({ topic: { ...tieredConfig, "local.retention.ms": -1 } }, async (tiered) => {
    const { world, varve, servers, written, write, awaitTiered, awaitHealthy, leader, replicaOn, findings } = tiered;
    world.objectStore.outage = "failing";
    await write(10);
    await world.runFor(6_000);
    const brokers = servers.filter(({ isBroker }) => isBroker);
    const [absent, ...present] = brokers;
    // A running replica would supply the batch from memory.
    for (const server of brokers) await stop(tiered, server);
    for (const { node } of brokers)
      node.disk.flipBit([...filesOf(node).keys()].find((file) => file.endsWith("00003.log"))!, 1_500);
    world.objectStore.outage = undefined;
    for (const server of present) await start(tiered, server);
    await world.run(varve.admin.alterConfigs("t", { set: { "local.retention.ms": 0 } }));
    await world.runFor(30_000);
    expect(replicaOn(leader())!.log.logStart).toBe(3);
    expect(await findings()).toContain("remote-storage-failing");
    await start(tiered, absent!);
    await awaitTiered();
    await awaitHealthy();
    expect(await readIntact(tiered)).toEqual(written.toSpliced(4, 1));
  }));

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

function readIntact({ world, varve }: TieredWorld): Promise<string[]> {
  const records = varve.consume("t", { from: "earliest", until: "end", onDamaged: "skip" });
  return world.run(
    Array.fromAsync(records, (record) => record.text()),
    60_000,
  );
}
