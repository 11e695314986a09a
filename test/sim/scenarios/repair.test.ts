// One of three nodes loses data and repairs it without an operator.

import { partitionKey, type TopicId } from "@varve/model";
import { expect, test } from "vitest";
import { differenceBetweenReplicas } from "../health.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";

const topic = {
  name: "t",
  replicationFactor: 3,
  config: { "min.insync.replicas": 2, "segment.bytes": 16_384 },
} as const;
const valueCount = 60;
const values = Array.from({ length: valueCount }, (_, number) => `${number} ${"x".repeat(1_000)}`);
/** Includes the scrub, which finds unread corruption a few seconds after startup. */
const repairMsMax = 60_000;

interface RepairCluster extends SmallCluster {
  /** The only partition's directory. */
  readonly directory: string;
  readonly leader: SupervisedServer;
  readonly follower: SupervisedServer;
}

/** Runs `scenario` on a cluster that holds all values, then checks that all replicas are intact. */
async function repaired(seed: number, scenario: (cluster: RepairCluster) => Promise<void> | void): Promise<void> {
  await inSmallCluster(seed, 3, async (small) => {
    const { world, varve, observer, servers, serverErrors } = small;
    const { topicId } = await world.run(varve.admin.createTopic(topic), 60_000);
    for (const value of values) await world.run(varve.send("t", { value }), 60_000);
    const leader = observer.someLeader(world.random.stream("leader")) as SupervisedServer;
    const follower = servers.find((server) => server !== leader) as SupervisedServer;
    await scenario({
      ...small,
      leader,
      follower,
      directory: partitionKey({ topicId: topicId as TopicId, partition: 0 }),
    });
    // Consumers never see the corruption.
    expect(await read(small)).toEqual(values);
    await world.runFor(repairMsMax);
    await small.awaitHealthy();
    expect(differenceBetweenReplicas(observer, () => false)).toBeUndefined();
    for (const server of servers) expect(server.ports?.metrics.value("varve_damaged_logs")).toBe(0);
    expect(await read(small)).toEqual(values);
    expect(serverErrors).toEqual([]);
  });
}

async function read({ world, varve }: SmallCluster): Promise<readonly string[]> {
  const found: string[] = [];
  const reading = (async () => {
    for await (const record of varve.consume("t", { from: "earliest", until: "end" })) found.push(record.text());
  })();
  await world.run(reading, 120_000);
  return found;
}

/** The paths of the partition's segments, oldest first. */
function segmentsOf({ node }: SupervisedServer, directory: string): readonly string[] {
  const names = node.disk
    .directory(directory)
    .names()
    .filter((name) => name.endsWith(".log"));
  expect(names.length).toBeGreaterThan(3);
  return names.map((name) => `${directory}/${name}`);
}

async function restart({ world }: SmallCluster, server: SupervisedServer): Promise<void> {
  await world.runUntil(() => server.isUp, 60_000);
}

for (const role of ["follower", "leader"] as const) {
  test(`a ${role} repairs flipped bits in its segments`, () =>
    repaired(1, (cluster) => {
      const [first, second] = segmentsOf(cluster[role], cluster.directory);
      for (const path of [first!, second!]) cluster[role].node.disk.flipBit(path, 5_000);
    }));

  test(`a ${role} restores a missing segment`, () =>
    repaired(2, async (cluster) => {
      const server = cluster[role];
      const [, second] = segmentsOf(server, cluster.directory);
      server.kill("process");
      const { disk } = server.node;
      disk
        .directory(cluster.directory)
        .set(disk.nextSequence(), second!.slice(cluster.directory.length + 1), undefined);
      await restart(cluster, server);
    }));

  test(`a ${role} repairs a bad sector at the end of an idle log`, () =>
    repaired(8, async (cluster) => {
      const { world, servers, observer, directory } = cluster;
      // Restart all servers to empty their tail caches.
      for (const server of servers) server.stop();
      await world.runFor(5_000);
      await cluster.awaitHealthy();
      const leader = observer.someLeader(world.random.stream("leader"));
      const server = servers.find((one) => (one === leader) === (role === "leader"))!;
      const path = segmentsOf(server, directory).at(-1)!;
      const { disk } = server.node;
      const original = disk.file(path);
      disk.markBadSector(path, original.size - 1);
      if (role === "leader") expect(await read(cluster)).toEqual(values);
      await world.runUntil(() => disk.file(path) !== original, repairMsMax);
    }));
}

test("a follower restores a truncated active segment", () =>
  repaired(3, async (cluster) => {
    const { follower, directory } = cluster;
    const path = segmentsOf(follower, directory).at(-1)!;
    follower.stop();
    await cluster.world.runUntil(() => !follower.node.alive, 60_000);
    const { disk } = follower.node;
    disk.file(path).resize(disk.nextSequence(), 100);
    await restart(cluster, follower);
  }));

test("a follower restores a missing partition directory", () =>
  repaired(4, async (cluster) => {
    const { follower, directory } = cluster;
    follower.kill("power");
    const { disk } = follower.node;
    disk.root.set(disk.nextSequence(), directory, undefined);
    await restart(cluster, follower);
  }));

test("a follower recovers from a corrupt journal", () =>
  repaired(5, async (cluster) => {
    const { follower } = cluster;
    follower.kill("power");
    follower.node.disk.flipBit("journal/0000.journal", 30);
    await restart(cluster, follower);
  }));

test("a combined broker and controller recovers from losing its disk", () =>
  repaired(6, async (cluster) => {
    cluster.leader.loseDisk();
    await restart(cluster, cluster.leader);
  }));

test("a controller restores its metadata log and Raft state", () =>
  repaired(7, async (cluster) => {
    const server = cluster.observer.activeController as SupervisedServer;
    server.kill("process");
    server.node.stores.corrupt("controller/store");
    await restart(cluster, server);
  }));
