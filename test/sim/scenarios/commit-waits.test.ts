// Commits keep waiting for one node, which never stalls or falls silent. Health names it and the cause.

import { describe, expect, test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { type HangCluster, inHangCluster } from "./hung-node-world.ts";

const nodeFindings = async ({ world, varve }: HangCluster) =>
  (await world.run(varve.admin.describeHealth())).findings!.filter(({ kind }) => kind.startsWith("node-"));
const demotedIds = ({ observer }: HangCluster) =>
  [...observer.committed!.image.brokers.values()].flatMap(({ id, demotion }) => (demotion ? id : []));

function setRoundTrip({ world, servers }: HangCluster, victim: SupervisedServer, roundTripMs: number): void {
  for (const { name } of servers) {
    world.network.links.delay(victim.name, name, roundTripMs / 2);
    world.network.links.delay(name, victim.name, roundTripMs / 2);
  }
}

/** Pauses the server that `choose` returns, if any, for most of each 97 ms. The period drifts against the writes. */
function starve({ world }: HangCluster, choose: () => SupervisedServer | undefined, pauseMs = 85): void {
  const pause = () => {
    choose()?.node.pause(pauseMs);
    world.after(97, pause);
  };
  pause();
}

describe.each(["another node", "the active controller"])("on %s", (role) => {
  const victimOf = ({ bystander, observer }: HangCluster) =>
    role === "another node" ? bystander : observer.activeController!;

  test("fsyncs that hang for 2.5 s in every 6 s cause a demotion within 20 s, which lasts", () =>
    inHangCluster({}, async (cluster) => {
      const victim = victimOf(cluster);
      degrade(cluster, victim, { kind: "stalling-disk", hangMs: 2_500, periodMs: 6_000 });
      await cluster.writeFor(17_500);
      expect(demotedIds(cluster)).toEqual([victim.nodeId]);
      expect(Math.max(...(await cluster.writeFor(30_000)))).toBeLessThan(100);
      expect(await nodeFindings(cluster)).toMatchObject([
        { kind: "node-disk", brokerId: victim.nodeId, what: expect.stringContaining("has a slow disk: commits wait") },
      ]);
      expect(cluster.logged("broker demoted")).toBe(1);
    }));

  test("a round trip of 400 ms gets a warning about the network, and no demotion", () =>
    inHangCluster({}, async (cluster) => {
      const victim = victimOf(cluster);
      setRoundTrip(cluster, victim, 400);
      await cluster.writeFor(12_000);
      expect(await nodeFindings(cluster)).toMatchObject([
        { kind: "node-link", severity: "warning", brokerId: victim.nodeId },
      ]);
      expect(cluster.logged("broker demoted")).toBe(0);
    }));

  test("a slow disk is named as such with three writes in every 6 s, and then demoted", () =>
    inHangCluster({}, async (cluster) => {
      const victim = victimOf(cluster);
      const writeRarely = async (times: number) => {
        for (let count = 0; count < times; count += 1)
          await cluster.writeFor(1).then(() => cluster.world.runFor(5_000));
      };
      await writeRarely(4);
      degrade(cluster, victim, { kind: "slow-fsync", delayMs: 800 });
      await writeRarely(3);
      expect(await nodeFindings(cluster)).toMatchObject([{ kind: "node-disk", brokerId: victim.nodeId }]);
      await writeRarely(3);
      expect(demotedIds(cluster)).toEqual([victim.nodeId]);
      await writeRarely(8);
      expect(cluster.logged("broker readmitted")).toBe(0);
    }));
});

test("a slow disk stays demoted while all nodes are short of CPU", () =>
  inHangCluster({}, async (cluster) => {
    for (const server of cluster.servers) {
      starve(cluster, () => server, 40);
      await cluster.world.runFor(31);
    }
    degrade(cluster, cluster.bystander, { kind: "slow-fsync", delayMs: 200 });
    await cluster.writeFor(45_000);
    expect(await nodeFindings(cluster)).toMatchObject([
      { kind: "node-disk", brokerId: cluster.bystander.nodeId, what: expect.stringContaining("has a slow disk") },
    ]);
    expect(cluster.logged("broker demoted")).toBe(1);
    expect(cluster.logged("broker readmitted")).toBe(0);
  }));

test("a demotion that only moves a lack of CPU to the next leader is not repeated", () =>
  inHangCluster({}, async (cluster) => {
    starve(cluster, () => cluster.servers.find(({ nodeId }) => nodeId === cluster.partitions()[0]!.leader));
    await cluster.writeFor(100_000);
    expect(cluster.logged("broker demoted")).toBe(1);
    expect(demotedIds(cluster)).toEqual([]);
    expect(await nodeFindings(cluster)).toMatchObject([
      { kind: "node-cpu", severity: "warning", brokerId: cluster.partitions()[0]!.leader },
    ]);
  }));

test("two disks that are slow in turn are both demoted", () =>
  inHangCluster({}, async (cluster) => {
    for (const server of cluster.servers.slice(0, 2)) {
      const heal = degrade(cluster, server, { kind: "slow-fsync" });
      await cluster.writeFor(36_000);
      expect(demotedIds(cluster)).toEqual([server.nodeId]);
      heal();
    }
  }));

test("one hang of 2.5 s gets no warning", () =>
  inHangCluster({}, async (cluster) => {
    await cluster.writeFor(5_000);
    degrade(cluster, cluster.bystander, { kind: "stalling-disk", hangMs: 2_500, periodMs: 600_000 });
    for (let count = 0; count < 5; count += 1) {
      await cluster.writeFor(3_000);
      expect(await nodeFindings(cluster)).toEqual([]);
    }
  }));

test("disks of 1, 8 and 25 ms and a node 4 ms away cause no demotion", () =>
  inHangCluster({}, async (cluster) => {
    for (const [at, delayMs] of [1, 8, 25].entries())
      degrade(cluster, cluster.servers[at]!, { kind: "slow-fsync", delayMs });
    setRoundTrip(cluster, cluster.servers[2]!, 4);
    await cluster.writeFor(30_000);
    expect(cluster.logged("broker demoted")).toBe(0);
  }));
