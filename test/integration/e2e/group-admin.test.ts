// `varve.admin.groups` through coordinator failures, at scale, and across a recreated topic.

import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { expect, test } from "vitest";

const topics = ["orders"];

/** Group "billing" is at offset 4 of 10. One broker coordinates all groups. */
async function withGroup(body: (varve: Varve, cluster: TestCluster) => Promise<void>): Promise<void> {
  await using cluster = await startCluster({
    clock: "virtual",
    seed: 1,
    config: { "offsets.topic.num.partitions": 1 },
  });
  const run = async () => {
    const varve = await cluster.connect();
    await varve.admin.createTopic({ name: "orders", partitions: 1 });
    await varve.send("orders", new Array(10).fill({ value: "x" }));
    await varve.admin.groups.seek("billing", { offset: 4 }, { topics });
    await body(varve, cluster);
  };
  await cluster.run(run());
}

test.each<[string, (cluster: TestCluster, node: number) => void]>([
  ["killed", (cluster, node) => cluster.kill(node)],
  ["stalled", (cluster, node) => cluster.pause(node, 60_000)],
  [
    "isolated",
    (cluster, node) =>
      cluster.partition(
        [1, 2, 3].filter((other) => other !== node),
        [node],
      ),
  ],
])("calls outlast a coordinator that is %s", (_, fault) =>
  withGroup(async ({ admin }, cluster) => {
    const plan = await admin.groups.planSeek("billing", { shift: 2 });
    fault(cluster, (await admin.describeTopic("__consumer_offsets")).partitions[0]!.leader!);
    const [listed] = await Promise.all([admin.groups.list(), admin.groups.applySeek(plan)]);
    expect(listed).toEqual([{ groupId: "billing", state: "empty", memberCount: 0 }]);
    expect(await admin.groups.lag("billing")).toMatchObject({ lag: 4 });
  }),
);

test("1,100 concurrent commits succeed, and the listing has every group", () =>
  withGroup(async ({ admin: { groups } }) => {
    const plan = await groups.planSeek("billing", "latest");
    const ids = Array.from({ length: 1_100 }, (_, at) => `g${at}`);
    await Promise.all(ids.map((groupId) => groups.applySeek({ ...plan, groupId })));
    expect((await groups.list()).map(({ groupId }) => groupId)).toEqual(["billing", ...ids.sort()]);
  }));

test("lag is zero for an offset past the end", () =>
  withGroup(async (varve) => {
    await using member = varve.consume("orders", { group: "billing", commit: "manual" });
    await member.ready();
    await member.commit({ topic: "orders", partition: 0, offset: 99 });
    expect(await varve.admin.groups.lag("billing")).toMatchObject({ lag: 0, partitions: [{ committed: 99, end: 10 }] });
  }));

test("a recreated topic inherits no offsets and rejects an older plan", () =>
  withGroup(async ({ admin }) => {
    const plan = await admin.groups.planSeek("billing", "latest");
    await admin.deleteTopic("orders");
    await admin.createTopic({ name: "orders", partitions: 1 });
    expect(await admin.groups.offsets("billing")).toEqual([]);
    await expect(admin.groups.applySeek(plan)).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_ID" });
  }));

