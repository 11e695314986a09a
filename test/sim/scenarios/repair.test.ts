// One of three nodes loses data and repairs it without an operator.

import { partitionKey, type TopicId } from "@varve/model";
import { expect, test } from "vitest";
import { differenceBetweenReplicas } from "../health.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";

const topic = { name: "t", replicationFactor: 3, config: { "min.insync.replicas": 2, "segment.bytes": 16_384 } } as const;
const valueCount = 60;
const values = Array.from({ length: valueCount }, (_, number) => `${number} ${"x".repeat(1_000)}`);
/** How long it may take: the scrub looks for damage that nobody meets, a few seconds after a start. */
const repairMsMax = 60_000;

interface HistoryBuilder extends SmallCluster {
  /** Of the only partition. */
  readonly folder: string;
  readonly leader: SupervisedServer;
  readonly follower: SupervisedServer;
}

/** Tells `story` of a cluster that holds all values, and sees that everything is whole behind it. */
async function repaired(seed: number, story: (told: HistoryBuilder) => Promise<void> | void): Promise<void> {
  await inSmallCluster(seed, 3, async (small) => {
    const { world, varve, observer, servers, serverErrors } = small;
    const { topicId } = await world.run(varve.admin.createTopic(topic), 60_000);
    for (const value of values) await world.run(varve.send("t", { value }), 60_000);
    const leader = observer.someLeader(world.random.stream("leader")) as SupervisedServer;
    const follower = servers.find((server) => server !== leader) as SupervisedServer;
    await story({ ...small, leader, follower, folder: partitionKey({ topicId: topicId as TopicId, partition: 0 }) });
    // A consumer meets nothing of it.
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

/** The names of its segments, the oldest first. */
function segmentsOf({ node }: SupervisedServer, folder: string): readonly string[] {
  const names = node.disk
    .directory(folder)
    .names()
    .filter((name) => name.endsWith(".log"));
  expect(names.length).toBeGreaterThan(3);
  return names.map((name) => `${folder}/${name}`);
}

async function restart({ world }: SmallCluster, server: SupervisedServer): Promise<void> {
  await world.runUntil(() => server.isUp, 60_000);
}

for (const who of ["follower", "leader"] as const) {
  test(`flipped bits in a ${who}'s segment`, () =>
    repaired(1, (told) => {
      const [first, second] = segmentsOf(told[who], told.folder);
      for (const path of [first!, second!]) told[who].node.disk.flipBit(path, 5_000);
    }));

  test(`a missing segment on a ${who}`, () =>
    repaired(2, async (told) => {
      const server = told[who];
      const [, second] = segmentsOf(server, told.folder);
      server.kill("process");
      const { disk } = server.node;
      disk.directory(told.folder).set(disk.nextSequence(), second!.slice(told.folder.length + 1), undefined);
      await restart(told, server);
    }));

  test(`a bad sector at the end of a ${who}'s idle log`, () =>
    repaired(8, async (told) => {
      const { world, servers, observer, folder } = told;
      // So that nobody has the newest batches in memory.
      for (const server of servers) server.stop();
      await world.runFor(5_000);
      await told.awaitHealthy();
      const leader = observer.someLeader(world.random.stream("leader"));
      const server = servers.find((one) => (one === leader) === (who === "leader"))!;
      const path = segmentsOf(server, folder).at(-1)!;
      const { disk } = server.node;
      disk.markBadSector(path, disk.file(path).size - 1);
      if (who === "leader") expect(await read(told)).toEqual(values);
      await world.runUntil(() => disk.root.names().includes("quarantine"), repairMsMax);
    }));
}

test("a truncated active segment on a follower", () =>
  repaired(3, async (told) => {
    const { follower, folder } = told;
    const path = segmentsOf(follower, folder).at(-1)!;
    follower.stop();
    await told.world.runUntil(() => !follower.node.alive, 60_000);
    const { disk } = follower.node;
    disk.file(path).resize(disk.nextSequence(), 100);
    await restart(told, follower);
  }));

test("a missing partition directory on a follower", () =>
  repaired(4, async (told) => {
    const { follower, folder } = told;
    follower.kill("power");
    const { disk } = follower.node;
    disk.root.set(disk.nextSequence(), folder, undefined);
    await restart(told, follower);
  }));

test("the journal of a follower", () =>
  repaired(5, async (told) => {
    const { follower } = told;
    follower.kill("power");
    follower.node.disk.flipBit("journal/0000.journal", 30);
    await restart(told, follower);
  }));

test("the whole disk of a node that is a controller, too", () =>
  repaired(6, async (told) => {
    told.leader.loseDisk();
    await restart(told, told.leader);
  }));

test("a controller's metadata log and Raft state", () =>
  repaired(7, async (told) => {
    const server = told.observer.activeController as SupervisedServer;
    server.kill("process");
    server.node.stores.corrupt("controller/store");
    await restart(told, server);
  }));
