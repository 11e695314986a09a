// Retention counts from a segment's last write as well as from its timestamps, and no copy of it restarts that time.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { readAll, start, stop } from "./steps.ts";
import { inTieredWorld, tieredConfig } from "./tiered-world.ts";

const retentionMs = 100_000;
const padding = ".".repeat(900);

/** Runs `scenario` on two brokers, with a topic `t` whose only replica is on broker 1. */
function withTopic(config: Record<string, unknown>, scenario: (cluster: SmallCluster) => Promise<void>): Promise<void> {
  const own = { ...settings, "log.retention.check.interval.ms": 1_000, "log.cleaner.backoff.ms": 1_000 };
  const plans = planServers([bothRoles, ["broker"]], "dmFydmUtc21hbGwtd29ybA", () => own);
  return inPlannedCluster(1, plans, noFaults, async (cluster) => {
    const all = { "retention.ms": retentionMs, "segment.bytes": 4_096, ...config };
    await cluster.world.run(
      cluster.varve.admin.createTopic({ name: "t", partitions: 1, replicationFactor: 1, config: all }),
    );
    await moveTo(cluster, [1]);
    await scenario(cluster);
    expect(cluster.serverErrors).toEqual([]);
  });
}

async function moveTo({ world, varve }: SmallCluster, replicas: readonly number[]): Promise<void> {
  await world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 0, replicas }]), 60_000);
  await world.runFor(3_000);
  expect((await world.run(varve.admin.describeTopic("t"))).partitions[0]!.replicas).toEqual(replicas);
}

/** Sends records with timestamps of long ago, each in a batch of its own. */
async function backfill(
  { world, varve }: SmallCluster,
  count: number,
  keyOf = (at: number) => `k${at}`,
): Promise<void> {
  for (let at = 0; at < count; at++)
    await world.run(varve.send("t", { key: keyOf(at), value: padding, timestamp: 1_000_000_000_000 }), 60_000);
}

const countOf = async (cluster: SmallCluster) => (await readAll(cluster, "t")).length;

/** Expects `count` records until shortly before `retention.ms` has passed since `writtenMs`, and `left` soon after. */
async function expectExpiry(cluster: SmallCluster, writtenMs: number, count: number, left = 0): Promise<void> {
  const { world } = cluster;
  await world.runFor(writtenMs + retentionMs - 3_000 - world.nowMs);
  expect(await countOf(cluster)).toBe(count);
  await world.runFor(8_000);
  expect(await countOf(cluster)).toBe(left);
}

test("a backfill stays for retention.ms after its write, also across a restart", () =>
  withTopic({}, async (cluster) => {
    await backfill(cluster, 20);
    const writtenMs = cluster.world.nowMs;
    await cluster.world.runFor(40_000);
    await stop(cluster, cluster.servers[0]!);
    await start(cluster, cluster.servers[0]!);
    await expectExpiry(cluster, writtenMs, 20);
  }));

test("moves do not restart retention, also if the new replica restarts", () =>
  withTopic({}, async (cluster) => {
    const { world, servers } = cluster;
    await backfill(cluster, 20);
    const writtenMs = world.nowMs;
    await world.runFor(30_000);
    await moveTo(cluster, [2]);
    await stop(cluster, servers[1]!);
    await start(cluster, servers[1]!);
    await world.runFor(20_000);
    await moveTo(cluster, [1]);
    await expectExpiry(cluster, writtenMs, 20);
  }));

test("a move does not join old records with newer ones in one segment", () =>
  withTopic({ "segment.bytes": 1_048_576, "segment.ms": 10_000 }, async (cluster) => {
    const { world } = cluster;
    await backfill(cluster, 3);
    const writtenMs = world.nowMs;
    await world.runFor(40_000);
    await backfill(cluster, 2);
    await moveTo(cluster, [2]);
    await expectExpiry(cluster, writtenMs, 5, 2);
  }));

test("compaction does not restart retention", () =>
  withTopic({}, async (cluster) => {
    const { world, varve, servers } = cluster;
    await backfill(cluster, 20, (at) => `k${at % 2}`);
    const writtenMs = world.nowMs;
    await world.runFor(40_000);
    const set = { "cleanup.policy": "compact,delete", "max.compaction.lag.ms": 1_000 };
    await world.run(varve.admin.alterConfigs("t", { set }));
    await world.runFor(10_000);
    await stop(cluster, servers[0]!);
    await start(cluster, servers[0]!);
    await expectExpiry(cluster, writtenMs, 2);
  }));

test("a repair does not restart retention", () =>
  withTopic({}, async (cluster) => {
    const { world, servers, observer } = cluster;
    await moveTo(cluster, [1, 2]);
    await backfill(cluster, 20);
    const writtenMs = world.nowMs;
    await world.runFor(30_000);
    const { disk } = servers[1]!.node;
    const directory = `${observer.topic("t")!.topicId}-0`;
    const path = `${directory}/${"0".repeat(20)}.log`;
    const intact = disk.contents(path).slice();
    await stop(cluster, servers[1]!);
    cluster.corrupted.add(directory);
    disk.flipBit(path, 1_500);
    await start(cluster, servers[1]!);
    await world.runFor(20_000);
    expect(disk.contents(path)).toEqual(intact);
    await moveTo(cluster, [2]);
    await expectExpiry(cluster, writtenMs, 20);
  }));

test("a late upload and a new leader do not restart the retention of a tiered backfill", () =>
  inTieredWorld({ topic: { "retention.ms": retentionMs, "segment.bytes": 4_096 } }, async (tiered) => {
    const { world, varve } = tiered;
    await backfill(tiered, 20);
    const writtenMs = world.nowMs;
    await world.runFor(40_000);
    await world.run(varve.admin.alterConfigs("t", { set: tieredConfig }));
    await tiered.awaitTiered();
    await stop(tiered, tiered.leader());
    await expectExpiry(tiered, writtenMs, 20);
  }));
