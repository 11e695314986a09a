// Replication among three brokers under scripted and random faults.

import { emptyImage, replayAll } from "@varve/metadata";
import { defaults, serverConfigTable } from "@varve/model";
import { Allowance } from "@varve/runtime";
import { expect, test } from "vitest";
import { Partitions } from "../../src/partitions.ts";
import { inSyncRetryMsMax } from "../../src/replication/isr-updater.ts";
import { Replication } from "../../src/replication/replication.ts";
import { type ClusterOptions, lagTimeMaxMs, ReplicaCluster } from "./cluster.ts";
import { type Counts, faultKinds, runHistory } from "./history.ts";
import { runScenario, scenarios } from "./scenarios.ts";

const seeds = 100;

async function withCluster(
  options: Partial<ClusterOptions>,
  script: (cluster: ReplicaCluster) => Promise<void>,
): Promise<void> {
  const cluster = new ReplicaCluster({ seed: 1, brokers: 3, partitions: 1, ...options });
  using _ = cluster.world;
  await cluster.startAll();
  await cluster.world.runUntil(() => cluster.isWhole, 10_000);
  await script(cluster);
}

/** The leader, once it knows that it leads and that the ISR is large enough. */
async function leaderOf(cluster: ReplicaCluster): Promise<number> {
  const leader = cluster.controller.state(0).leader!;
  await cluster.world.runUntil(() => {
    const led = cluster.partition(leader, 0)?.led(undefined);
    return led?.kind === "leader" && led.leadership.tooFewInSync === undefined;
  }, 1_000);
  return leader;
}

/** Writes until so many were acknowledged. */
async function acknowledge(cluster: ReplicaCluster, count: number): Promise<void> {
  const leader = await leaderOf(cluster);
  const before = cluster.acknowledged;
  for (let written = 0; written < count; written += 1) expect(cluster.write(leader, 0)).toBe(true);
  await cluster.world.runUntil(() => cluster.acknowledged === before + count, 30_000);
}

test("acked records are on every disk, and followers learn the high watermark", () =>
  withCluster({}, async (cluster) => {
    await acknowledge(cluster, 20);
    for (const { partition } of cluster.witnesses[0]!.copies.values())
      expect(partition.log.durableEnd).toBe(partition.log.logEnd);
    await cluster.world.runUntil(() => cluster.isWhole, 1_000);
  }));

test("a stalled follower blocks writes only for the lag time, and rejoins once caught up", () =>
  withCluster({}, async (cluster) => {
    const { leader, replicas } = cluster.controller.state(0);
    const slow = replicas.find((node) => node !== leader)!;
    cluster.node(slow).disk.stall(5 * lagTimeMaxMs);
    const beganMs = cluster.world.nowMs;
    await acknowledge(cluster, 3);
    expect(cluster.controller.state(0).inSyncReplicas).not.toContain(slow);
    expect(cluster.world.nowMs - beganMs).toBeGreaterThan(lagTimeMaxMs);
    expect(cluster.world.nowMs - beganMs).toBeLessThan(2 * lagTimeMaxMs);
    await cluster.world.runUntil(() => cluster.isWhole, 10 * lagTimeMaxMs);
  }));

test("the new leader keeps acked records, and the old one truncates the rest", () =>
  withCluster({}, async (cluster) => {
    const first = cluster.controller.state(0).leader!;
    await acknowledge(cluster, 5);
    for (const other of cluster.ids) if (other !== first) cluster.wires.cut(first, other);
    expect(cluster.write(first, 0)).toBe(true);
    const { logEnd } = cluster.partition(first, 0)!.log;
    cluster.controller.fence(first);
    await acknowledge(cluster, 5);
    expect(cluster.partition(first, 0)!.log.logEnd).toBe(logEnd);
    cluster.wires.heal();
    cluster.controller.unfence(first);
    await cluster.world.runUntil(() => cluster.isWhole, 10_000);
  }));

test("a broker that has lost its power catches up and is in sync again", () =>
  withCluster({ partitions: 3 }, async (cluster) => {
    await acknowledge(cluster, 5);
    const { leader, replicas } = cluster.controller.state(0);
    const last = replicas.find((node) => node !== leader)!;
    cluster.kill(last, "power");
    cluster.controller.fence(last);
    await acknowledge(cluster, 50);
    cluster.start(last);
    await cluster.world.runUntil(() => cluster.isWhole, 10_000);
  }));

test("ISR changes wait for the controller to return", () =>
  withCluster({}, async (cluster) => {
    const leader = await leaderOf(cluster);
    const slow = cluster.ids.find((node) => node !== leader)!;
    cluster.lossOfRequests = 1;
    cluster.wires.cut(slow, leader);
    expect(cluster.write(leader, 0)).toBe(true);
    await cluster.world.runFor(3 * lagTimeMaxMs);
    cluster.lossOfRequests = 0;
    await cluster.world.runUntil(() => cluster.acknowledged === 1, inSyncRetryMsMax + 100);
    expect(cluster.controller.state(0).inSyncReplicas).not.toContain(slow);
    cluster.wires.heal();
    await cluster.world.runUntil(() => cluster.isWhole, 10_000);
  }));

test("a single broker leads without scheduling follower checks", () =>
  withCluster({ brokers: 1 }, async (cluster) => {
    const { ports } = cluster.node(1);
    const timers: number[] = [];
    const setTimer = (delayMs: number) => {
      timers.push(delayMs);
      return { cancel: () => {} };
    };
    const replication = new Replication({
      memory: new Allowance(2 ** 30),
      nodeId: 1,
      incarnation: "first",
      clock: { wallMs: () => 0, monotonicMs: () => 0, setTimer, defer: () => {} },
      logger: ports.logger,
      metrics: ports.metrics,
      connect: undefined,
      partitions: new Partitions(),
      alterInSync: () => Promise.reject(new Error("unexpected request")),
      lagTimeMaxMs,
      settings: defaults(serverConfigTable),
    });
    const partition = cluster.partition(1, 0)!;
    replication.assign(partition, cluster.controller.state(0), replayAll(emptyImage, []));
    expect(partition.role).toBe("leader");
    expect(timers).toEqual([]);
    await acknowledge(cluster, 3);
  }));

test.each(Object.entries(scenarios))("%s", (_, scenario) => runScenario(scenario, 1));

test("min.insync.replicas stays above 1 until a broker that lost unsynced records has registered", () =>
  withCluster({ config: { durability: "replicated" } }, async (cluster) => {
    cluster.kill(1, "power");
    expect([cluster.setMinInSync(1), cluster.setMinInSync(2)]).toEqual([false, true]);
    await cluster.startAll();
    expect(cluster.setMinInSync(1)).toBe(true);
  }));

test(`${seeds} random histories lose, change and reorder nothing, and converge`, async () => {
  const total: Counts = new Map();
  for (let seed = 1; seed <= seeds; seed += 1) {
    for (const [what, count] of await runHistory(seed)) total.set(what, (total.get(what) ?? 0) + count);
  }
  for (const what of [...faultKinds, "acknowledged", "deletions"]) {
    expect(total.get(what) ?? 0, what).toBeGreaterThan(10);
  }
});
