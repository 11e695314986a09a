// Acked records survive crashes and network partitions in a three-broker cluster.

import { expect, test } from "vitest";
import type { SupervisedServer } from "../supervised-server.ts";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";

const records = ["first", "second", "third"];
const topic = { name: "t", replicationFactor: 3, config: { "min.insync.replicas": 2 } } as const;

async function valuesOf({ world, varve }: SmallCluster): Promise<readonly string[]> {
  const values: string[] = [];
  const reading = (async () => {
    for await (const record of varve.consume("t", { from: "earliest", until: "end" })) values.push(record.text());
  })();
  await world.run(reading, 120_000);
  return values;
}

/** Creates the topic and sends all records. @returns the partition's leader. */
async function sendAll({ world, varve, observer }: SmallCluster): Promise<SupervisedServer> {
  await world.run(varve.admin.createTopic(topic), 60_000);
  await world.run(Promise.all(records.map((value) => varve.send("t", { value }))), 60_000);
  return observer.someLeader(world.random.stream("leader")) as SupervisedServer;
}

test("after a leader crash, another broker leads within a second with every acked record", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    await inSmallCluster(seed, 3, async (small) => {
      const { world, varve } = small;
      const leader = await sendAll(small);
      leader.kill("process", 30_000);
      await world.run(varve.send("t", { value: "fourth" }), 1_000);
      expect(await valuesOf(small)).toEqual([...records, "fourth"]);
    });
  }
});

test("a broker that lost acked records does not lead, even after the topic changes to fsync", async () => {
  const inMemory = { ...topic, config: { ...topic.config, durability: "replicated" } } as const;
  for (let seed = 1; seed <= 4; seed++) {
    await inSmallCluster(seed, 7, async (small) => {
      const { world, varve, observer } = small;
      await world.run(varve.admin.createTopic(inMemory), 60_000);
      const { partitions } = await world.run(varve.admin.describeTopic("t"), 60_000);
      const { replicas, leader } = partitions[0]!;
      const [last, second, first] = [leader!, ...replicas.filter((node) => node !== leader)].map(
        (node) => observer.server(node)!,
      );
      first!.kill("process", 200_000);
      await world.runFor(10_000);
      await world.run(Promise.all(records.map((value) => varve.send("t", { value }))), 60_000);
      second!.kill("power", 60_000);
      await world.runFor(5_000);
      await world.run(varve.admin.alterConfigs("t", { set: { durability: "fsync" } }), 60_000);
      last!.kill("process", 120_000);
      await world.runFor(210_000);
      await small.awaitHealthy();
      expect(await valuesOf(small)).toEqual(records);
    });
  }
});

test("acked records survive a power cut on all nodes", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    await inSmallCluster(seed, 3, async (small) => {
      await sendAll(small);
      for (const server of small.servers) server.kill("power");
      await small.awaitHealthy();
      expect(await valuesOf(small)).toEqual(records);
      expect(small.serverErrors).toEqual([]);
    });
  }
});

test("an isolated leader acks nothing and truncates its uncommitted records when it returns", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    await inSmallCluster(seed, 3, async (small) => {
      const { world, servers, varve } = small;
      const leader = await sendAll(small);
      const others = servers.filter((server) => server !== leader).map(({ name }) => name);
      world.network.partition([leader.name], others);
      await world.run(varve.send("t", { value: "fourth" }), 60_000);
      world.network.healAll();
      await small.awaitHealthy();
      expect(await valuesOf(small)).toEqual([...records, "fourth"]);
    });
  }
});

test("one broker of three accepts no writes until a second one returns", async () => {
  await inSmallCluster(1, 3, async (small) => {
    const { world, servers, varve } = small;
    await sendAll(small);
    for (const server of servers.slice(1)) server.kill("power", 20_000);
    let isAcknowledged = false;
    const sent = varve.send("t", { value: "fourth" }).then(() => {
      isAcknowledged = true;
    });
    await world.runFor(15_000);
    expect(isAcknowledged).toBe(false);
    await world.run(sent, 60_000);
    expect(await valuesOf(small)).toEqual([...records, "fourth"]);
  });
});
