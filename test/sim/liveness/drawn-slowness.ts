// Draws one node's fault and the load from ranges, so that seeds also reach what lies between the rules. It checks
// one property: if acks are several times slower than normal for 30 s, health names that node, and never another.

import { noFaults, Random, type World } from "@varve/sim";
import { degrade, intermittently } from "../faults/gray-failures.ts";
import { inPlannedCluster, type SmallCluster, settings } from "../scenarios/small-world.ts";
import { bothRoles, planServers } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { whyMisdiagnosed } from "./diagnosis.ts";

/** Acks are slow if their mean is `factor` times the normal one, and longer by `byMs`, which an application notices. */
const slow = { factor: 5, byMs: 50 };
const normalMs = 12_000;
/** Acks must be slow in each of three windows in a row. A window is longer than any period or write interval. */
const windowMs = 10_000;
const windowCount = 5;

type Plan = ReturnType<typeof drawPlan>;

function drawPlan(seed: number) {
  const random = new Random(seed, "slowness");
  const between = (least: number, most: number) => Math.round(least * (most / least) ** (random.below(1_001) / 1_000));
  const nodeCount = random.pick([3, 3, 4, 5]);
  return {
    kind: random.pick(["slow-fsync", "hung-fsync", "round-trip", "pause"] as const),
    /** What a slow fsync or a round trip adds. A hang or a pause lasts for its whole part of the period. */
    sizeMs: between(20, 3_000),
    periodMs: between(100, 9_000),
    dutyPercent: random.integer(10, 100),
    writeIntervalMs: between(20, 6_000),
    fsyncMs: between(1, 20),
    nodeCount,
    partitions: random.integer(1, 2 * nodeCount),
    victim: random.below(nodeCount),
    demotes: random.chance(0.7),
  };
}

export interface SlownessResult {
  readonly plan: Plan;
  /** Whether acks stayed slow for 30 s, so that health had to name the node. */
  readonly wasSlow: boolean;
  readonly problem: string | undefined;
}

export async function runDrawnSlowness(seed: number): Promise<SlownessResult> {
  const plan = drawPlan(seed);
  const config = { ...settings, "auto.demotion.enable": plan.demotes };
  const plans = planServers(Array(plan.nodeCount).fill(bothRoles), "dmFydmUtc21hbGwtd29ybA", () => config);
  let wasSlow = false;
  let problem: string | undefined;
  await inPlannedCluster(seed, plans, noFaults, async (cluster) => {
    const { world, varve, servers } = cluster;
    const victim = servers[plan.victim]!;
    for (const { node } of servers) node.disk.degradation.syncDelayMs = plan.fsyncMs;
    await world.run(varve.admin.createTopic({ name: "t", partitions: plan.partitions, replicationFactor: 3 }));
    await world.run(varve.send("t", { value: "first" }));
    const meanAckMs = keepWriting(cluster, plan, new Random(seed, "writes"));
    await world.runFor(normalMs);
    const normal = meanAckMs(world.nowMs - normalMs, world.nowMs);
    inject(cluster, victim, plan);
    const startMs = world.nowMs;
    const means: number[] = [];
    for (let window = 1; window <= windowCount && problem === undefined; window++) {
      await world.runFor(Math.max(0, startMs + window * windowMs - world.nowMs));
      means.push(meanAckMs(startMs + (window - 1) * windowMs, startMs + window * windowMs));
      const isSlow = window >= 3 && Math.min(...means.slice(-3)) >= Math.max(slow.factor * normal, normal + slow.byMs);
      wasSlow ||= isSlow;
      const kinds = isSlow ? ["node-disk", "node-cpu", "node-link", "node-silent", "down"] : [];
      const why = whyMisdiagnosed(await world.run(varve.admin.describeHealth(), 60_000), [victim.nodeId], kinds);
      problem = why && `${why}, with mean acks of ${means.map(Math.round).join(", ")} ms for ${Math.round(normal)}`;
    }
  });
  return { plan, wasSlow, problem };
}

function inject(cluster: SmallCluster, victim: SupervisedServer, plan: Plan): void {
  const { world, servers } = cluster;
  const { kind, sizeMs, periodMs, dutyPercent, fsyncMs } = plan;
  const durationMs = Math.ceil((periodMs * Math.min(dutyPercent, kind === "pause" ? 95 : 99)) / 100);
  if (kind === "hung-fsync")
    return void degrade(cluster, victim, { kind: "stalling-disk", hangMs: durationMs, periodMs });
  const set = (addedMs: number) => {
    if (kind === "slow-fsync") victim.node.disk.degradation.syncDelayMs = fsyncMs + addedMs;
    else if (kind === "round-trip") setRoundTrip(world, victim, servers, addedMs);
    else if (addedMs > 0) victim.node.pause(durationMs);
  };
  intermittently(world, durationMs, periodMs, () => {
    set(sizeMs);
    return () => set(0);
  });
}

function setRoundTrip(world: World, victim: SupervisedServer, servers: readonly SupervisedServer[], ms: number): void {
  for (const { name } of servers) {
    world.network.links.delay(victim.name, name, ms / 2);
    world.network.links.delay(name, victim.name, ms / 2);
  }
}

/** Writes to the partitions in turn. @returns the mean wait, so far, of the writes that were sent between two times. */
function keepWriting({ world, varve }: SmallCluster, plan: Plan, random: Random) {
  const producer = varve.producer();
  const writes: { readonly sentMs: number; ackedMs?: number }[] = [];
  const write = () => {
    const one: (typeof writes)[number] = { sentMs: world.nowMs };
    const end = () => (one.ackedMs = world.nowMs);
    producer.send("t", { value: "v", partition: writes.push(one) % plan.partitions }).then(end, end);
    // The jitter keeps the writes from meeting the fault at one point of its period.
    world.after((plan.writeIntervalMs * random.integer(50, 150)) / 100, write);
  };
  write();
  return (fromMs: number, untilMs: number) => {
    const some = writes.filter(({ sentMs }) => sentMs >= fromMs && sentMs < untilMs);
    return some.reduce((sum, { sentMs, ackedMs = world.nowMs }) => sum + ackedMs - sentMs, 0) / some.length;
  };
}
