// A node half works. The cluster demotes it, health names it, and it returns once it has recovered.

import { describe, expect, test } from "vitest";
import { degrade, type GrayFailure } from "../faults/gray-failures.ts";
import { bothRoles } from "../server-plans.ts";
import { type HangCluster, inHangCluster } from "./hung-node-world.ts";

const quickMs = 100;
const slowDisk: GrayFailure = { kind: "slow-fsync" };
const longestWait = async ({ writeFor }: HangCluster, durationMs: number) => Math.max(...(await writeFor(durationMs)));
const health = ({ world, varve }: HangCluster) => world.run(varve.admin.describeHealth());
const nodeFindings = async (cluster: HangCluster) =>
  (await health(cluster)).findings!.filter(({ kind }) => kind.startsWith("node-"));
const seatsOf = ({ partitions }: HangCluster, nodeId: number) =>
  partitions().filter(({ inSyncReplicas }) => inSyncReplicas.includes(nodeId)).length;
const thirdOf = ({ servers, observer, bystander }: HangCluster) =>
  servers.find((server) => server !== bystander && server !== observer.activeController)!;

describe.each(["another node", "the active controller"])("on %s", (role) => {
  test.each<[GrayFailure["kind"], string, number]>([
    ["slow-fsync", "node-disk", 2_000],
    ["starved-cpu", "node-cpu", 1_000],
    ["stalling-disk", "node-disk", 5_000],
    ["one-way", "node-link", 10_000],
    ["large-packets", "node-link", 10_000],
    ["flapping", "node-silent", 5_000],
  ])("%s costs one wait, is named as %s, and ends with a readmission", (kind, finding, waitMsMax) =>
    inHangCluster({ recordBytes: 3_000 }, async (cluster) => {
      const victim = role === "another node" ? cluster.bystander : cluster.observer.activeController!;
      const heal = degrade(cluster, victim, { kind } as GrayFailure);
      expect(await longestWait(cluster, 14_000)).toBeLessThan(waitMsMax);
      expect(await longestWait(cluster, 12_000)).toBeLessThan(quickMs);
      expect(await nodeFindings(cluster)).toMatchObject([{ kind: finding, brokerId: victim.nodeId }]);
      expect(cluster.observer.activeController?.nodeId).not.toBe(victim.nodeId);
      heal();
      await cluster.awaitHealthy();
      expect(await longestWait(cluster, 4_000)).toBeLessThan(1_000);
      expect(await nodeFindings(cluster)).toEqual([]);
      expect(cluster.logged("broker demoted")).toBe(1);
    }),
  );
});

test("one end of a cut link is demoted, so that all leaders and coordinators reach each other", () =>
  inHangCluster({}, async (cluster) => {
    degrade(cluster, cluster.bystander, { kind: "cut-link", peer: thirdOf(cluster) });
    expect(await longestWait(cluster, 8_000)).toBeLessThan(2_000);
    expect(seatsOf(cluster, cluster.bystander.nodeId)).toBe(0);
    await cluster.world.runFor(30_000);
    expect(await nodeFindings(cluster)).toMatchObject([{ kind: "node-link", brokerId: cluster.bystander.nodeId }]);
    expect(cluster.logged("broker demoted")).toBe(1);
  }));

test("two replicas that reach each other take over from a leader that reaches neither", () =>
  inHangCluster({ shape: Array(5).fill(bothRoles) }, async (cluster) => {
    const { world, varve, servers, observer } = cluster;
    const [a, b, c, d] = servers.filter((server) => server !== observer.activeController);
    const assignments = [
      [a, c, d],
      [c, a, b],
    ].map((replicas) => replicas.map((server) => server!.nodeId));
    await world.run(varve.admin.createTopic({ name: "split", partitions: 2 }));
    const moves = assignments.map((replicas, partition) => ({ topic: "split", partition, replicas }));
    await world.run(varve.admin.reassignPartitions(moves));
    await world.runFor(5_000);
    await world.run(varve.admin.electLeaders(moves, "preferred"));
    const states = () => [...observer.topic("split")!.partitions.values()];
    expect(states().map(({ leader }) => leader)).toEqual([a!.nodeId, c!.nodeId]);
    const write = () => Promise.all([0, 1].map((partition) => varve.send("split", { value: "v", partition })));
    await world.run(write());
    const heals = [a, b].flatMap((one) => [c, d].map((peer) => degrade(cluster, one!, { kind: "cut-link", peer })));
    await world.run(write(), 12_000);
    await world.runFor(3_000);
    const settled = states();
    await world.runFor(20_000);
    await world.run(write(), 100);
    expect(states()).toEqual(settled);
    for (const heal of heals) heal();
    await cluster.awaitHealthy();
  }));

