// One node's data directory is replaced by an older copy, while the cluster has moved on.

import { expect, test } from "vitest";
import type { SupervisedServer } from "../supervised-server.ts";
import { type ColdCopy, copyOf, restore } from "./cold-copy.ts";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";
import { numbered, readAll, sendAll, start, stop } from "./steps.ts";

const [early, late] = [numbered("early", 30), numbered("late", 30)];
const all = [...early, ...late].sort();
const topic = { name: "t", partitions: 3, replicationFactor: 3 };

function warnings({ node }: SupervisedServer): number {
  return node.logBook.lines.filter(({ message }) => message.includes("older copy")).length;
}

/** Stops all servers, copies their directories, and starts them again. */
async function backUp(cluster: SmallCluster): Promise<readonly ColdCopy[]> {
  await cluster.world.run(
    Promise.all(cluster.servers.map((server) => new Promise<void>((done) => server.stopForGood(done)))),
    60_000,
  );
  const copies: ColdCopy[] = [];
  for (const server of cluster.servers) copies.push(await copyOf(cluster, server));
  for (const server of cluster.servers) server.start();
  await cluster.awaitHealthy();
  return copies;
}

/** Kills all servers, restores one, and starts them so that the stale one completes the quorum. */
async function restoreOne(cluster: SmallCluster, at: number, copy: ColdCopy, idleStarts = 0): Promise<void> {
  const { world, servers } = cluster;
  const [stale, first, last] = [0, 1, 2].map((step) => servers[(at + step) % 3]!);
  for (const server of servers) server.kill("process");
  await restore(cluster, stale!, copy);
  for (let count = 0; count < idleStarts; count++) {
    stale!.start();
    await world.runFor(500);
    stale!.kill("process");
  }
  first!.start();
  await world.runFor(2_500);
  await start(cluster, stale!);
  await start(cluster, last!);
  await cluster.awaitHealthy();
}

test.each([
  { at: 0, idleStarts: 0 },
  { at: 1, idleStarts: 0 },
  { at: 2, idleStarts: 0 },
  { at: 0, idleStarts: 5 },
])("a node restored from an older cold copy truncates no other replica: %o", ({ at, idleStarts }) =>
  inSmallCluster(1 + at, 3, async (cluster) => {
    const { world, varve, servers, serverErrors } = cluster;
    await world.run(varve.admin.createTopic(topic));
    await sendAll(cluster, "t", early);
    const copies = await backUp(cluster);
    await sendAll(cluster, "t", late);
    await restoreOne(cluster, at, copies[at]!, idleStarts);
    expect((await readAll(cluster, "t")).sort()).toEqual(all);
    expect(servers.map(warnings)).toEqual(servers.map((_, other) => (other === at ? 1 : 0)));
    expect(serverErrors).toEqual([]);
  }),
);

test("a partition whose only replica is on the restored node comes up", () =>
  inSmallCluster(1, 3, async (cluster) => {
    const { world, varve, servers } = cluster;
    await world.run(varve.admin.createTopic({ ...topic, replicationFactor: 1 }));
    await sendAll(cluster, "t", early);
    const copies = await backUp(cluster);
    await restoreOne(cluster, 0, copies[0]!);
    expect((await readAll(cluster, "t")).sort()).toEqual([...early].sort());
    expect(servers.map(warnings)).toEqual([1, 0, 0]);
  }));

test("a whole cluster restored from one cold copy has no stale node", () =>
  inSmallCluster(1, 3, async (cluster) => {
    const { world, varve, servers } = cluster;
    await world.run(varve.admin.createTopic(topic));
    await sendAll(cluster, "t", early);
    const copies = await backUp(cluster);
    for (const server of servers) server.kill("process");
    for (const [at, server] of servers.entries()) await restore(cluster, server, copies[at]!);
    cluster.resetInvariants();
    for (const server of servers) server.start();
    // `awaitHealthy` compares with the newest metadata ever committed, which the restore discarded.
    await world.runUntil(() => servers.every(({ isUp }) => isUp), 60_000);
    expect((await readAll(cluster, "t")).sort()).toEqual([...early].sort());
    expect(servers.map(warnings)).toEqual([0, 0, 0]);
  }));

test.each(["process", "power"] as const)("a %s crash at any point of a start never looks like a restore", (death) =>
  inSmallCluster(1, 3, async (cluster) => {
    const { world, varve, servers, serverErrors } = cluster;
    const server = servers[0]!;
    await world.run(varve.admin.createTopic(topic));
    await sendAll(cluster, "t", early);
    await stop(cluster, server);
    const before = server.node.disk.effects;
    await start(cluster, server);
    const effects = server.node.disk.effects - before;
    for (let effectsAhead = 1; effectsAhead <= effects; effectsAhead++) {
      await stop(cluster, server);
      server.crashNextStarts([{ effectsAhead, death }]);
      server.start();
      await world.runUntil(() => !server.isStarting, 60_000);
      server.cancelCrashes();
      server.kill(death);
      await start(cluster, server);
      expect(warnings(server), `effect ${effectsAhead}`).toBe(0);
    }
    expect(serverErrors).toEqual([]);
  }),
);
