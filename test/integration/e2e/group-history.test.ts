// What a group handled between two times, on a cluster with a virtual clock.

import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { expect, test } from "vitest";

const topic = "orders";
const group = "billing";
const topics = [topic];

/** The topic has 200 records in one partition. One broker coordinates all groups. */
async function withOrders(body: (varve: Varve, cluster: TestCluster) => Promise<void>): Promise<void> {
  await using cluster = await startCluster({
    clock: "virtual",
    seed: 1,
    config: { "offsets.topic.num.partitions": 1 },
  });
  const run = async () => {
    const varve = await cluster.connect();
    await varve.admin.createTopic({ name: topic, partitions: 1 });
    await varve.send(
      topic,
      Array.from({ length: 200 }, (_, at) => ({ key: `k${at}`, value: "x" })),
    );
    await body(varve, cluster);
  };
  await cluster.run(run());
}

/** Runs a member until the group is at `offset`. @returns a time before it, and one after it. */
async function handleUpTo(varve: Varve, cluster: TestCluster, offset: number) {
  const fromMs = cluster.now();
  const member = varve.consume(topic, { group, from: "earliest", until: { offset } });
  for await (const _ of member);
  await member.close();
  await cluster.pass(1_000);
  return { fromMs, untilMs: cluster.now() };
}

test("the span of a version has exactly its records, although the group was behind", () =>
  withOrders(async (varve, cluster) => {
    await handleUpTo(varve, cluster, 40);
    const bad = await handleUpTo(varve, cluster, 140);
    await handleUpTo(varve, cluster, 170);
    cluster.kill((await varve.admin.describeTopic("__consumer_offsets")).partitions[0]!.leader!);
    const handled = (span: object) => varve.admin.groups.handledBetween(group, { topic, ...span });
    expect(await handled(bad)).toEqual([{ partition: 0, from: 40, until: 140 }]);
    expect(await handled({ fromMs: bad.untilMs })).toEqual([{ partition: 0, from: 140, until: 170 }]);
    expect(await handled({ untilMs: bad.fromMs })).toEqual([{ partition: 0, from: 0, until: 40 }]);
    expect(await handled({ fromMs: cluster.now() })).toEqual([{ partition: 0, from: 170, until: 170 }]);
  }));

test("a span with a seek covers both ranges, but not what a seek has only passed", () =>
  withOrders(async (varve, cluster) => {
    const { groups } = varve.admin;
    await handleUpTo(varve, cluster, 100);
    const { fromMs, untilMs } = await handleUpTo(varve, cluster, 120);
    await groups.seek(group, "earliest");
    await groups.seek(group, { offset: 50 });
    await handleUpTo(varve, cluster, 60);
    await groups.seek(group, "latest");
    expect(await groups.handledBetween(group, { topic, fromMs })).toMatchObject([{ from: 50, until: 120 }]);
    expect(await groups.handledBetween(group, { topic, fromMs, untilMs })).toMatchObject([{ from: 100, until: 120 }]);
  }));

test.each([1_000, 45_000])(
  "a running group that commits every %i ms gets no less than it handled",
  (commitIntervalMs) =>
    withOrders(async (varve, cluster) => {
      const times: number[] = [];
      const run = varve.run(topic, { group, from: "earliest", commitIntervalMs }, async ({ offset }) => {
        await cluster.pass(1_000);
        times[offset] = cluster.now();
      });
      await run.ready();
      await cluster.pass(160_000);
      const slack = 22 + (2 * commitIntervalMs) / 1_000;
      for (const [first, last] of [
        [3, 9],
        [30, 61],
        [70, 71],
        [140, times.length - 1],
      ] as const) {
        const span = { topic, fromMs: times[first], untilMs: times[last] };
        const { from, until } = (await varve.admin.groups.handledBetween(group, span))[0]!;
        expect(from).toBeLessThanOrEqual(first);
        expect(from).toBeGreaterThan(first - slack);
        expect(until).toBeGreaterThan(last);
        expect(until).toBeLessThan(last + slack);
      }
    }),
);

test("a span after an idle hour starts where the group stood", () =>
  withOrders(async (varve, cluster) => {
    const run = varve.run(topic, { group }, () => {});
    await run.ready();
    await varve.send(topic, { value: "before" });
    await cluster.pass(3_600_000);
    const fromMs = cluster.now() - 60_000;
    await varve.send(topic, { value: "after" });
    expect(await varve.admin.groups.handledBetween(group, { topic, fromMs })).toMatchObject([
      { from: 201, until: 202 },
    ]);
    expect(await varve.admin.groups.handledBetween(group, { topic })).toMatchObject([{ from: 200, until: 202 }]);
  }));