test("without a silence timeout, a failing link demotes its node once it has outlasted a session", () =>
  inHangCluster({ recordBytes: 3_000, config: { "broker.silence.timeout.ms": 0 } }, async (cluster) => {
    const { bystander } = cluster;
    const sessionMs = bystander.config["broker.session.timeout.ms"];
    degrade(cluster, bystander, { kind: "large-packets" });
    const waitMs = await longestWait(cluster, 2_000);
    expect(waitMs).toBeGreaterThan(sessionMs);
    expect(waitMs).toBeLessThan(sessionMs + 5_000);
    expect(await nodeFindings(cluster)).toMatchObject([{ kind: "node-link", brokerId: bystander.nodeId }]);
  }));

test("a flapping node is demoted even if it is fenced before it counts as silent", () =>
  inHangCluster(
    { config: { "broker.session.timeout.ms": 1_000, "broker.heartbeat.interval.ms": 250 } },
    async (cluster) => {
      degrade(cluster, cluster.bystander, { kind: "flapping" });
      await cluster.writeFor(4_000);
      expect(await longestWait(cluster, 7_000)).toBeLessThan(quickMs);
      expect(await nodeFindings(cluster)).toMatchObject([{ kind: "node-silent", brokerId: cluster.bystander.nodeId }]);
    },
  ));

test("a backlog is read although its leader's reads hang and its appends do not", () =>
  inHangCluster({ config: { "tail.bytes": 16_384 }, recordBytes: 1_000 }, async (cluster) => {
    const { world, varve, bystander } = cluster;
    await cluster.writeFor(8_000);
    degrade(cluster, bystander, { kind: "hung-reads" });
    const reading = Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" }));
    expect(await longestWait(cluster, 12_000)).toBeLessThan(1_000);
    expect((await world.run(reading, 1)).length).toBeGreaterThanOrEqual(270);
    await world.runFor(15_000);
    expect(await nodeFindings(cluster)).toMatchObject([
      {
        brokerId: bystander.nodeId,
        what: expect.stringContaining("has a stalled disk: a read of a segment hangs"),
      },
    ]);
  }));

test("a node with a wrong clock leads nothing, and leaves the ISRs only while it has another fault too", () =>
  inHangCluster({}, async (cluster) => {
    const { world, bystander, partitions } = cluster;
    const duties = () => ({
      seats: seatsOf(cluster, bystander.nodeId),
      led: partitions().filter(({ leader }) => leader === bystander.nodeId).length,
    });
    degrade(cluster, bystander, { kind: "wrong-clock", offsetMs: 60_000 });
    await world.runFor(8_000);
    expect(duties()).toEqual({ seats: 3, led: 0 });
    bystander.node.pause(2_500);
    await world.runFor(8_000);
    expect(duties()).toEqual({ seats: 0, led: 0 });
    await world.runFor(12_000);
    expect(duties()).toEqual({ seats: 3, led: 0 });
  }));

test("a node that stops writes takes the place of one whose fsyncs take seconds", () =>
  inHangCluster({}, async (cluster) => {
    const third = thirdOf(cluster);
    degrade(cluster, cluster.bystander, { kind: "slow-fsync", delayMs: 2_000 });
    await cluster.writeFor(14_000);
    degrade(cluster, third, { kind: "one-way" });
    expect(await longestWait(cluster, 16_000)).toBeLessThan(25_000);
    expect(cluster.partitions().map(({ leader }) => leader)).not.toContain(third.nodeId);
  }));

test("a node whose fsyncs take seconds elects a successor of the active controller", () =>
  inHangCluster({}, async (cluster) => {
    degrade(cluster, cluster.bystander, { kind: "slow-fsync", delayMs: 2_000 });
    await cluster.writeFor(14_000);
    cluster.observer.activeController!.kill("process", 120_000);
    expect(await longestWait(cluster, 4_000)).toBeLessThan(50_000);
    expect(seatsOf(cluster, cluster.bystander.nodeId)).toBe(3);
  }));

