// Several replicas of a partition are corrupt, and repair each other without discarding anything.

import type { DamagedRecordsError } from "@varve/client";
import { expect, test } from "vitest";
import type { SupervisedServer } from "../supervised-server.ts";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";

const values = Array.from({ length: 40 }, (_, number) => `${number} ${"x".repeat(1_000)}`);
const config = { "min.insync.replicas": 2, "segment.bytes": 16_384 } as const;

/** Creates and fills a topic. @returns the paths of its segments, which are the same on all replicas. */
async function fill({ world, varve, servers }: SmallCluster, name: string): Promise<readonly string[]> {
  const { topicId } = await world.run(varve.admin.createTopic({ name, replicationFactor: servers.length, config }));
  for (const value of values) await world.run(varve.send(name, { value }), 60_000);
  const names = servers[0]!.node.disk.directory(`${topicId}-0`).names();
  return names.filter((file) => file.endsWith(".log")).map((file) => `${topicId}-0/${file}`);
}

/** Restarts all servers, which empties their caches, and runs `corrupt` while they are down. */
async function whileStopped(cluster: SmallCluster, corrupt: () => void): Promise<void> {
  const { world, servers } = cluster;
  for (const server of servers) server.stop();
  await world.runFor(5_000);
  await cluster.awaitHealthy();
  for (const server of servers) server.kill("process");
  corrupt();
  await world.runFor(100);
  await cluster.awaitHealthy();
}

async function read({ world, varve }: SmallCluster, name: string, withinMs = 30_000) {
  const found: string[] = [];
  const skipped: DamagedRecordsError[] = [];
  const onDamaged = (error: DamagedRecordsError) => {
    skipped.push(error);
    return "skip" as const;
  };
  const reading = (async () => {
    for await (const record of varve.consume(name, { from: "earliest", until: "end", onDamaged }))
      found.push(record.text());
  })();
  await world.run(reading, withinMs);
  return { found, skipped };
}

/** Flips a bit in a segment's batch number `batch`. */
function flip({ node }: SupervisedServer, path: string, batch: number): void {
  node.disk.flipBit(path, batch * 1_075 + 500);
}

for (const [count, where] of [
  [2, "different segments"],
  [2, "one segment"],
  [3, "one segment"],
] as const) {
  test(`${count} replicas that are corrupt in ${where} end up intact, and accept writes meanwhile`, () =>
    inSmallCluster(count, count, async (cluster) => {
      const { world, varve, servers, serverErrors } = cluster;
      const paths = (await fill(cluster, "t")).slice(0, 2);
      const originals = paths.map((path) => servers[0]!.node.disk.contents(path));
      await whileStopped(cluster, () => {
        for (const [at, server] of servers.entries()) flip(server, paths[where === "one segment" ? 0 : at]!, 3 + at);
      });
      expect(await read(cluster, "t")).toEqual({ found: values, skipped: [] });
      await world.run(varve.send("t", { value: "later" }), 5_000);
      await world.runFor(20_000);
      for (const { node } of servers)
        for (const [at, path] of paths.entries())
          expect(Buffer.compare(node.disk.contents(path), originals[at]!)).toBe(0);
      expect((await world.run(varve.admin.describeHealth())).findings).toEqual([]);
      expect(serverErrors).toEqual([]);
    }));
}

test("a batch that is corrupt everywhere is reported, and delays neither writes nor other repairs", () =>
  inSmallCluster(1, 2, async (cluster) => {
    const { world, varve, servers } = cluster;
    const [lost] = await fill(cluster, "lost");
    const [other] = await fill(cluster, "other");
    await whileStopped(cluster, () => {
      for (const [at, server] of servers.entries()) for (const batch of [3, 8 + at]) flip(server, lost!, batch);
    });
    expect((await read(cluster, "lost")).found).toEqual(values.toSpliced(3, 1));
    await world.run(varve.send("lost", { value: "later" }), 5_000);
    // Long enough for the backoff to reach its maximum.
    await world.runFor(70_000);
    const { findings } = await world.run(varve.admin.describeHealth());
    expect(findings.map(({ next }) => next.split(",")[0])).toEqual(
      servers.map(() => "no replica has offsets 3 to 3 intact"),
    );
    for (const [at, server] of servers.entries()) flip(server, other!, 5 + at);
    expect(await read(cluster, "other", 3_000)).toEqual({ found: values, skipped: [] });
  }));

test("a quarantined log supplies the batch that its replacement cannot get from the leader", () =>
  inSmallCluster(2, 3, async (cluster) => {
    const { servers, world } = cluster;
    const [path] = await fill(cluster, "t");
    const [first, ...others] = servers;
    for (const server of servers) server.stop();
    await world.runFor(5_000);
    await cluster.awaitHealthy();
    first!.kill("power");
    first!.node.disk.flipBit(`${path!.split("/")[0]}/partition.metadata`, 15);
    for (const server of others) flip(server, path!, 3);
    await world.runFor(30_000);
    await cluster.awaitHealthy();
    expect(first!.node.disk.root.names()).toContain("quarantine");
    expect(await read(cluster, "t")).toEqual({ found: values, skipped: [] });
  }));

test("a stalled source does not keep a replica from asking the next", () =>
  inSmallCluster(3, 3, async (cluster) => {
    const { servers, observer } = cluster;
    const [path] = await fill(cluster, "t");
    await whileStopped(cluster, () => {});
    const { leader, inSyncReplicas } = observer.topic("t")!.partitions.get(0)!;
    flip(observer.server(leader!)!, path!, 3);
    servers.find(({ nodeId }) => nodeId === inSyncReplicas.find((one) => one !== leader))!.node.pause(60_000);
    expect(await read(cluster, "t", 50_000)).toEqual({ found: values, skipped: [] });
  }));
