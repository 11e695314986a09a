// A node freezes with its connections open, as after SIGSTOP or when its machine vanishes.

import { describe, expect, test } from "vitest";
import { bothRoles, type Roles } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { type HangCluster, inHangCluster, threeNodes } from "./hung-node-world.ts";

const followedMsMax = 1_500;
const ledMsMax = 3_000;
const times = (count: number, roles: Roles) => Array.from({ length: count }, () => roles);
const withBrokers = [...threeNodes, ...times(3, ["broker"])];
const rolesApart = [...times(3, ["controller"]), ...times(3, ["broker"])];

async function expectQuickFailover(cluster: HangCluster, victim: SupervisedServer, hangMs = 4_000): Promise<void> {
  const { world, varve, partitions, writeFor, awaitHealthy } = cluster;
  const limitsMs = partitions().map(({ leader }) => (leader === victim.nodeId ? ledMsMax : followedMsMax));
  victim.node.pause(hangMs);
  const waitsMs = await writeFor(500);
  for (const [partition, waitMs] of waitsMs.entries())
    expect(waitMs, `partition ${partition} while ${victim.name} hangs`).toBeLessThan(limitsMs[partition]!);
  await world.runFor(hangMs);
  await awaitHealthy();
  await world.run(varve.admin.electLeaders([], "preferred"));
  await writeFor(300);
}

describe("writes resume early", () => {
  test.each([
    ["three nodes", threeNodes, 1],
    ["brokers that take their metadata from other nodes", withBrokers, 3],
    ["brokers and controllers apart", rolesApart, 4],
  ])("whichever node hangs, with %s", (_, shape, seed) =>
    inHangCluster({ shape, seed }, async (cluster) => {
      await expectQuickFailover(cluster, cluster.observer.activeController!);
      for (const server of cluster.servers) await expectQuickFailover(cluster, server);
      expect(cluster.logged("broker fenced")).toBe(0);
    }),
  );

  test("with durability=replicated, and after a hang that outlasts the session", () =>
    inHangCluster({ topicConfig: { durability: "replicated" } }, async (cluster) => {
      await expectQuickFailover(cluster, cluster.bystander, 15_000);
      await expectQuickFailover(cluster, cluster.bystander);
    }));

  test("when two of five nodes hang", () =>
    inHangCluster({ shape: times(5, bothRoles), topicConfig: { "min.insync.replicas": 1 } }, async (cluster) => {
      for (const { node } of cluster.servers.slice(0, 2)) node.pause(5_000);
      expect(Math.max(...(await cluster.writeFor(500)))).toBeLessThan(ledMsMax);
    }));

  test("an idle cluster replaces a leader before the first write", () =>
    inHangCluster({}, async ({ world, bystander, partitions, writeFor }) => {
      await world.runFor(5_000);
      bystander.node.pause(5_000);
      await world.runFor(2_500);
      expect(partitions().map(({ leader }) => leader)).not.toContain(bystander.nodeId);
      expect(Math.max(...(await writeFor(100)))).toBeLessThan(followedMsMax);
    }));
});

describe("no ISR or leader changes", () => {
  const undisturbed = (disturb: (cluster: HangCluster) => Promise<unknown>) => async (cluster: HangCluster) => {
    const before = cluster.partitions();
    await disturb(cluster);
    await cluster.writeFor(1_000);
    expect(cluster.partitions()).toEqual(before);
  };
  const hangFor3s = undisturbed(({ bystander, writeFor }) => {
    bystander.node.pause(3_000);
    return writeFor(3_000);
  });

  test("for pauses below the timeout, of any node", () =>
    inHangCluster(
      {},
      undisturbed(async ({ servers, writeFor }) => {
        for (const pauseMs of [300, 700, 980]) {
          for (const { node } of servers) {
            node.pause(pauseMs);
            await writeFor(pauseMs + 300);
          }
        }
      }),
    ));

  test("when the whole machine stalls, and one node wakes up before the others", () =>
    inHangCluster(
      {},
      undisturbed(async ({ servers, world, writeFor, logged }) => {
        for (const first of servers) {
          for (const server of servers) if (server !== first) server.node.pause(3_000);
          // The node is waiting for its probes when it stalls too.
          world.after(700, () => first.node.pause(1_700));
          await writeFor(4_500);
        }
        expect(logged("a node is silent")).toBe(0);
      }),
    ));

  test("for a disk that stalls below its own timeout", () =>
    inHangCluster(
      {},
      undisturbed(({ bystander, writeFor }) => {
        bystander.node.disk.stall(2_500);
        return writeFor(3_000);
      }),
    ));

  test.each([125, 1_250])("on links of %i bytes per ms that are full of batches", (bytesPerMs) =>
    inHangCluster(
      {},
      undisturbed(({ world, varve }) => {
        const { links } = world.network;
        links.faults = { ...links.faults, bytesPerMs, delayMsMin: 20, packetBytesMax: bytesPerMs * 128 };
        const records = Array.from({ length: 30 }, (_, at) => ({
          value: new Uint8Array(400 * bytesPerMs),
          partition: at % 3,
        }));
        return world.run(varve.send("t", records), 120_000);
      }),
    ),
  );

  test("where min ISR would not hold", () => inHangCluster({ topicConfig: { "min.insync.replicas": 3 } }, hangFor3s));

  test("with the timeout set to 0", () => inHangCluster({ config: { "broker.silence.timeout.ms": 0 } }, hangFor3s));
});