test.each([true, false])(
  "topics that need a stalled node do not hold up a producer's other topics (idempotent: %s)",
  (idempotent) =>
    inHangCluster({}, async (cluster) => {
      const { world, varve, bystander } = cluster;
      for (const replicationFactor of [1, 2])
        await world.run(varve.admin.createTopic({ name: `rf${replicationFactor}`, partitions: 3, replicationFactor }));
      const sends: Promise<unknown>[] = [];
      const producer = varve.producer({ idempotent });
      let longestMs = 0;
      const write = async (rounds: number) => {
        for (let round = 0; round < rounds; round += 1, await world.runFor(250)) {
          const sentMs = world.nowMs;
          for (const partition of [0, 1, 2]) {
            const [healthy, ...others] = ["t", "rf1", "rf2"].map((topic) =>
              producer.send(topic, { partition, value: `${sentMs}/${partition}` }),
            );
            sends.push(
              ...others,
              healthy!.then(() => (longestMs = Math.max(longestMs, world.nowMs - sentMs))),
            );
          }
        }
      };
      await write(4);
      const heal = degrade(cluster, bystander, { kind: "stalled-disk" });
      await write(64);
      heal();
      await world.run(Promise.all(sends));
      expect(longestMs).toBeLessThan(5_000);
      for (const topic of ["t", "rf1", "rf2"]) {
        const records = await world.run(Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" })));
        const values = records.map((record) => record.text()).filter((value) => value !== "record");
        const copies = Array.from(Map.groupBy(values, String).values(), ({ length }) => length);
        expect(copies).toHaveLength(3 * 68);
        // The old and the new leader may each keep a copy of a batch that they have failed.
        expect(Math.max(...copies)).toBeLessThanOrEqual(idempotent ? 1 : 3);
      }
    }),
);

test("a producer that is not idempotent stores nothing twice while a needed follower restarts", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve, servers, observer } = cluster;
    await world.run(varve.admin.createTopic({ name: "rf2", partitions: 1, replicationFactor: 2 }));
    const follower = servers.find(({ nodeId }) => nodeId === observer.topic("rf2")!.partitions.get(0)!.replicas[1])!;
    const producer = varve.producer({ idempotent: false });
    await world.run(producer.send("rf2", { value: "before" }));
    follower.node.pause(500);
    const sent = producer.send("rf2", { value: "during" });
    await world.runFor(200);
    follower.kill("process", 8_000);
    await world.run(sent, 30_000);
    const records = await world.run(Array.fromAsync(varve.consume("rf2", { from: "earliest", until: "end" })));
    expect(records.map((record) => record.text())).toEqual(["before", "during"]);
  }));

test("a shutdown that waits for a hung disk says so", () =>
  inHangCluster({}, async (cluster) => {
    degrade(cluster, cluster.bystander, { kind: "stalled-disk" });
    await cluster.writeFor(500);
    cluster.bystander.stop();
    await cluster.world.runFor(20_000);
    expect(cluster.bystander.node.logBook.lines.map(({ message }) => message)).toContainEqual(
      expect.stringContaining("if the disk hangs, send SIGKILL"),
    );
  }));

test("health warns of a follower behind a slow link", () =>
  inHangCluster({ config: { "broker.silence.timeout.ms": 2_000 } }, async (cluster) => {
    const { world, servers, bystander } = cluster;
    const clog = () => {
      for (const { name } of servers) world.network.links.clog(bystander.name, name, 1_000);
      world.after(1_010, clog);
    };
    clog();
    await cluster.writeFor(14_000);
    expect(await nodeFindings(cluster)).toMatchObject([
      { kind: "node-link", severity: "warning", brokerId: bystander.nodeId },
    ]);
  }));

test("health finds a hung disk on an idle cluster", () =>
  inHangCluster({}, async (cluster) => {
    const { world, bystander } = cluster;
    await world.runFor(60_000);
    expect(await nodeFindings(cluster)).toEqual([]);
    degrade(cluster, bystander, { kind: "stalled-disk" });
    for (const severity of ["warning", "problem"]) {
      await world.runFor(6_000);
      expect(await nodeFindings(cluster)).toMatchObject([{ kind: "node-disk", severity, brokerId: bystander.nodeId }]);
    }
    expect(await longestWait(cluster, 1_000)).toBeLessThan(1_000);
  }));

test("health warns of two slow disks of three, and demotes neither", () =>
  inHangCluster({}, async (cluster) => {
    await cluster.writeFor(4_000);
    for (const server of cluster.servers.slice(0, 2)) degrade(cluster, server, slowDisk);
    await cluster.writeFor(12_000);
    expect(await nodeFindings(cluster)).toMatchObject(
      [1, 2].map((brokerId) => ({ kind: "node-disk", severity: "warning", brokerId })),
    );
    expect(cluster.logged("broker demoted")).toBe(0);
  }));

test("an eligible replica replaces a leader that has already dropped all its followers", () =>
  inHangCluster({ config: { "replica.lag.time.max.ms": 1_000 } }, async (cluster) => {
    degrade(cluster, cluster.bystander, { kind: "one-way" });
    expect(await longestWait(cluster, 8_000)).toBeLessThan(10_000);
    expect(seatsOf(cluster, cluster.bystander.nodeId)).toBe(0);
  }));

