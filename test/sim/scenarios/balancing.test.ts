// The controller balances and decommissions, through failovers, dead brokers and an operator's changes.

import { connect } from "@varve/client";
import { settingsOf } from "@varve/metadata";
import { expect, test } from "vitest";
import {
  brokerIds,
  even,
  findings,
  grow,
  inGrowingCluster,
  loads,
  slow,
  statusOf,
  untilDone,
  untilStatus,
  untouched,
  values,
} from "./growing-cluster.ts";
import { type SmallCluster, settings } from "./small-world.ts";
import { sendAll, start, stop } from "./steps.ts";

test("a balance survives the controller's death, waits for a target that is down, and ends even", () =>
  inGrowingCluster(1, async (cluster) => {
    const { world, varve, servers } = cluster;
    const { balancing } = varve.admin;
    await grow(cluster);
    expect(await findings(cluster)).toMatchObject([{ kind: "uneven-replicas", severity: "warning" }]);
    const preview = await world.run(balancing.balance({ validateOnly: true }));
    expect(preview).toMatchObject({ planId: undefined, moves: 36 });
    expect(preview.bytes).toBeGreaterThan(36 * 50_000);
    expect([await statusOf(cluster), await loads(cluster)]).toMatchObject([undefined, untouched]);

    await world.run(balancing.balance(slow));
    await world.runFor(3_000);
    const running = await statusOf(cluster);
    expect(running).toMatchObject({ state: "running", movesTotal: 36, obstacles: [] });
    expect(running!.movesRunning).toBeLessThanOrEqual(3 * 8);
    expect(running!.bytesDone).toBeGreaterThan(0);
    const controller = servers.find(({ view }) => view?.controller?.isActive)!;
    controller.kill("power");
    await untilStatus(cluster, () => controller.isUp);
    const target = cluster.joiners[0]!;
    await stop(cluster, target);
    await untilStatus(cluster, ({ obstacles }) => obstacles.includes(`broker ${target.nodeId} is down`));
    await world.run(balancing.setThrottle(0), 60_000);
    await world.runFor(70_000);
    expect(await findings(cluster)).toMatchObject([
      { kind: "balance-stalled", what: expect.stringContaining(`broker ${target.nodeId} is down`) },
    ]);

    await start(cluster, target);
    expect(await untilDone(cluster)).toMatchObject({ planId: 1, movesDone: 36, movesTotal: 36 });
    await world.runFor(2_000);
    expect(await world.run(balancing.balance())).toMatchObject({ planId: 2, moves: 0, leaderChanges: 0 });
    await untilDone(cluster);
    expect([await loads(cluster), await findings(cluster)]).toEqual([even, []]);
  }));

test("cancelling reverts the running moves, and nothing starts afterwards", () =>
  inGrowingCluster(2, async (cluster) => {
    const { world, varve } = cluster;
    const { balancing } = varve.admin;
    await grow(cluster);
    await expect(world.run(balancing.cancel())).rejects.toMatchObject({ code: "NO_REASSIGNMENT_IN_PROGRESS" });
    await world.run(balancing.balance({ throttleBytesPerSecond: 1_000 }));
    await untilStatus(cluster, ({ movesRunning }) => movesRunning > 0);
    const cancelled = await world.run(balancing.cancel());
    expect(cancelled).toMatchObject({ state: "cancelled", movesRunning: 0, movesTotal: 36 });
    await world.runFor(5_000);
    const { replicas, sharingRacks } = await loads(cluster);
    expect([replicas[3]! + replicas[4]! + replicas[5]!, sharingRacks]).toEqual([cancelled.movesDone, []]);
    expect(await world.run(balancing.cancel())).toEqual(cancelled);
  }));

test("a balance copes with new and deleted topics, and leaves an operator's move alone", () =>
  inGrowingCluster(3, async (cluster) => {
    const { world, varve } = cluster;
    const { admin } = varve;
    await world.run(admin.createTopic({ name: "doomed", partitions: 12, replicationFactor: 3 }));
    await sendAll(cluster, "doomed", values);
    await grow(cluster);
    const { changes } = await world.run(admin.balancing.balance({ throttleBytesPerSecond: 1_000 }));
    await world.runFor(500);
    const { partition, before } = changes.findLast(({ topic, after }) => topic === "t" && after.some((id) => id > 3))!;
    await world.run(admin.reassignPartitions([{ topic: "t", partition, replicas: before.toReversed() }]));
    await world.run(admin.deleteTopic("doomed"));
    await world.run(admin.createTopic({ name: "late", partitions: 6, replicationFactor: 3 }));
    await world.run(admin.balancing.setThrottle(0));
    await untilDone(cluster);
    expect(await loads(cluster)).toEqual({ replicas: Array(6).fill(15), leaders: Array(6).fill(5), sharingRacks: [] });
    expect((await world.run(admin.describeTopic("t"))).partitions[partition]!.replicas).toEqual(before.toReversed());
  }));

