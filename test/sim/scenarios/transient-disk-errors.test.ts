// A server survives transient disk errors and leaves no stray files.

import { expect, test } from "vitest";
import type { SupervisedServer } from "../supervised-server.ts";
import { inSmallCluster, inSmallWorld } from "./small-world.ts";

const journalFileBytes = 262_144;

// Seed 30011: a segment sync could not write the leader epochs, and the server treated that as fatal.
test("a record larger than a journal file is acknowledged late, and the server stays up, while it can open no file", async () => {
  await inSmallWorld(1, async ({ world, broker, server, varve, serverErrors }) => {
    await world.run(varve.admin.createTopic({ name: "t" }));
    const { openFilesMax } = broker.disk;
    broker.disk.openFilesMax = 0;
    let isAcknowledged = false;
    const sent = varve.send("t", { value: "x".repeat(journalFileBytes) }).then((receipt) => {
      isAcknowledged = true;
      return receipt;
    });
    await world.runFor(5_000);
    expect([isAcknowledged, server.isUp]).toEqual([false, true]);
    broker.disk.openFilesMax = openFilesMax;
    expect(await world.run(sent, 60_000)).toMatchObject({ partition: 0, offset: 0 });
    server.kill("power");
    await world.runUntil(() => server.isUp, 60_000);
    const [end] = await world.run(varve.admin.listOffsets("t", "latest"));
    expect(end?.offset).toBe(1);
    expect(serverErrors).toEqual([]);
  });
});

// Seed 30026: deleting a topic between attempts to create its partition left the directory behind.
test("deleting a topic whose partition cannot be created leaves no directory", async () => {
  await inSmallWorld(1, async ({ world, broker, varve }) => {
    await world.run(varve.admin.createTopic({ name: "t" }));
    const before = broker.disk.root.names().length;
    for (let free = 0; free < 4; free++) {
      await world.run(varve.admin.createTopic({ name: "brief" }));
      const { openFilesMax } = broker.disk;
      // The journal and the two logs have files open; the limit allows this many more.
      broker.disk.openFilesMax = 4 + free;
      await world.run(varve.admin.createPartitions("brief", 2).catch(() => {}));
      await world.run(varve.admin.deleteTopic("brief"));
      broker.disk.openFilesMax = openFilesMax;
      await world.runFor(10_000);
      expect(broker.disk.root.names().length).toBe(before);
    }
  });
});

const config = { "min.insync.replicas": 2, "segment.bytes": 16_384, "max.message.bytes": 16_000 } as const;
/** A dozen of them fill more than one segment. */
const value = "x".repeat(2_000);

test("a broker that cannot open files hands over old and new partitions, and leads again later", async () => {
  await inSmallCluster(1, 3, async ({ world, varve, observer, serverErrors }) => {
    await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 3, config }), 60_000);
    await world.run(varve.send("t", { value }), 60_000);
    const { nodeId, node } = observer.someLeader(world.random.stream("leader")) as SupervisedServer;
    const { openFilesMax } = node.disk;
    node.disk.openFilesMax = 0;
    for (let count = 0; count < 12; count += 1) await world.run(varve.send("t", { value }), 30_000);
    await world.run(varve.admin.createTopic({ name: "new", partitions: 3, replicationFactor: 3, config }), 60_000);
    for (const partition of [0, 1, 2]) await world.run(varve.send("new", { partition, value }), 30_000);
    const leaders = () =>
      [...observer.committed!.image.topics.values()].flatMap(({ partitions }) =>
        [...partitions.values()].map(({ leader }) => leader),
      );
    expect(leaders()).not.toContain(nodeId);
    node.disk.openFilesMax = openFilesMax;
    // Preferred leader elections run periodically.
    await world.runFor(600_000);
    expect(leaders()).toContain(nodeId);
    expect(serverErrors).toEqual([]);
  });
});

test("while no broker can open files, partitions keep a leader and handovers back off", async () => {
  await inSmallCluster(1, 3, async ({ world, servers, varve, observer, serverErrors }) => {
    await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 3, config }), 60_000);
    const openFilesMax = servers.map(({ node }) => node.disk.openFilesMax);
    for (const { node } of servers) node.disk.openFilesMax = 0;
    const state = () => [...observer.committed!.image.topics.values()][0]!.partitions.get(0)!;
    const epochs: number[] = [];
    let isOver = false;
    const writing = (async () => {
      while (!isOver) await varve.send("t", { value }).catch(() => {});
    })();
    for (let minute = 0; minute < 20; minute += 1) {
      await world.runFor(60_000);
      expect(state().leader).toBeDefined();
      epochs.push(state().leaderEpoch);
    }
    const [early, late] = [epochs[9]!, epochs.at(-1)!];
    expect(early).toBeLessThanOrEqual(15);
    expect(late - early).toBeLessThanOrEqual(5);
    for (const [at, { node }] of servers.entries()) node.disk.openFilesMax = openFilesMax[at]!;
    isOver = true;
    await world.run(writing, 130_000);
    await world.run(varve.send("t", { value }), 30_000);
    expect(serverErrors).toEqual([]);
  });
});