test("repeated pauses above the timeout stop changing the ISR, until they have ceased for a minute", () =>
  inHangCluster({ config: { "auto.leader.rebalance.enable": false } }, async (cluster) => {
    const { world, bystander, partitions, writeFor } = cluster;
    const pauseTwice = async () => {
      for (let count = 0; count < 2; count++) {
        bystander.node.pause(1_600);
        await writeFor(3_000);
      }
    };
    await pauseTwice();
    expect(cluster.logged("silent follower removed from ISRs")).toBeGreaterThan(0);
    const before = partitions();
    await pauseTwice();
    expect(partitions()).toEqual(before);
    await world.runFor(61_000);
    await expectQuickFailover(cluster, bystander);
  }));

test.each([
  ["three nodes", threeNodes],
  ["six nodes", withBrokers],
])("after one false alarm, leaders stay put while %s pause in turn", (_, shape) =>
  inHangCluster({ shape }, async ({ servers, observer, writeFor }) => {
    const epochs = () => [...observer.topic("t")!.partitions.values()].map(({ leaderEpoch }) => leaderEpoch);
    servers[0]!.node.pause(1_800);
    // Long enough for its leaderships to return.
    await writeFor(20_000);
    const before = epochs();
    for (const [at, { node }] of [...servers, ...servers].reverse().entries()) {
      const pauseMs = 1_200 + 400 * (at % 3);
      node.pause(pauseMs);
      expect(Math.max(...(await writeFor(pauseMs + 700)))).toBeLessThan(pauseMs + 500);
    }
    expect(epochs()).toEqual(before);
  }),
);

test.each(["another broker", "the active controller"])("a broken link to %s does not depose a leader", (peer) =>
  inHangCluster({}, async ({ world, servers, observer, bystander, partitions, logged }) => {
    const leaders = () => partitions().map(({ leader }) => leader);
    const before = leaders();
    const controller = observer.activeController!;
    const third = servers.find((server) => server !== controller && server !== bystander)!;
    world.network.cut(bystander.name, (peer === "another broker" ? third : controller).name);
    await world.runFor(4_000);
    expect(logged("a node is silent")).toBeGreaterThan(0);
    expect(leaders()).toEqual(before);
  }),
);

test("leadership does not return to a node that hangs again after its rejoin", () =>
  inHangCluster({}, async ({ world, bystander, partitions, logged }) => {
    bystander.node.pause(3_500);
    await world.runFor(3_500);
    await world.runUntil(() => partitions().every(({ inSyncReplicas }) => inSyncReplicas.length === 3), 12_000);
    await world.runFor(1_500);
    bystander.node.pause(4_000);
    await world.runFor(3_900);
    expect(logged("preferred leaders elected")).toBe(0);
    await world.runUntil(() => partitions().some(({ leader }) => leader === bystander.nodeId), 26_000);
  }));

test("a group that must create its dead-letter topic while every node hangs starts afterwards", () =>
  inHangCluster({}, async ({ world, varve, servers }) => {
    const handled = Promise.withResolvers<string | null>();
    for (const { node } of servers) node.pause(100_000);
    const options = { group: "g", from: "earliest", deadLetter: "t.dlq" } as const;
    const run = varve.run("t", options, (record) => handled.resolve(record.text()));
    expect(await world.run(Promise.race([handled.promise, run]), 200_000)).toBe("record");
    run.close();
    await world.run(run);
  }));