test("two of five nodes are demoted, and keep only the seats that min ISR needs", () =>
  inHangCluster({ shape: Array.from({ length: 5 }, () => bothRoles) }, async (cluster) => {
    for (const server of cluster.servers.slice(0, 2)) degrade(cluster, server, slowDisk);
    await cluster.writeFor(16_000);
    expect((await nodeFindings(cluster)).map(({ brokerId }) => brokerId)).toEqual([1, 2]);
    for (const { leader, inSyncReplicas } of cluster.partitions()) {
      expect(leader).toBeGreaterThan(2);
      expect(inSyncReplicas.length).toBe(Math.max(2, inSyncReplicas.filter((id) => id > 2).length));
    }
  }));

test.each<GrayFailure>([slowDisk, { kind: "stalling-disk" }, { kind: "starved-cpu" }, { kind: "dropped-connections" }])(
  "no node is demoted for $kind on all of them",
  (failure) =>
    inHangCluster({}, async (cluster) => {
      const heals = cluster.servers.map((server) => degrade(cluster, server, failure));
      await cluster.writeFor(15_000);
      for (const heal of heals) heal();
      await cluster.writeFor(10_000);
      expect(cluster.logged("broker demoted")).toBe(0);
    }),
);

describe("while a node is demoted", () => {
  const withDemoted = (scenario: (cluster: HangCluster) => Promise<void>) =>
    inHangCluster({}, async (cluster) => {
      degrade(cluster, cluster.bystander, slowDisk);
      await cluster.writeFor(12_000);
      expect(seatsOf(cluster, cluster.bystander.nodeId)).toBe(0);
      await scenario(cluster);
    });

  test("it takes the seats of a node that hangs", () =>
    withDemoted(async (cluster) => {
      thirdOf(cluster).node.pause(20_000);
      expect(await longestWait(cluster, 8_000)).toBeLessThan(5_000);
      expect(seatsOf(cluster, cluster.bystander.nodeId)).toBe(3);
    }));

  test("it takes its seats before another node stops, and gives them up afterwards", () =>
    withDemoted(async (cluster) => {
      const { world, partitions, bystander } = cluster;
      const stopping = thirdOf(cluster);
      let smallestIsr = 3;
      stopping.stop();
      const watch = (isDone: () => boolean) =>
        world.runUntil(() => {
          smallestIsr = Math.min(smallestIsr, ...partitions().map(({ inSyncReplicas }) => inSyncReplicas.length));
          return isDone();
        }, 8_000);
      await watch(() => seatsOf(cluster, stopping.nodeId) === 0);
      await watch(() => seatsOf(cluster, bystander.nodeId) === 0);
      expect(smallestIsr).toBe(2);
    }));

  test("turning the automatic part off readmits it, and health still names it", () =>
    withDemoted(async (cluster) => {
      await cluster.world.run(cluster.varve.admin.settings.alter({ set: { "auto.demotion.enable": "false" } }));
      await cluster.writeFor(3_000);
      expect(await nodeFindings(cluster)).toMatchObject([
        { kind: "node-disk", what: expect.stringContaining("not demoted, since auto.demotion.enable is false") },
      ]);
      await cluster.awaitHealthy();
    }));
});

test("each relapse doubles the quiet period", () =>
  inHangCluster({}, async (cluster) => {
    const { world, bystander } = cluster;
    for (const quietMs of [10_000, 20_000, 40_000]) {
      bystander.node.pause(2_500);
      await world.runFor(2_500 + quietMs - 500);
      expect(seatsOf(cluster, bystander.nodeId)).toBe(0);
      await world.runUntil(() => seatsOf(cluster, bystander.nodeId) === 3, 3_000);
    }
  }));

test("an operator's demotion outlasts a restart, until the operator ends it", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve, observer } = cluster;
    const server = observer.activeController!;
    await world.run(varve.admin.setDemoted(server.nodeId, true));
    expect(await longestWait(cluster, 2_000)).toBeLessThan(500);
    expect(observer.activeController?.nodeId).not.toBe(server.nodeId);
    server.stop();
    await world.runFor(30_000);
    expect(seatsOf(cluster, server.nodeId)).toBe(0);
    expect((await health(cluster)).brokers[server.nodeId - 1]).toMatchObject({
      isFenced: false,
      demotedFor: "operator",
    });
    expect(await nodeFindings(cluster)).toMatchObject([{ kind: "node-demoted", severity: "warning" }]);
    await world.run(varve.admin.setDemoted(server.nodeId, false));
    await world.runUntil(() => seatsOf(cluster, server.nodeId) === 3, 1_000);
  }));
