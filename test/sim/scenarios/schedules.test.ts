// One record per tick, whatever happens to the broker that fires a schedule or to the one that stores it.

import { catalogTopicName, type ServerConfig, scheduleHeaders } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";

const everyMs = 500;
const names = ["a", "b", "c"];
const definition = { topic: "t", record: { value: "v" }, everyMs, missed: "all", catchUpMax: 1_000 } as const;

interface TickCluster extends SmallCluster {
  /** The first fires the schedules, and the second leads their topic. */
  readonly roles: readonly [scheduler: SupervisedServer, leader: SupervisedServer, third: SupervisedServer];
  /** Runs until the topic's leader has appended the next ticks, but not acked them. */
  untilAppended(): Promise<void>;
  ticksOf(name: string): Promise<number[]>;
  /** Each schedule's ticks are in the topic once and in order, up to now. */
  expectExact(): Promise<void>;
}

function inCluster(config: Partial<ServerConfig>, scenario: (cluster: TickCluster) => Promise<void>) {
  const own = { ...settings, "catalog.topic.num.partitions": 1, ...config };
  const plans = planServers([bothRoles, bothRoles, bothRoles], "dmFydmUtc21hbGwtd29ybA", () => own);
  return inPlannedCluster(1, plans, noFaults, async (small) => {
    const { world, observer, servers, varve } = small;
    const { admin } = varve;
    const leaderOf = (topic: string) => observer.server(observer.topic(topic)!.partitions.get(0)!.leader!)!;
    // The first schedule creates the catalog.
    await world.run(admin.createTopic({ name: "first" }));
    await world.run(admin.schedules.upsert("first", { ...definition, topic: "first", everyMs: 86_400_000 }), 60_000);
    const scheduler = leaderOf(catalogTopicName);
    for (;;) {
      await world.run(admin.createTopic({ name: "t", partitions: 1, config: { "min.insync.replicas": 2 } }));
      await world.runFor(100);
      if (leaderOf("t") !== scheduler) break;
      await world.run(admin.deleteTopic("t"));
    }
    const leader = leaderOf("t");
    for (const name of names) await world.run(admin.schedules.upsert(name, definition));
    await world.runFor(2_000);
    const logEnd = () => [...leader.view!.broker!.partitions()].find(({ topicName }) => topicName === "t")!.log.logEnd;
    const ticksOf = async (name: string) => {
      const records = await world.run(Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" })), 60_000);
      const own = records.filter((record) => record.header(scheduleHeaders.name) === name);
      return own.map((record) => Number(record.header(scheduleHeaders.tick)));
    };
    await scenario({
      ...small,
      roles: [scheduler, leader, servers.find((server) => server !== scheduler && server !== leader)!],
      ticksOf,
      untilAppended() {
        const before = logEnd();
        return world.runUntil(() => logEnd() > before, 5_000);
      },
      async expectExact() {
        await small.awaitHealthy();
        await world.runFor(5_000);
        for (const name of names) {
          const ticksMs = await ticksOf(name);
          expect(ticksMs).toEqual(ticksMs.map((_, at) => ticksMs[0]! + at * everyMs));
          expect(scheduler.ports!.clock.wallMs() - ticksMs.at(-1)!).toBeLessThan(3 * everyMs);
        }
      },
    });
    expect(small.serverErrors).toEqual([]);
  });
}

const faults: Record<string, (cluster: TickCluster) => unknown> = {
  "the scheduler dies": ({ roles }) => roles[0].kill("process", 3_000),
  "the topic's leader loses power": ({ roles }) => roles[1].kill("power", 3_000),
  "all nodes lose power": ({ servers }) => servers.map((server) => server.kill("power", 3_000)),
  "the scheduler freezes, and wakes after its successor has started": ({ roles }) => roles[0].node.pause(5_000),
  "the scheduler is cut off, but alive": async ({ world, roles }) => {
    for (const other of roles.slice(1)) world.network.cut(roles[0].name, other.name);
    await world.runFor(6_000);
    world.network.healAll();
  },
};

test.each(Object.keys(faults))("between append and ack, %s", (fault) =>
  inCluster({}, async (cluster) => {
    await cluster.untilAppended();
    await faults[fault]!(cluster);
    await cluster.world.runFor(4_000);
    await cluster.expectExact();
  }),
);

test("a retry is recognized after the partition has forgotten its producer", () =>
  inCluster({ "producer.id.expiration.ms": 200 }, async ({ roles, untilAppended, expectExact }) => {
    await untilAppended();
    roles[0].kill("power", 3_000);
    await expectExact();
  }));

test("clocks that step back, or differ between leaders, double nothing", () =>
  inCluster({}, async ({ world, roles: [scheduler], expectExact }) => {
    scheduler.node.clock.jump(4_000);
    await world.runFor(2_000);
    scheduler.node.clock.jump(-4_000);
    await world.runFor(5_000);
    scheduler.node.clock.jump(4_000);
    await world.runFor(2_000);
    scheduler.kill("process", 3_000);
    scheduler.node.clock.jump(-4_000);
    await world.runFor(4_000);
    await expectExact();
  }));

test("a schedule that is created again through a broker whose clock is behind repeats no tick", () =>
  inCluster({}, async ({ world, servers, varve: { admin }, ticksOf }) => {
    await world.run(admin.schedules.delete("a"));
    for (const { node } of servers) node.clock.jump(-1_500);
    await world.run(admin.schedules.upsert("a", definition));
    await world.runFor(3_000);
    const ticksMs = await ticksOf("a");
    expect(ticksMs).toEqual(Array.from({ length: 7 }, (_, at) => ticksMs[0]! + at * everyMs));
  }));

test("one clock that is far ahead fires no tick early, and blocks no schedule", () =>
  inCluster({}, async ({ world, roles: [scheduler], expectExact }) => {
    scheduler.node.clock.jump(1_800_000);
    await world.runFor(3_000);
    scheduler.node.clock.jump(-1_800_000);
    await expectExact();
  }));

test("clocks that were all far ahead are reported, and creating the schedule again ends the wait", () =>
  inCluster({}, async ({ world, servers, varve: { admin } }) => {
    await world.run(
      admin.schedules.upsert("s", { ...definition, missed: "skip", catchUpMax: undefined, graceMs: 1_000 }),
    );
    for (const { node } of servers) node.clock.jump(3_600_000);
    await world.runFor(2_000);
    for (const { node } of servers) node.clock.jump(-3_600_000);
    await world.runFor(1_000);
    const stuck = await world.run(admin.schedules.describe("s"));
    expect(stuck).toMatchObject({ state: "blocked", problem: expect.stringMatching(/clock was far ahead/) });
    expect(stuck.missedTicks).toBeGreaterThan(7_190);
    await world.run(admin.schedules.delete("s"));
    await world.run(admin.schedules.upsert("s", definition));
    await world.runFor(2_000);
    expect(await world.run(admin.schedules.describe("s"))).toMatchObject({ state: "active", runs: 4 });
  }));

test("a topic below min ISR blocks its schedules until it recovers", () =>
  inCluster({}, async ({ world, roles, varve: { admin }, expectExact }) => {
    await world.run(admin.alterConfigs("t", { set: { "min.insync.replicas": 3 } }));
    roles[2].kill("process", 8_000);
    await world.runFor(6_000);
    const { problem } = await world.run(admin.schedules.describe("a"), 60_000);
    expect(problem).toBe("t-0 is below min.insync.replicas");
    const { findings } = await world.run(admin.describeHealth(), 60_000);
    expect(findings).toContainEqual(expect.objectContaining({ kind: "schedule-blocked" }));
    await expectExact();
  }));

test("a catalog that cannot be written is reported until the schedules continue", () =>
  inCluster({}, async ({ world, roles, varve: { admin }, expectExact }) => {
    const blocked = async () => {
      const { findings = [] } = await world.run(admin.describeHealth(), 60_000);
      return findings.filter(({ kind }) => kind === "schedule-blocked").map(({ what }) => what);
    };
    await world.run(admin.alterConfigs(catalogTopicName, { set: { "min.insync.replicas": 3 } }));
    roles[2].kill("process", 10_000);
    await world.runFor(9_000);
    expect(await blocked()).toEqual([expect.stringMatching(/^no schedule can fire: /)]);
    await expectExact();
    expect(await blocked()).toEqual([]);
  }));

test("a manual run whose leader changes before the ack is not reported as refused", () =>
  inCluster({}, async ({ world, roles: [scheduler, leader, third], varve: { admin }, untilAppended, ticksOf }) => {
    for (const name of names) await world.run(admin.schedules.pause(name));
    await world.runFor(500);
    const before = await ticksOf("a");
    const partition = { topic: "t", partition: 0 };
    const replicas = [third, leader, scheduler].map(({ nodeId }) => nodeId);
    await world.run(admin.reassignPartitions([{ ...partition, replicas }]));
    // A stalled follower holds back the commit.
    scheduler.node.disk.stall(2_000);
    const run = admin.schedules.run("a").catch((error: unknown) => error);
    await untilAppended();
    await world.run(admin.electLeaders([partition], "preferred"));
    expect(await world.run(run, 60_000)).toMatchObject({
      outcome: "unknown",
      message: expect.stringMatching(/may still be written/),
    });
    await world.runFor(3_000);
    expect(await ticksOf("a")).toHaveLength(before.length + 1);
  }));

test("ticks that have begun are rebuilt if they grow too old, and count as missed if their topic is deleted", () =>
  inCluster({}, async ({ world, roles: [scheduler, leader], varve: { admin }, expectExact }) => {
    const counted = (result: string) => scheduler.ports!.metrics.value("varve_schedule_ticks_total", { result });
    await world.run(admin.alterConfigs("t", { set: { "message.timestamp.before.max.ms": 2_000 } }));
    // The leader would correct a larger step.
    leader.node.clock.jump(4_000);
    await world.runFor(4_000);
    expect((await world.run(admin.schedules.describe("a"))).problem).toMatch(/^writing to t-0 fails, and is retried/);
    leader.node.clock.jump(-4_000);
    await expectExact();
    expect(await world.run(admin.schedules.describe("a"))).toMatchObject({ state: "active", missedTicks: 0 });

    leader.node.clock.jump(4_000);
    await world.runFor(1_000);
    await world.run(admin.deleteTopic("t"));
    await world.runFor(3_000);
    expect(counted("missed")).toBe(names.length);
    expect((await world.run(admin.schedules.describe("a"))).missedTicks).toBe(1);
  }));

test("a service that upserts with `startAt: now` more often than the interval still gets its ticks", () =>
  inCluster({}, async ({ world, varve, ticksOf }) => {
    const startMs = varve.now();
    for (let start = 0; start < 8; start += 1) {
      await world.run(varve.admin.schedules.upsert("d", { ...definition, everyMs: 3_000, startAt: varve.now() - 1 }));
      await world.runFor(1_000);
    }
    expect((await ticksOf("d")).map((tickMs) => tickMs - startMs)).toEqual([2_999, 5_999]);
  }));
