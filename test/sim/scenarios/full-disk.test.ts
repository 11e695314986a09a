// Another program fills the disk: controllers exit, and their restart waits for free space.

import { startServer } from "@varve/server";
import { expect, test } from "vitest";
import { inSmallCluster, inSmallWorld, settings } from "./small-world.ts";

const waits = "the disk is full; waiting for free space before starting";

test("controllers stopped by a full disk wait for space and recover every acked record", async () => {
  await inSmallCluster(1, 3, async ({ world, servers, varve, serverErrors, awaitHealthy }) => {
    await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 3 }), 60_000);
    for (const value of ["a", "b", "c"]) await world.run(varve.send("t", { value }), 60_000);
    const { capacityBytes } = servers[0]!.node.disk;
    for (const { node } of servers) node.disk.capacityBytes = node.disk.usedBytes;
    varve.admin.createTopic({ name: "more" }).catch(() => {});
    await world.runFor(60_000);
    const ended = servers.filter(({ isUp }) => !isUp);
    expect(ended.length).toBeGreaterThanOrEqual(2);
    expect(world.trace.counts.get("server.start-failed.no-space")).toBeUndefined();
    expect(world.trace.counts.get("server.exit.diskFull")).toBe(ended.length);
    for (const { node } of ended) expect(node.logBook.lines.filter(({ message }) => message === waits)).toHaveLength(1);

    for (const { node } of servers) node.disk.capacityBytes = capacityBytes;
    await awaitHealthy();
    expect(await world.run(varve.send("t", { value: "d" }), 60_000)).toMatchObject({ offset: 3 });
    expect(serverErrors).toEqual(
      ended.map(() => expect.stringMatching(/^fatal server error: .*controller\/.*no space/)),
    );
  });
});

test("startup waits until 1 MiB is free, and then a topic can be deleted", async () => {
  await inSmallWorld(1, async ({ world, broker, server, varve, serverErrors }) => {
    await world.run(varve.admin.createTopic({ name: "t" }));
    server.kill("process");
    broker.disk.capacityBytes = broker.disk.usedBytes + 1_048_575;
    await world.runFor(10_000);
    expect(server.isUp).toBe(false);
    broker.disk.capacityBytes += 1;
    await world.runUntil(() => server.isUp, 2_000);
    await world.run(varve.admin.deleteTopic("t"), 60_000);
    expect(serverErrors).toEqual([]);
  });
});

test("a startup that is waiting for space aborts promptly without writing", async () => {
  await inSmallWorld(1, async ({ world }) => {
    const { ports, disk } = world.node("full", { capacityBytes: 0 });
    const stop = new AbortController();
    const serverPorts = { ...ports, loadNetwork: async () => ports.network };
    const ended = startServer(settings, serverPorts, { fatal: () => {} }, stop.signal).catch((error: unknown) => error);
    await world.runFor(10_500);
    stop.abort(new Error("ended by SIGTERM"));
    expect(await world.run(ended, 1)).toBe(stop.signal.reason);
    expect(disk.root.names()).toEqual([]);
  });
});
