// Rebalances, topic changes and failures, as group consumers see them.

import { type ConsumerRecord, ProcessingTimeoutError, type Varve } from "@varve/client";
import type { TestCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { aborted, scenario, values } from "./fixture.ts";

async function leadersOf(varve: Varve, topic: string): Promise<number[]> {
  return (await varve.admin.describeTopic(topic)).partitions.map(({ leader }) => leader!);
}

test("members that join and leave hand partitions over without duplicates", () =>
  scenario({ partitions: 4 }, async ({ cluster, varve, write, join, until }) => {
    for (const partition of [0, 1, 2, 3]) await write(partition, 0, 50);
    const slowly = () => cluster.pass(20);
    const first = join({}, slowly);
    await until(() => first.seen.length > 10);
    const second = join({}, slowly);
    await until(() => second.seen.length > 10);
    expect([first, second].map(({ consumer }) => consumer.assignment.length)).toEqual([2, 2]);
    first.consumer.close();
    await until(async () => (await varve.admin.groups.lag("g")).lag === 0);
    expect([...first.seen, ...second.seen].sort()).toEqual(
      [0, 1, 2, 3].flatMap((partition) => values(partition, 0, 50)).sort(),
    );
  }));

test("a member with an end waits for the partitions that are on their way to it", () =>
  scenario({ partitions: 2 }, async ({ cluster, write, join, readRest }) => {
    await Promise.all([write(0, 0, 3), write(1, 0, 3)]);
    const { consumer } = join({ onRevoked: () => cluster.pass(5_000) });
    consumer.pause();
    await consumer.ready();
    expect(await readRest()).toHaveLength(3);
  }));

test("a slow loop body and a paused consumer keep their membership", () =>
  scenario({}, async ({ cluster, write, join, until }) => {
    await write(0, 0, 2);
    const member = join({ sessionTimeoutMs: 3_000 }, () => cluster.pass(10_000));
    member.consumer.pause();
    await cluster.pass(15_000);
    expect(member.seen).toEqual([]);
    member.consumer.resume();
    await until(() => member.seen.length === 2);
    expect(member.events).toEqual(["assigned 0"]);
  }));

test("a stuck loop body hits its limit, and another member takes over its record", () =>
  scenario({}, async ({ write, join, until }) => {
    await write(0, 0, 3);
    const unstuck = Promise.withResolvers<void>();
    const stuck = join({ processingTimeoutMs: 5_000 }, ({ offset }) => offset === 1 && unstuck.promise);
    await stuck.consumer.ready();
    const other = join();
    await until(() => other.seen.length === 2);
    expect(other.seen).toEqual(values(0, 1, 3));
    unstuck.resolve();
    expect(await stuck.ended).toBeInstanceOf(ProcessingTimeoutError);
  }));

test("added partitions and new topics that match a pattern are read from their start", () =>
  scenario({}, async ({ cluster, varve, write, join }) => {
    await write(0, 0, 3);
    const member = join({ topics: /^ORD/i, from: "latest", onAssigned: () => cluster.pass(5_000) });
    await member.consumer.ready();
    await varve.admin.createPartitions("orders", 2);
    await varve.admin.createTopics([
      { name: "orders.eu", partitions: 1 },
      { name: "words", partitions: 1 },
    ]);
    await Promise.all([write(1, 0, 1), write(0, 7, 8, "orders.eu"), write(0, 9, 10, "words")]);
    await cluster.pass(20_000);
    expect(member.seen.sort()).toEqual(["0:7", "1:0"]);
  }));

test.each([0, 10_000])("a topic recreated after %i ms inherits no offsets", (gapMs) =>
  scenario({}, async ({ cluster, varve, write, join, until, committed }) => {
    const member = join({ from: "latest" });
    await member.consumer.ready();
    await write(0, 0, 5);
    await until(() => member.seen.length === 5);
    const other = await cluster.connect();
    await other.admin.deleteTopic("orders");
    await cluster.pass(gapMs);
    await other.admin.createTopic({ name: "orders", partitions: 1 });
    await other.send("orders", { value: "new" });
    await cluster.pass(5_000);
    expect(member.seen.slice(5)).toEqual(["new"]);
    expect(member.events).toEqual(["assigned 0", "revoked 0", "assigned 0"]);
    expect(await committed()).toEqual([1]);
    expect((await varve.admin.groups.lag("g")).lag).toBe(0);
  }),
);

test("a static member waits for its predecessor and takes its partitions without a rebalance", () =>
  scenario({ partitions: 2 }, async ({ cluster, join }) => {
    const options = { instanceId: "a", sessionTimeoutMs: 6_000 };
    const [old, other] = [join(options), join()];
    await cluster.pass(2_000);
    const [assignment, events] = [old.consumer.assignment, [...other.events]];
    expect(await join(options).ended).toMatchObject({ code: "UNRELEASED_INSTANCE_ID" });
    const successor = join(options);
    await cluster.pass(2_000);
    old.consumer.close();
    await successor.consumer.ready();
    expect(successor.consumer.assignment).toEqual(assignment);
    expect(other.events).toEqual(events);
  }));

test.each([
  { what: "is killed", fault: (cluster: TestCluster, node: number) => cluster.kill(node) },
  { what: "stalls", fault: (cluster: TestCluster, node: number) => cluster.pause(node, 100_000) },
])("a member keeps its partitions and keeps reading when its coordinator $what", ({ fault }) =>
  scenario({ brokers: 3, partitions: 3 }, async ({ cluster, varve, write, join, committed }) => {
    const member = join();
    await member.consumer.ready();
    const [coordinator] = await leadersOf(varve, "__consumer_offsets");
    const partition = (await leadersOf(varve, "orders")).findIndex((leader) => leader !== coordinator);
    member.consumer.pause();
    await write(partition, 0, 3);
    fault(cluster, coordinator!);
    member.consumer.resume();
    await cluster.pass(100);
    expect(member.seen).toEqual(values(partition, 0, 3));
    await cluster.pass(80_000);
    expect(member.events).toEqual(["assigned 0,1,2"]);
    expect((await committed())[partition]).toBe(3);
  }),
);

test("a member fences itself when its session lapses, and rejoins", () =>
  scenario({}, async ({ cluster, write, join, until }) => {
    await write(0, 0, 3);
    const { consumer, events, seen } = join({ sessionTimeoutMs: 6_000 }, async (record) => {
      if (seen.length > 0) return;
      cluster.kill(1);
      await aborted(consumer.signalOf(record));
    });
    await cluster.pass(10_000);
    expect({ events, seen }).toEqual({ events: ["assigned 0", "lost 0"], seen: ["0:0"] });
    await cluster.restart(1);
    await until(() => seen.length === 4);
    expect(seen.slice(1)).toEqual(values(0, 0, 3));
  }));

test("closing reports a final commit that cannot be made", () =>
  scenario({}, async ({ cluster, write, join }) => {
    await write(0, 0, 3);
    const { consumer, ended } = join({}, () => {
      cluster.kill(1);
      consumer.close();
    });
    expect(await ended).toMatchObject({ message: expect.stringContaining("final commit of group g") });
  }));

test("one client runs 120 group consumers", () =>
  scenario({ partitions: 4 }, async ({ varve, write, join, until }) => {
    for (const partition of [0, 1, 2, 3]) await write(partition, 0, 5);
    const members = Array.from({ length: 120 }, (_, at) => join({ group: `g${at % 30}` }));
    const total = () => members.flatMap(({ seen }) => seen).length;
    await until(() => total() >= 600 && members.every(({ consumer }) => consumer.assignment.length === 1));
    await varve.close();
    expect(new Set(await Promise.all(members.map(({ ended }) => ended)))).toEqual(new Set([undefined]));
    expect(total()).toBe(600);
  }));

test("a coordinator outage does not use up a static member's wait for its instance id", () =>
  scenario({}, async ({ cluster, join }) => {
    const options = { instanceId: "a", sessionTimeoutMs: 6_000 };
    const old = join(options);
    await old.consumer.ready();
    const successor = join(options);
    await cluster.pass(1_000);
    cluster.kill(1);
    old.consumer.close();
    await cluster.pass(20_000);
    await cluster.restart(1);
    await successor.consumer.ready();
    expect(successor.events).toEqual(["assigned 0"]);
  }));

test("a record or batch of a topic's earlier incarnation cannot be committed", () =>
  scenario({}, async ({ cluster, varve, write, join, until, readRest }) => {
    await write(0, 0, 50);
    const [batch] = await Array.fromAsync(varve.consume("orders", { from: "earliest", until: "end" }).batches());
    let kept: ConsumerRecord | undefined;
    const member = join({ commit: "manual" }, (record) => {
      if (member.seen.length < 50) kept = record;
    });
    await until(() => member.seen.length === 50);
    const other = await cluster.connect();
    await other.admin.deleteTopic("orders");
    await other.admin.createTopic({ name: "orders", partitions: 1 });
    await other.send(
      "orders",
      values(0, 0, 80).map((value) => ({ value })),
    );
    await until(() => member.seen.length === 130);
    for (const stale of [kept, batch])
      await expect(member.consumer.commit(stale)).rejects.toMatchObject({
        code: "STALE_MEMBER_EPOCH",
        message: expect.stringContaining("deleted and created again"),
      });
    member.consumer.close();
    await member.ended;
    expect(await readRest()).toHaveLength(80);
  }));
