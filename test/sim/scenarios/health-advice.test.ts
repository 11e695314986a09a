// Health puts a cause before its effects, and warns before a limit is reached.

import { healthProblems } from "@varve/client/tooling";
import { expect, test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import { inHangCluster } from "./hung-node-world.ts";

test("while all disks hang, health names them first, and calls no node down", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve, servers } = cluster;
    const heals = servers.map((server) => degrade(cluster, server, { kind: "stalled-disk" }));
    const writing = Promise.all([0, 1, 2].map((partition) => varve.send("t", { value: "v", partition })));
    void varve.admin.createTopic({ name: "other" }).catch(() => {});
    await world.runFor(4_000);
    for (const untilMs = world.nowMs + 8_000; world.nowMs < untilMs; await world.runFor(500)) {
      const problems = healthProblems(await world.run(varve.admin.describeHealth()));
      expect(problems[0]!.what).toContain("disk");
      expect(problems.filter(({ what, next }) => / down$/.test(what) || next.startsWith("start"))).toEqual([]);
    }
    for (const heal of heals) heal();
    await world.run(writing, 60_000);
  }));

test("health and the log warn of leaked Kafka connections, and name their host", () =>
  inHangCluster({ config: { "kafka.listener": ["0.0.0.0:9092"], connections: 20 } }, async (cluster) => {
    const { world, varve, logged } = cluster;
    const { tcp } = world.node("leaky").ports;
    async function leak(count: number) {
      for (let at = 0; at < count; at++)
        await world.run(tcp.connect("n2:9092", { data() {}, closed() {} }, new AbortController().signal));
      await world.runFor(100);
      const { findings } = await world.run(varve.admin.describeHealth());
      return findings!.filter(({ kind }) => kind === "connection-limit");
    }
    expect(await leak(15)).toEqual([]);
    const what = "the Kafka listener of node 2 has 17 of at most 20 connections; host leaky has 17";
    expect(await leak(2)).toMatchObject([{ brokerId: 2, severity: "warning", what }]);
    expect(logged("running out of connections")).toBe(1);
    await leak(5);
    expect(logged("rejecting new connections")).toBe(1);
  }));
