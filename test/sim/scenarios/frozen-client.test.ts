// A serverless function keeps its client between invocations, and is frozen in between.

import { defineQueue } from "@varve/client";
import { expect, test } from "vitest";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";

const frozenMs = 360_000;
/** Half of the 3 s that AWS Lambda gives a function by default. */
const invocationMsMax = 1_500;

/** Freezes the client, whose connections are closed meanwhile. */
async function freeze({ world }: SmallCluster) {
  world.node("client").pause(frozenMs);
  world.network.breakConnections("heard", "client");
  await world.runFor(frozenMs);
}

/** A restored snapshot of a virtual machine: its connections are dead, and only the wall clock shows that time has passed. */
async function restore({ world, servers }: SmallCluster) {
  for (const node of [world.node("client"), ...servers.map(({ node }) => node)]) node.clock.jump(frozenMs);
  world.network.breakConnections("silent", "client");
}

test.each([
  ["whose connections were closed", 1, freeze],
  ["whose connections were dropped silently", 3, restore],
])("each first call of a thawed function %s succeeds promptly, and writes once", (_, nodes, suspend) =>
  inSmallCluster(1, nodes, async (small) => {
    const { world, varve } = small;
    await world.run(varve.admin.createTopic({ name: "t", partitions: 3 }));
    const producer = varve.producer();
    const queue = varve.queue(defineQueue("mail"));
    let created = 0;
    const calls = {
      async send() {
        for (const partition of [0, 1, 2]) await producer.send("t", { value: "record", partition });
      },
      add: () => queue.add("welcome", { to: "ann" }),
      createTopic: () => varve.admin.createTopic({ name: `new-${++created}` }),
      transaction: () => varve.transaction((transaction) => transaction.send("new-1", { value: "record" })),
    };
    const callAll = async () => {
      for (const call of Object.values(calls)) await world.run(call());
    };
    for (const [name, call] of Object.entries(calls)) {
      await callAll();
      await suspend(small);
      const startMs = world.nowMs;
      await world.run(call());
      expect.soft(world.nowMs - startMs, name).toBeLessThan(invocationMsMax);
    }
    const endsOf = async (topic) =>
      (await world.run(varve.admin.listOffsets(topic, "latest"))).map(({ offset }) => offset);
    expect(await endsOf("t")).toEqual([5, 5, 5]);
    expect((await endsOf("mail")).reduce((sum, end) => sum + end)).toBe(5);
    expect(small.serverErrors).toEqual([]);
  }),
);