test("too little disk rejects a plan, and a disk that fills later holds only its own moves back", () =>
  inGrowingCluster(8, async (cluster) => {
    const { world, varve, joiners } = cluster;
    const { balancing } = varve.admin;
    await grow(cluster);
    const { disk } = joiners[0]!.node;
    const { capacityBytes } = disk;
    const leaveSpare = (bytes: number) => {
      disk.capacityBytes = disk.usedBytes + 1.5 * settings["disk.free.bytes"] + bytes;
    };
    leaveSpare(200_000);
    await expect(world.run(balancing.balance())).rejects.toThrow("too little disk: broker 4 has 0.2 MB to spare");
    expect([await statusOf(cluster), await loads(cluster)]).toMatchObject([undefined, untouched]);

    disk.capacityBytes = capacityBytes;
    await world.run(balancing.balance({ throttleBytesPerSecond: 1_000 }));
    leaveSpare(0);
    await untilStatus(cluster, ({ obstacles }) => obstacles.includes("the disk of broker 4 is too full"));
    await world.run(balancing.setThrottle(0));
    await world.runFor(10_000);
    const waiting = await statusOf(cluster);
    expect(waiting).toMatchObject({ state: "running", movesRunning: 0 });
    expect(waiting!.movesDone).toBeGreaterThan(12);
    disk.capacityBytes = capacityBytes;
    await untilDone(cluster);
    expect(await loads(cluster)).toEqual(even);
  }));

test("a decommission removes live and dead brokers, and a live one stays out until it restarts", () =>
  inGrowingCluster(4, async (cluster) => {
    const { world, varve, joiners } = cluster;
    const { admin } = varve;
    const { balancing } = admin;
    await world.run(admin.groups.seek("g", { offset: 7 }, { topics: ["t"] }), 60_000);
    await grow(cluster);
    await world.run(balancing.balance());
    await untilDone(cluster);
    const offsets = await world.run(admin.describeTopic("__consumer_offsets"));
    expect(offsets.partitions.some(({ replicas }) => replicas.includes(4))).toBe(true);
    const refusal = (request: Promise<unknown>) => world.run(request.catch(String), 60_000);
    expect(await refusal(balancing.decommission([1, 4]))).toContain("too few racks");
    expect(await refusal(balancing.decommission([3, 4, 5, 6]))).toMatch(/too few (brokers|racks)/);
    expect(await refusal(balancing.decommission([9]))).toContain("no broker 9 is registered");
    await stop(cluster, joiners[2]!);
    await world.runFor(500);
    expect(await refusal(balancing.balance())).toContain("broker 6 is down");
    expect(await statusOf(cluster)).toMatchObject({ planId: 1, state: "done" });

    await world.run(balancing.decommission([4], slow));
    await world.run(balancing.decommission([5, 6]));
    expect(await statusOf(cluster)).toMatchObject({ planId: 2, leaving: [4, 5, 6], ...slow });
    expect(await refusal(balancing.balance())).toContain("is being decommissioned");
    await world.run(admin.createTopic({ name: "late", partitions: 6, replicationFactor: 2 }));
    const late = await world.run(admin.describeTopic("late"));
    expect(late.partitions.flatMap(({ replicas }) => replicas.filter((id) => id > 3))).toEqual([]);
    await untilDone(cluster);
    await world.runFor(20_000);
    expect([await brokerIds(cluster), joiners[0]!.isUp]).toEqual([[1, 2, 3], true]);
    expect(joiners[0]!.node.logBook.text().match(/was decommissioned/g)).toHaveLength(1);
    expect(await world.run(balancing.decommission([4, 6]))).toMatchObject({ planId: undefined, moves: 0 });
    expect((await world.run(admin.groups.offsets("g"), 60_000))[0]).toMatchObject({ offset: 7 });

    await stop(cluster, joiners[0]!);
    await start(cluster, joiners[0]!);
    await world.runFor(500);
    expect(await brokerIds(cluster)).toEqual([1, 2, 3]);
  }));

