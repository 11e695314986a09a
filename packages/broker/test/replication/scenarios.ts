// Scripted races that random histories are too unlikely to produce. The witness checks every event.
// Usage: node packages/broker/test/replication/scenarios.ts [SEEDS] [FIRST_SEED]

import assert from "node:assert/strict";
import { ReplicaCluster } from "./cluster.ts";

/** Starts from three replicas in the ISR, with `durability=fsync` and `min.insync.replicas=2`. */
type Scenario = (cluster: ReplicaCluster, leader: number, follower: number) => Promise<void>;

export const scenarios = {
  async "a restarted leader does not reuse its epoch on metadata from before its registration"(
    cluster,
    leader,
    follower,
  ) {
    const { world } = cluster;
    // Any three consecutive batches hold six records, so the writes of both incarnations line up.
    const writeSixRecords = () => {
      for (let batch = 0; batch < 3; batch += 1) cluster.write(leader, 0, { acks: "leader" });
    };
    // The first group commit hangs in its fsync, so the second one never reaches the journal.
    cluster.node(leader).disk.stall(100);
    writeSixRecords();
    await world.runFor(5);
    writeSixRecords();
    await world.runUntil(() => cluster.partition(follower, 0)!.log.durableEnd === 12, 90);
    cluster.kill(leader, "power", "drop");

    cluster.lagOfControllers = 1;
    await cluster.startAll();
    assert(cluster.partition(leader, 0)!.log.logEnd <= 6, "the leader must have lost records that its followers hold");
    // The first metadata still names this broker as leader, and must leave it idle.
    await world.runUntil(() => cluster.partition(leader, 0)!.role !== "idle", 1_000);
    writeSixRecords();
  },

  async "commits wait for a follower whose ISR expansion was applied, although the retry failed"(
    cluster,
    leader,
    follower,
  ) {
    const { controller, wires, world } = cluster;
    const isInSync = () => controller.state(0).inSyncReplicas.includes(follower);
    wires.cut(leader, follower);
    cluster.write(leader, 0);
    await world.runUntil(() => cluster.acknowledged === 1, 10_000);
    assert(!isInSync());

    // The leader learns of the expansion neither from the response nor from the metadata.
    cluster.deafen(leader, 10_000);
    cluster.losesNextResponse = true;
    wires.heal();
    await world.runUntil(isInSync, 5_000);
    wires.cut(leader, follower);
    cluster.write(leader, 0);
    await world.runFor(500);
    assert.equal(cluster.acknowledged, 1);
    wires.heal();
  },
} satisfies Record<string, Scenario>;

/** Runs the scenario, and waits until all replicas are identical again. */
export async function runScenario(scenario: Scenario, seed: number): Promise<void> {
  const cluster = new ReplicaCluster({ seed, brokers: 3, partitions: 1 });
  using world = cluster.world;
  await cluster.startAll();
  await world.runUntil(() => cluster.isWhole, 10_000);
  const leader = cluster.controller.state(0).leader!;
  await scenario(cluster, leader, cluster.ids.find((id) => id !== leader)!);
  await world.runUntil(() => cluster.isWhole, 30_000);
}

if (import.meta.main) {
  const [seeds = 10, first = 1] = process.argv.slice(2).map(Number);
  for (let seed = first; seed < first + seeds; seed += 1) {
    try {
      for (const scenario of Object.values(scenarios)) await runScenario(scenario, seed);
    } catch (error) {
      process.stdout.write(`seed ${seed}: ${error instanceof Error ? error.message.split("\n")[0] : String(error)}\n`);
      process.exit(1);
    }
  }
  process.stdout.write(`${seeds} seeds of each replica scenario, no violation\n`);
  process.exit(0);
}
