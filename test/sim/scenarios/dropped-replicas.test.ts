// A move lowers the replication factor while a replica that stays is corrupt without knowing it.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, start, stop } from "./steps.ts";

const values = numbered("x".repeat(1_000), 20);

interface Stage extends SmallCluster {
  /** Corrupts the same batch on each of the brokers, and empties their caches. */
  corrupt(...ids: readonly number[]): Promise<void>;
  moveTo(...replicas: readonly number[]): Promise<unknown>;
  replicas(): readonly number[];
}

/** The topic "t" is on brokers 1 and 2 of three. No scrub finds the corruption first. */
function withTwoReplicas(scenario: (stage: Stage) => Promise<void>): Promise<void> {
  const config = { ...settings, "scrub.bytes.per.second": 0 };
  const plans = planServers([bothRoles, bothRoles, bothRoles], "dmFydmUtc21hbGwtd29ybA", () => config);
  return inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const { world, varve, observer, servers } = cluster;
    const moveTo = (...replicas: readonly number[]) =>
      world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 0, replicas }]), 60_000);
    const replicas = () => observer.topic("t")!.partitions.get(0)!.replicas;
    const topic = { name: "t", partitions: 1, replicationFactor: 2, config: { "segment.bytes": 16_384 } };
    const { topicId } = await world.run(varve.admin.createTopic(topic));
    await moveTo(1, 2);
    await cluster.awaitHealthy();
    for (const value of values) await world.run(varve.send("t", { value }), 60_000);
    const corrupt = async (...ids: readonly number[]) => {
      for (const id of ids) {
        const server = servers[id - 1]!;
        await stop(cluster, server);
        const names = server.node.disk.directory(`${topicId}-0`).names();
        server.node.disk.flipBit(`${topicId}-0/${names.find((name) => name.endsWith(".log"))}`, 3 * 1_075 + 500);
        await start(cluster, server);
        await cluster.awaitHealthy();
      }
    };
    await scenario({ ...cluster, corrupt, moveTo, replicas });
    expect(cluster.serverErrors).toEqual([]);
  });
}

test("the replica that stays is repaired from the one that leaves", () =>
  withTwoReplicas(async (stage) => {
    await stage.corrupt(1);
    await stage.moveTo(1);
    await stage.world.runUntil(() => stage.replicas().length === 1, 10_000);
    await stage.world.runFor(2_000);
    expect(await readAll(stage, "t")).toEqual(values);
  }));

test("the move ends by its response if the replica that stays is intact, even while the other is down", () =>
  withTwoReplicas(async (stage) => {
    await stop(stage, stage.servers[1]!);
    await stage.moveTo(1);
    expect(stage.replicas()).toEqual([1]);
    expect(await readAll(stage, "t")).toEqual(values);
  }));

test("a stopped broker keeps the only intact copy, also across a change of controller", () =>
  withTwoReplicas(async (stage) => {
    const { world, varve, servers, observer } = stage;
    await stage.corrupt(1);
    await stop(stage, servers[1]!);
    await stage.moveTo(1);
    await world.runFor(5_000);
    const { findings = [] } = await world.run(varve.admin.describeHealth(), 60_000);
    expect(findings.map(({ kind }) => kind)).toEqual(["corrupt-log", "replicas-below-min-isr", "move-verifying"]);
    const controller = observer.activeController!;
    await stop(stage, controller);
    await start(stage, controller);
    await world.runFor(10_000);
    expect(stage.replicas()).toEqual([1, 2]);
    await start(stage, servers[1]!);
    await world.runUntil(() => stage.replicas().length === 1, 70_000);
    expect(await readAll(stage, "t")).toEqual(values);
  }));

test("a batch that is corrupt on every replica does not hold the move up", () =>
  withTwoReplicas(async (stage) => {
    await stage.corrupt(1, 2);
    await stage.moveTo(1);
    await stage.world.runFor(3_000);
    expect(stage.replicas()).toEqual([1]);
  }));
