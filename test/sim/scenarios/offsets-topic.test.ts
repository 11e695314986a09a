// The offsets topic in a cluster: protection from clients, failover, growth and deletion.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { inSmallCluster } from "./small-world.ts";

const name = "__consumer_offsets";

const withCluster = (brokers, body) => async () => {
  await using cluster = await startCluster({
    brokers,
    clock: "virtual",
    seed: 1,
    config: { "offsets.topic.num.partitions": 1 },
  });
  const varve = await cluster.connect();
  const { admin } = varve;
  await cluster.run(admin.createTopic({ name: "t", partitions: 1, replicationFactor: Math.min(2, brokers) }));
  await cluster.run(varve.send("t", [{ value: "a" }, { value: "b" }]));
  const seek = (offset) => cluster.run(admin.groups.seek("g", { offset }, { topics: ["t"] }));
  const offsets = async () => (await cluster.run(admin.groups.offsets("g"))).map(({ offset }) => offset);
  const state = async () => (await cluster.run(admin.describeTopic(name))).partitions[0];
  await body({ cluster, varve, admin, seek, offsets, state });
};

test(
  "clients cannot list, create, write, extend or truncate the offsets topic",
  withCluster(1, async ({ cluster, varve, admin, seek, offsets }) => {
    await expect(cluster.run(admin.createTopic({ name }))).rejects.toThrow("internal topic");
    await seek(1);
    await expect(cluster.run(varve.send(name, { key: "k", value: "v" }))).rejects.toThrow("internal topic");
    await expect(cluster.run(admin.createPartitions(name, 2))).rejects.toThrow("internal topic");
    await expect(cluster.run(admin.deleteRecords(name, [{ partition: 0, before: 1 }]))).rejects.toThrow(
      "internal topic",
    );
    await expect(cluster.run(admin.alterConfigs(name, { unset: ["cleanup.policy"] }))).rejects.toThrow(
      "cannot be changed",
    );
    expect(await cluster.run(admin.listTopics())).toMatchObject([{ name: "t" }]);
    expect(await offsets()).toEqual([1]);
  }),
);

test(
  "deleting the offsets topic drops all groups, and the next use recreates it",
  withCluster(1, async ({ cluster, admin, seek, offsets }) => {
    await seek(1);
    await cluster.run(admin.deleteTopic(name));
    expect(await offsets()).toEqual([]);
    await seek(2);
    expect(await offsets()).toEqual([2]);
  }),
);

test(
  "an acked commit survives a power failure of its coordinator",
  withCluster(3, async ({ cluster, seek, offsets, state }) => {
    await seek(1);
    const { leader } = await state();
    await seek(2);
    cluster.kill(leader, "power");
    expect(await offsets()).toEqual([2]);
  }),
);

test(
  "an isolated coordinator serves no offsets",
  withCluster(3, async ({ cluster, seek, offsets, state }) => {
    await seek(1);
    const { leader } = await state();
    cluster.partition(
      [leader],
      [1, 2, 3].filter((node) => node !== leader),
    );
    await expect(offsets()).rejects.toMatchObject({ retriable: true });
    cluster.heal();
    expect(await offsets()).toEqual([1]);
  }),
);

test(
  "a broker that is down at first use still gets a replica, until an operator moves it off",
  withCluster(3, async ({ cluster, admin, offsets, state }) => {
    await cluster.stop(3);
    await offsets();
    expect((await state()).replicas).toHaveLength(3);
    await cluster.restart(3);
    await cluster.run(admin.reassignPartitions([{ topic: name, partition: 0, replicas: [1, 2] }]));
    await cluster.pass(10_000);
    expect((await state()).replicas).toEqual([1, 2]);
  }),
);

test("a broker that registers after first use gets replicas", async () => {
  const scenario = async ({ world, joiners, varve: { admin } }) => {
    const isrSizes = async () =>
      (await world.run(admin.describeTopic(name))).partitions.map((state) => state.inSyncReplicas.length);
    await world.run(admin.groups.offsets("g"));
    expect(await isrSizes()).toEqual(Array(16).fill(2));
    joiners[0].start();
    await world.runFor(1_000);
    await world.run(admin.addController(3, "n3:7071"));
    await world.runFor(10_000);
    expect(await isrSizes()).toEqual(Array(16).fill(3));
  };
  await inSmallCluster(1, 2, scenario, undefined, 1);
});