/** Leaves the group at offset 20, with all later records finished. */
async function finishAllBut20(varve: Varve, cluster: TestCluster): Promise<void> {
  const run = varve.run(
    topic,
    { group, from: "earliest", orderBy: "key", concurrency: 10 },
    async ({ offset }, { signal }) => {
      while (offset === 20 && !signal.aborted) await cluster.pass(100);
    },
  );
  await cluster.pass(5_000);
  run.close();
  await run;
}

test("records that finished ahead of the commit count as handled", () =>
  withOrders(async (varve, cluster) => {
    await finishAllBut20(varve, cluster);
    expect(await varve.admin.groups.offsets(group)).toMatchObject([{ offset: 20 }]);
    expect(await varve.admin.groups.handledBetween(group, { topic })).toMatchObject([{ from: 0, until: 200 }]);
  }));

test("the lag and a seek's plan count the records that finished ahead of the commit", () =>
  withOrders(async (varve, cluster) => {
    const { groups } = varve.admin;
    await finishAllBut20(varve, cluster);
    const effectOf = async (to: Parameters<typeof groups.planSeek>[1]) =>
      (await groups.planSeek(group, to)).partitions[0];
    expect(await groups.lag(group)).toMatchObject({ lag: 1 });
    expect(await effectOf({ offset: 20 })).toMatchObject({ rereads: 179, skips: 0 });
    expect(await effectOf({ shift: -5 })).toMatchObject({ rereads: 184, skips: 0 });
    expect(await effectOf({ offset: 100 })).toMatchObject({ rereads: 100, skips: 1 });
    expect(await effectOf({ offsets: await groups.offsets(group) })).toMatchObject({ rereads: 0, skips: 0 });
  }));

test("an undo warns that the records which had finished ahead of the commit are repeated", () =>
  withOrders(async (varve, cluster) => {
    const { groups } = varve.admin;
    await finishAllBut20(varve, cluster);
    await groups.seek(group, "earliest");
    expect((await groups.seek(group, { undo: true })).warnings).toEqual([expect.stringContaining("orders-0")]);
    expect((await groups.planSeek(group, { undo: true })).warnings).toBeUndefined();
  }));

test("a seek goes back to a time of handling, is listed, and can be undone", () =>
  withOrders(async (varve, cluster) => {
    const { groups } = varve.admin;
    await handleUpTo(varve, cluster, 40);
    const { fromMs: timestamp } = await handleUpTo(varve, cluster, 140);
    await expect(groups.seek(group, { timestamp })).rejects.toThrow("would skip 60 unread records");
    await expect(groups.seek(group, { handledAt: { timestamp: cluster.now() + 60_000 } })).rejects.toThrow("future");
    await groups.seek(group, { handledAt: { timestamp } });
    expect((await groups.history(group)).slice(-3)).toMatchObject([
      { cause: "join", offsets: [{ offset: 40 }] },
      { cause: "leave", offsets: [{ offset: 140 }] },
      { cause: "seek", offsets: [{ topic, partition: 0, before: 140, offset: 40 }] },
    ]);
    await groups.seek(group, { undo: true });
    expect(await groups.offsets(group)).toMatchObject([{ offset: 140 }]);
  }));

test("a time before the history, a queue, an unread topic and a malformed span are rejected", () =>
  withOrders(async (varve, cluster) => {
    const { groups } = varve.admin;
    await groups.seek(group, "earliest", { topics });
    const oldest = new Date((await groups.offsets(group))[0]!.commitTimeMs).toISOString();
    for (const span of [{ fromMs: cluster.now() - 60_000 }, { untilMs: 0 }])
      await expect(groups.handledBetween(group, { topic, ...span })).rejects.toThrow(`starts at ${oldest}`);
    const worker = varve.work(topic, { group: "jobs" }, () => {});
    await worker.ready();
    await expect(groups.handledBetween("jobs", { topic })).rejects.toThrow("a queue has no history");
    await varve.admin.createTopic({ name: "other" });
    await expect(groups.handledBetween(group, { topic: "other" })).rejects.toThrow("no offset in topic other");
    for (const span of [{ fromMs: Number.NaN }, { untilMs: "-1h" as never }, { fromMs: 2, untilMs: 1 }])
      await expect(groups.handledBetween(group, { topic, ...span })).rejects.toMatchObject({ code: "INVALID_CONFIG" });
  }));