test("a malformed target is rejected", () =>
  withGroup(async ({ admin: { groups } }) => {
    for (const to of [
      "begin",
      null,
      4,
      { offset: "4" },
      { offset: -1 },
      { shift: 0.5 },
      { timestamp: new Date() },
      { offsets: [] },
    ]) {
      await expect(groups.seek("billing", to as never)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
    }
  }));

test("a seek to the end stops before an open transaction, so the group gets all of it", () =>
  withGroup(async (varve, cluster) => {
    await varve.transaction(async (tx) => {
      await tx.send("orders", { value: "debit" });
      await cluster.pass(1_000);
      for (const to of ["latest", { timestamp: cluster.now() }] as const)
        expect((await varve.admin.groups.seek("billing", to)).partitions).toMatchObject([{ offset: 10, end: 11 }]);
      await tx.send("orders", { value: "credit" });
    });
    const read = varve.consume("orders", { group: "billing", until: "end" });
    expect(await Array.fromAsync(read, (record) => record.text())).toEqual(["debit", "credit"]);
  }));

test("a copy of a group reads the partitions that were added after the group's last commit", () =>
  withGroup(async (varve) => {
    await Array.fromAsync(varve.consume("orders", { group: "billing", until: { offset: 4 } }));
    await varve.admin.createPartitions("orders", 3);
    await varve.send(
      "orders",
      [1, 2].map((partition) => ({ partition, value: "added" })),
    );
    await varve.admin.groups.seek("renamed", { group: "billing" });
    expect((await varve.admin.groups.lag("renamed")).lag).toBe(8);
    expect(await Array.fromAsync(varve.consume("orders", { group: "renamed", until: "end" }))).toHaveLength(8);
  }));

test("a group that a seek has created reads the partitions that are added before its first member joins", () =>
  withGroup(async (varve) => {
    await varve.admin.groups.seek("new", "latest", { topics: ["orders"] });
    await varve.admin.createPartitions("orders", 2);
    await varve.send("orders", { partition: 1, value: "added" });
    const read = varve.consume("orders", { group: "new", until: "end" });
    expect(await Array.fromAsync(read, (record) => record.text())).toEqual(["added"]);
  }));

test("a shift past the end stops before an open transaction, as a seek to the end does", () =>
  withGroup(async (varve) => {
    const shift = async () => (await varve.admin.groups.seek("billing", { shift: 100 })).partitions;
    await varve.transaction(async (tx) => {
      await tx.send("orders", { value: "debit" });
      expect(await shift()).toMatchObject([{ offset: 10, requested: 104, end: 11 }]);
      await varve.admin.groups.seek("billing", { offset: 11 });
      expect(await shift()).toMatchObject([{ offset: 11 }]);
    });
  }));

test("a list of offsets warns of the partitions that it leaves to the members' start option", () =>
  withGroup(async ({ admin }) => {
    await admin.createPartitions("orders", 3);
    const offsets = await admin.groups.offsets("billing");
    const { warnings } = await admin.groups.seek("imported", { offsets });
    expect(warnings).toEqual([expect.stringContaining("imported has no offset for orders-1, orders-2")]);
    expect(await admin.groups.seek("billing", { offsets })).not.toHaveProperty("warnings");
  }));

test.each([
  { what: "a recreated topic", subscription: ["orders", "refunds"], fresh: "refunds" },
  { what: "a newer topic that matches the pattern", subscription: /^(orders|returns)$/, fresh: "returns" },
])("lag and a seek cover $what", ({ subscription, fresh }) =>
  withGroup(async (varve) => {
    const { admin } = varve;
    const read = () => Array.fromAsync(varve.consume(subscription, { group: "both", until: "end" }));
    await admin.createTopic({ name: "refunds", partitions: 1 });
    await read();
    await admin.deleteTopic("refunds");
    expect(await admin.groups.lag("both")).toMatchObject({ lag: 0, partitions: [{ topic: "orders" }] });
    await admin.createTopic({ name: fresh, partitions: 1 });
    await varve.send(fresh, new Array(7).fill({ value: "x" }));
    expect(await admin.groups.lag("both")).toMatchObject({ lag: 7 });
    await admin.groups.seek("both", "latest");
    expect(await read()).toEqual([]);
  }),
);

test("a read by time passes over the markers between records with old timestamps", () =>
  withGroup(async (varve, cluster) => {
    await varve.admin.createTopic({ name: "old", partitions: 1 });
    const startMs = cluster.now() - 3_600_000;
    for (let at = 0; at < 6; at += 1)
      await varve.transaction((tx) => tx.send("old", { value: `${at}`, timestamp: startMs + at }));
    const read = varve.consume("old", { from: { timestamp: startMs + 2 }, until: { timestamp: startMs + 4 } });
    expect(await Array.fromAsync(read, (record) => record.text())).toEqual(["2", "3"]);
    const plan = await varve.admin.groups.seek("billing", { timestamp: startMs + 3 }, { topics: ["old"] });
    expect(plan.partitions).toMatchObject([{ offset: 6 }]);
  }));