test("a decommission that has become impossible says so, and goes on when a broker joins", () =>
  inGrowingCluster(9, async (cluster) => {
    const { world, varve, joiners } = cluster;
    const { admin } = varve;
    await start(cluster, joiners[0]!);
    await world.run(admin.balancing.decommission([1], { throttleBytesPerSecond: 1_000 }));
    await world.run(admin.createTopic({ name: "wide", partitions: 1, replicationFactor: 4 }));
    await world.run(admin.balancing.setThrottle(0));
    await untilStatus(cluster, ({ obstacles }) => obstacles.some((one) => one.startsWith("too few brokers")));
    await start(cluster, joiners[1]!);
    await untilDone(cluster);
    expect(await brokerIds(cluster)).toEqual([2, 3, 4, 5]);
  }));

test("the active controller's broker is decommissioned, and the node stays a controller", () =>
  inGrowingCluster(5, async (cluster) => {
    const { world, varve } = cluster;
    await grow(cluster);
    const { controllerId } = await world.run(varve.admin.describeHealth());
    await world.run(varve.admin.balancing.decommission([controllerId!]));
    await untilDone(cluster);
    await world.runFor(10_000);
    expect(await brokerIds(cluster)).toEqual([1, 2, 3, 4, 5, 6].filter((id) => id !== controllerId));
    expect(await world.run(varve.admin.describeHealth())).toMatchObject({ controllerId, controllers: { length: 3 } });
  }));

test("a decommissioned broker that still runs serves bootstrap requests, stops at once, and returns empty", () =>
  inGrowingCluster(10, async (cluster) => {
    const { world, varve, joiners, ports } = cluster;
    const retired = joiners[0]!;
    await grow(cluster);
    await world.run(varve.admin.balancing.balance());
    await untilDone(cluster);
    await world.run(varve.admin.balancing.decommission([4]));
    await untilDone(cluster);
    await world.runFor(20_000);
    const checks = [...retired.probes!.readiness(), ...(await world.run(retired.probes!.stopChecks()))];
    expect(checks.filter(({ problem }) => problem !== undefined)).toEqual([]);
    const through = await world.run(connect("n4:7070", { ports }));
    await world.run(through.admin.createTopic({ name: "late", partitions: 6, replicationFactor: 3 }));
    await sendAll({ world, varve: through }, "late", ["a", "b"]);
    await world.run(through.close());

    const signalledMs = world.nowMs;
    await stop(cluster, retired);
    expect(world.nowMs - signalledMs).toBeLessThan(500);
    await start(cluster, retired);
    expect([(await loads(cluster)).replicas[3], [...retired.view!.broker!.partitions()]]).toEqual([0, []]);
  }));

test("a decommission drops the settings of its brokers", () =>
  inGrowingCluster(11, async (cluster) => {
    const { world, varve, servers } = cluster;
    await grow(cluster);
    const set = { "leader.replication.throttled.rate": "1000" };
    for (const broker of [4, 5, 6]) await world.run(varve.admin.settings.alter({ set }, { broker }));
    await world.run(varve.admin.balancing.decommission([4, 5]));
    await untilDone(cluster);
    await world.runFor(500);
    const { image } = servers[0]!.view!.broker!.metadata;
    expect([4, 5, 6].map((id) => settingsOf(image, "broker", id).size)).toEqual([0, 0, 1]);
  }));

test("a balance elects a restarted broker only after its hold, and a decommission elects no bystander", () => {
  const scenario = async (cluster: SmallCluster) => {
    const { world, varve, servers, joiners } = cluster;
    const { balancing } = varve.admin;
    const restarted = servers.find(({ view }) => !view!.controller!.isActive)!;
    const ledCount = async () => (await loads(cluster)).leaders[restarted.nodeId - 1];
    const restart = async () => {
      await stop(cluster, restarted);
      await start(cluster, restarted);
      await cluster.awaitHealthy();
    };
    await restart();
    await world.run(balancing.balance());
    await world.runFor(1_000);
    expect([await ledCount(), await statusOf(cluster)]).toMatchObject([0, { state: "running" }]);
    await untilDone(cluster);
    expect(await ledCount()).toBe(8);

    await restart();
    await start(cluster, joiners[0]!);
    await world.runFor(30_000);
    await world.run(balancing.decommission([4]));
    await untilDone(cluster);
    expect(await ledCount()).toBe(0);
  };
  return inGrowingCluster(12, scenario, { "auto.leader.rebalance.enable": false });
});
