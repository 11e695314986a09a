// A wrong clock deletes, expires, fires and rejects nothing. Every topic has one replica, so no
// demotion can move the work to a node with a good clock.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers, type Roles } from "../server-plans.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const three = [0, 1, 2];
const threeNodes = three.map(() => bothRoles);
const intact = { records: 3, offsets: 9, expiring: 3, delayed: 3 };

interface PlantedCluster extends SmallCluster {
  /** Sends a record to each partition. */
  send(): Promise<unknown>;
  /** Counts what is left of the records, group offsets and jobs. */
  count(): Promise<typeof intact>;
  clockFindings(): Promise<readonly string[]>;
}

function inCluster(shape: readonly Roles[], scenario: (cluster: PlantedCluster) => Promise<void>) {
  const own = {
    ...settings,
    "default.replication.factor": 1,
    "log.retention.check.interval.ms": 200,
    "offsets.retention.minutes": 10_080,
    "offsets.retention.check.interval.ms": 200,
  };
  return inPlannedCluster(
    1,
    planServers(shape, "dmFydmUtc21hbGwtd29ybA", () => own),
    noFaults,
    async (small) => {
      const { world, varve } = small;
      const { admin } = varve;
      const forAll = <Value>(act: (at: number) => Promise<Value>) => world.run(Promise.all(three.map(act)), 60_000);
      const send = () => forAll((partition) => varve.send("t", { partition, value: "v" }));
      await world.run(admin.createTopic({ name: "t", partitions: 3 }));
      await send();
      await forAll(async (at) => {
        await admin.groups.seek(`g${at}`, "earliest", { topics: ["t"] });
        await varve.queue(`q${at}`).add("expiring", null, { expiresInMs: hourMs });
        await varve.queue(`q${at}`).add("delayed", null, { delayMs: hourMs });
      });
      await scenario({
        ...small,
        send,
        async count() {
          const queues = await forAll((at) => varve.queue(`q${at}`).counts());
          return {
            records: (await world.run(Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" })))).length,
            offsets: (await forAll((at) => admin.groups.offsets(`g${at}`))).flat().length,
            expiring: queues.filter(({ waiting }) => waiting === 1).length,
            delayed: queues.filter(({ delayed }) => delayed === 1).length,
          };
        },
        async clockFindings() {
          const { findings = [] } = await world.run(admin.describeHealth());
          return findings.filter(({ kind }) => kind.includes("clock")).map(({ kind, what }) => `${kind}: ${what}`);
        },
      });
    },
  );
}

test.each([8, -2])("a clock that is off by %i days costs nothing, also across a restart", (days) =>
  inCluster(threeNodes, async ({ world, servers, send, count }) => {
    servers[0]!.node.clock.jump(days * dayMs);
    await send();
    await world.runFor(2_000);
    servers[0]!.kill("process", 100);
    await send();
    await world.runFor(6_000);
    expect(await count()).toEqual({ ...intact, records: 9 });
    const offsets = servers.map(({ ports }) => Math.round(ports!.metrics.value("varve_clock_offset_seconds")) + 0);
    expect(offsets).toEqual([days * 86_400, 0, 0]);
  }),
);

test("when all clocks leap together, no send fails and retention follows", () =>
  inCluster(threeNodes, async ({ world, send, count, clockFindings }) => {
    for (const { clock } of world.nodes) clock.jump(dayMs);
    await send();
    for (const { clock } of world.nodes) clock.jump(8 * dayMs);
    await world.runFor(2_000);
    expect(await count()).toMatchObject({ records: 0, offsets: 0, delayed: 0 });
    expect(await clockFindings()).toEqual([]);
  }));

test("a single node that wakes after 8 days serves at once, keeps its records and offsets, and warns", () =>
  inCluster([bothRoles], async ({ world, send, count, clockFindings }) => {
    for (const { clock } of world.nodes) clock.jump(8 * dayMs);
    await world.runFor(2_000);
    await send();
    expect(await count()).toMatchObject({ records: 6, offsets: 9, delayed: 0 });
    expect(await clockFindings()).toEqual([
      "clock-leap: the clock of node 1 has leapt 8 days ahead, and no majority of nodes confirms it; retention ignores the leap for another 60 minutes",
    ]);
  }));

test("the brokers outvote their only controller, and health names it", () =>
  inCluster([["controller"], ["broker"], ["broker"]], async ({ world, servers, count, clockFindings }) => {
    servers[0]!.node.clock.jump(8 * dayMs);
    await world.runFor(6_000);
    expect(await count()).toEqual(intact);
    expect(await clockFindings()).toEqual([
      "controller-clock: the clock of controller 1 is 8 days ahead of the majority's, whose time it uses instead",
    ]);
  }));

test("a broker that is no controller takes the majority's time before it serves", () =>
  inCluster([bothRoles, ["broker"], ["broker"]], async ({ world, servers, send, count }) => {
    servers[2]!.kill("process", 100);
    servers[2]!.node.clock.jump(8 * dayMs);
    await send();
    await world.runFor(2_000);
    expect(await count()).toEqual({ ...intact, records: 6 });
  }));

test("three clocks that all disagree delete no record, and health says so", () =>
  inCluster(threeNodes, async ({ world, servers, count, clockFindings }) => {
    servers[1]!.node.clock.jump(8 * dayMs);
    servers[2]!.node.clock.jump(16 * dayMs);
    await world.runFor(6_000);
    expect(await count()).toEqual(intact);
    expect(await clockFindings()).toContain(
      "clocks-disagree: no majority of the clocks agrees: node 2 is 8 days ahead of node 1, node 3 is 16 days ahead of node 1",
    );
  }));
