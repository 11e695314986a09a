// A node is slow but steady, and a topic is written to more often than that node can fsync.

import { expect, test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import { type HangCluster, inHangCluster } from "./hung-node-world.ts";

const seatsOf = ({ partitions }: HangCluster, nodeId: number) =>
  partitions().filter(({ inSyncReplicas }) => inSyncReplicas.includes(nodeId)).length;

/** Writes to every partition until it is disposed, and notes the longest wait for an ack. */
function keepWriting({ world, varve, partitions }: HangCluster, intervalMs: number) {
  const producer = varve.producer({ lingerMs: 0 });
  let timer: { cancel(): void };
  const load = { longestMs: 0, [Symbol.dispose]: () => timer.cancel() };
  const write = () => {
    const sentMs = world.nowMs;
    const acked = () => (load.longestMs = Math.max(load.longestMs, world.nowMs - sentMs));
    for (const partition of partitions().keys()) producer.send("t", { value: "v", partition }).then(acked, () => {});
    timer = world.after(intervalMs, write);
  };
  write();
  return load;
}

test.for([
  { fsyncMs: 35, intervalMs: 4 },
  { fsyncMs: 120, intervalMs: 20 },
  { fsyncMs: 600, intervalMs: 250 },
])("a follower that is always an fsync behind rejoins within seconds: %j", ({ fsyncMs, intervalMs }) =>
  inHangCluster({ config: { "auto.demotion.enable": false } }, async (cluster) => {
    const { world, varve, bystander } = cluster;
    await world.run(varve.admin.setDemoted(bystander.nodeId, true));
    degrade(cluster, bystander, { kind: "slow-fsync", delayMs: fsyncMs });
    using load = keepWriting(cluster, intervalMs);
    await world.runFor(2_000);
    expect(seatsOf(cluster, bystander.nodeId)).toBe(0);
    expect(load.longestMs).toBeLessThan(30);
    await world.run(varve.admin.setDemoted(bystander.nodeId, false));
    await world.runUntil(() => seatsOf(cluster, bystander.nodeId) === 3, 5_000);
    expect(load.longestMs).toBeLessThan(4 * fsyncMs);
  }),
);

test("a node with a slow disk is ready within 5 s of its restart", () =>
  inHangCluster({}, async (cluster) => {
    const { world, bystander } = cluster;
    degrade(cluster, bystander, { kind: "slow-fsync", delayMs: 35 });
    using _load = keepWriting(cluster, 4);
    bystander.stop();
    await world.runUntil(() => !bystander.isUp, 30_000);
    await world.runUntil(() => bystander.isStarting, 30_000);
    await world.runUntil(() => seatsOf(cluster, bystander.nodeId) === 3, 5_000);
  }));

test("a node that stops first waits for the slow node to rejoin, so no ISR is left with one member", () =>
  inHangCluster({}, async (cluster) => {
    const { world, bystander, servers, partitions, observer } = cluster;
    degrade(cluster, bystander, { kind: "slow-fsync", delayMs: 600 });
    using _load = keepWriting(cluster, 250);
    await world.runUntil(() => seatsOf(cluster, bystander.nodeId) === 0, 30_000);
    await world.runFor(3_000);
    const other = servers.find((server) => server !== bystander && server !== observer.activeController)!;
    other.stop();
    await world.runUntil(() => seatsOf(cluster, other.nodeId) === 0, 15_000);
    expect(partitions().map(({ inSyncReplicas }) => inSyncReplicas.length)).toEqual([2, 2, 2]);
  }));

test("a slow node keeps the second copy of a topic with min.insync.replicas=1, and leads after a kill", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve, bystander, servers, observer } = cluster;
    const config = { "min.insync.replicas": 1 };
    await world.run(varve.admin.createTopic({ name: "pairs", partitions: 6, replicationFactor: 2, config }));
    const pairs = () => [...observer.topic("pairs")!.partitions.values()];
    degrade(cluster, bystander, { kind: "slow-fsync" });
    using _load = keepWriting(cluster, 100);
    await world.runUntil(() => seatsOf(cluster, bystander.nodeId) === 0, 30_000);
    await world.runFor(2_000);
    expect(pairs().filter(({ inSyncReplicas }) => inSyncReplicas.length < 2)).toEqual([]);
    expect(pairs().filter(({ leader }) => leader === bystander.nodeId)).toEqual([]);
    const other = servers.find((server) => server !== bystander && server !== observer.activeController)!;
    other.kill("process", 60_000);
    await world.runFor(10_000);
    expect(pairs().filter(({ leader }) => leader === undefined || leader === other.nodeId)).toEqual([]);
  }));
