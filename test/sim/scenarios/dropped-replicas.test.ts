// A move, or its cancellation, drops a replica while a replica that stays is corrupt without knowing it.

import type { Offset } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { findings, untilDone } from "./growing-cluster.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, start, stop } from "./steps.ts";

const values = numbered("x".repeat(1_000), 20);

interface Stage extends SmallCluster {
  /** Corrupts the same batch on each of the brokers, and empties their caches. */
  corrupt(...ids: readonly number[]): Promise<void>;
  /** Corrupts that batch on a stopped broker. */
  flipBit(id: number): void;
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
    const flipBit = (id: number) => {
      const { disk } = servers[id - 1]!.node;
      const names = disk.directory(`${topicId}-0`).names();
      disk.flipBit(`${topicId}-0/${names.find((name) => name.endsWith(".log"))}`, 3 * 1_075 + 500);
    };
    const corrupt = async (...ids: readonly number[]) => {
      for (const id of ids) {
        const server = servers[id - 1]!;
        await stop(cluster, server);
        flipBit(id);
        await start(cluster, server);
        await cluster.awaitHealthy();
      }
    };
    await scenario({ ...cluster, corrupt, flipBit, moveTo, replicas });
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
    const { world, servers, observer } = stage;
    await stage.corrupt(1);
    await stop(stage, servers[1]!);
    await stage.moveTo(1);
    await world.runFor(5_000);
    expect((await findings(stage)).map(({ kind }) => kind)).toEqual([
      "corrupt-log",
      "replicas-below-min-isr",
      "move-verifying",
    ]);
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

/** Leaves "t" on broker 1, with a complete copy on broker 2 from a move that waits for broker 3. */
async function stallMove(stage: Stage, original: "intact" | "corrupt"): Promise<void> {
  const { world, servers, observer } = stage;
  await stage.moveTo(1);
  await world.runUntil(() => stage.replicas().length === 1, 10_000);
  const move = { topic: "t", partition: 0, replicas: [1, 2, 3] };
  await stop(stage, servers[2]!);
  await world.run(stage.varve.admin.reassignPartitions([move]), 60_000);
  const isInSync = (id: number) => observer.topic("t")!.partitions.get(0)!.inSyncReplicas.includes(id);
  await world.runUntil(() => isInSync(2), 20_000);
  if (original === "intact") return;
  await stop(stage, servers[0]!);
  stage.flipBit(1);
  await start(stage, servers[0]!);
  await world.runFor(10_000);
  await world.runUntil(() => isInSync(1) && isInSync(2), 20_000);
}

test.each([
  ["cancelled", []],
  ["replaced by the original replicas", [1]],
])("a move that is %s keeps its copy until the original is repaired", (_, target) =>
  withTwoReplicas(async (stage) => {
    await stallMove(stage, "corrupt");
    await stage.moveTo(...target);
    await stage.world.runUntil(() => stage.replicas().length === 1, 10_000);
    await stage.world.runFor(2_000);
    expect(stage.replicas()).toEqual([1]);
    expect(await readAll(stage, "t")).toEqual(values);
  }),
);

test("a move that is replaced keeps its copy until the new replica has its own", () =>
  withTwoReplicas(async (stage) => {
    await stallMove(stage, "corrupt");
    await stage.moveTo(3);
    await stage.world.runFor(2_000);
    await start(stage, stage.servers[2]!);
    await stage.world.runUntil(() => stage.replicas().length === 1, 70_000);
    expect(stage.replicas()).toEqual([3]);
    expect(await readAll(stage, "t")).toEqual(values);
  }));

test("a cancellation ends by its response if the original is intact", () =>
  withTwoReplicas(async (stage) => {
    await stallMove(stage, "intact");
    await stage.moveTo();
    expect(stage.replicas()).toEqual([1]);
  }));

test("a broker that returns with its former log does not replace an intact replica unverified", () =>
  withTwoReplicas(async (stage) => {
    await stop(stage, stage.servers[1]!);
    await stage.moveTo(1);
    stage.flipBit(2);
    await stage.moveTo(2);
    await start(stage, stage.servers[1]!);
    await stage.world.runUntil(() => stage.replicas().length === 1, 70_000);
    await stage.world.runFor(2_000);
    expect(stage.replicas()).toEqual([2]);
    expect(await readAll(stage, "t")).toEqual(values);
  }));

test.each([
  ["decommission", [1, 3]],
  ["shrink", [1]],
])("health's advice ends a %s that waits for a dead broker's copy of a corrupt range", (kind, replicas) =>
  withTwoReplicas(async (stage) => {
    const { world, varve, servers } = stage;
    const setMinInSync = (count: number) =>
      world.run(varve.admin.alterConfigs("t", { set: { "min.insync.replicas": count } }), 60_000);
    await stage.corrupt(1);
    await stop(stage, servers[1]!);
    await world.runFor(1_000);
    if (kind === "shrink") await stage.moveTo(1);
    else await world.run(varve.admin.balancing.decommission([2]), 60_000);
    await world.runFor(20_000);
    expect(stage.replicas()).toContain(2);
    const { next } = (await findings(stage)).find(({ kind }) => kind === "corrupt-log")!;
    expect(next).toContain("Broker 2 may have the only intact copy, so the partition's move waits");
    expect(next).toContain("`varve topic alter t --set min.insync.replicas=1`");
    expect(next).toContain('`POST /v1/topics/t/delete-records {"before":{"offsets":[{"partition":0,"offset":4}]}}`');
    expect(next).toContain("back to 2");

    await setMinInSync(1);
    await world.run(varve.admin.deleteRecords("t", [{ partition: 0, before: 4 as Offset }]), 60_000);
    await setMinInSync(2);
    await world.runUntil(() => !stage.replicas().includes(2), 70_000);
    if (kind === "decommission") await untilDone(stage);
    expect(stage.replicas().toSorted()).toEqual(replicas);
    expect(await readAll(stage, "t")).toEqual(values.slice(4));
    await world.run(varve.send("t", { value: "later" }), 60_000);
    expect((await findings(stage)).map(({ kind }) => kind)).not.toContain("corrupt-log");
  }),
);
