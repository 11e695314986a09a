// A stuck topic or partition holds up no other, and options cost no round trip.

import { attributesOf, codecOf } from "@varve/record";
import { expect, test } from "vitest";
import { topic } from "../src/index.ts";
import { withBroker } from "./broker-fixture.ts";
import { rejection } from "./driving.ts";
import { failed } from "./fake-partition.ts";

const large = new Uint8Array(100_000);

/** Makes these partitions reject writes, and returns the function that heals them. */
function stick(cluster, name: string, isStuck: (partition: number) => boolean) {
  const { topicId } = cluster.topics.get(name);
  cluster.onProduce = ({ id }, store) =>
    id.topicId === topicId && isStuck(id.partition) ? failed("NOT_ENOUGH_REPLICAS") : store();
  return () => {
    cluster.onProduce = (_entry, store) => store();
  };
}

async function ackMs({ run, world }, send: () => Promise<unknown>): Promise<number> {
  const sinceMs = world.nowMs;
  await run(send());
  return world.nowMs - sinceMs;
}

test.each([1, 40])("with %i stuck partitions that fill the buffer, others keep their ack time", (stuckCount) =>
  withBroker(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("stuck", stuckCount + 1);
    cluster.create("healthy");
    cluster.produceDelayMs = 10;
    const toOtherTopic = () => varve.send("healthy", { value: "x" });
    const toOtherPartition = () => varve.send("stuck", { value: "x", partition: stuckCount }, { compression: "gzip" });
    await run(Promise.all([toOtherTopic(), toOtherPartition()]));
    const normalMs = await ackMs(fixture, toOtherTopic);
    const heal = stick(cluster, "stuck", (partition) => partition < stuckCount);
    const waiting = [];
    for (let at = 0; at < 400; at += 1) {
      waiting.push(varve.send("stuck", { value: large, partition: Math.floor(at / 170) % stuckCount }));
      waiting.push(varve.send("stuck", { value: "small", partition: at % stuckCount }));
      if (at % 20 !== 0) continue;
      expect(await ackMs(fixture, toOtherTopic)).toBeLessThan(2 * normalMs);
      expect(await ackMs(fixture, toOtherPartition)).toBeLessThan(2 * normalMs);
      await world.runFor(1_000);
    }
    heal();
    const offsets = (await run(Promise.all(waiting)))
      .filter(({ partition }) => partition === 0)
      .map((one) => one.offset);
    expect(offsets).toEqual([...offsets.keys()]);
  }),
);

test.each([1, 5])("a partition may use nearly the whole buffer, and a loop posts past %i stuck ones", (count) =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("stuck", count);
    cluster.create("healthy");
    cluster.produceDelayMs = 10;
    const producer = varve.producer();
    await run(producer.send("stuck", { value: "warm" }));
    stick(cluster, "stuck", () => true);
    for (let partition = 0; partition < count; partition += 1) {
      while (producer.post("stuck", { value: large, partition }, () => {}));
      expect(producer.bufferedBytes).toBeGreaterThan(0.9 * 2 ** 24);
      await world.runFor(100);
    }
    expect(producer.bufferedBytes).toBeLessThan(2.1 * 2 ** 24);
    const sinceMs = world.nowMs;
    for (let at = 0; at < 1_000; at += 1)
      if (!producer.post("healthy", { value: "x".repeat(1_000) })) await run(producer.ready());
    await world.runFor(100);
    expect(cluster.values("healthy")).toHaveLength(1_000);
    expect(world.nowMs - sinceMs).toBeLessThan(200);
  }),
);

test.each(["posts with an async schema", "sends that await ready"])("a loop of %s stops at its share", (kind) =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("stuck");
    const producer = varve.producer({ bufferBytes: 4_000_000 });
    await run(producer.send("stuck", { value: "warm" }));
    stick(cluster, "stuck", () => true);
    const validate = async (value: unknown) => ({ value });
    const typed = topic("stuck", { "~standard": { version: 1, vendor: "test", validate } });
    const value = "x".repeat(10_000);
    let count = 0;
    const loop = async () => {
      for (; count < 1_000; count += 1) {
        if (kind.startsWith("sends")) void rejection(producer.send("stuck", { value }));
        else if (producer.post(typed, { value }, () => {})) await varve.admin.describeCluster();
        await producer.ready();
      }
    };
    void rejection(loop());
    await world.runFor(10_000);
    expect(count).toBeLessThan(400);
    expect(producer.bufferedBytes).toBeLessThan(3_900_000);
  }),
);

test("the limit on waiting sends fails those of the stuck partition only", () =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("stuck", 2);
    cluster.create("new");
    const producer = varve.producer({ bufferBytes: 1_024, batchBytes: 1_024, waitingSendsMax: 5 });
    await run(producer.send("stuck", { value: "warm" }));
    stick(cluster, "stuck", (partition) => partition === 0);
    const send = () => rejection(producer.send("stuck", { value: large, partition: 0 }));
    for (let at = 0; at < 7; at += 1) void send();
    await world.runFor(100);
    expect(await run(send())).toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED", outcome: "refused" });
    expect(await run(producer.send("stuck", { value: "x", partition: 1 }))).toMatchObject({ partition: 1 });
    expect(await run(Promise.all([1, 2, 3].map(() => producer.send("new", { value: large }))))).toHaveLength(3);
  }));

test("a stuck partition's waiting sends time out although other partitions get acks", () =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("stuck", 2);
    const producer = varve.producer({ bufferBytes: 1_024, deliveryTimeoutMs: 5_000, extendOnProgress: true });
    stick(cluster, "stuck", (partition) => partition === 0);
    let failedCount = 0;
    for (let at = 0; at < 5; at += 1) producer.send("stuck", { value: large, partition: 0 }).catch(() => failedCount++);
    for (let at = 0; at < 12; at += 1) {
      await run(producer.send("stuck", { value: "x", partition: 1 }));
      await world.runFor(500);
    }
    expect(failedCount).toBe(5);
  }));

test("sends that differ in compression and acks share a batch, with the codec and the strongest acks", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    const options = [{ acks: "none" }, { acks: "leader", compression: "zstd" }, {}, { compression: "gzip" }] as const;
    const values = Array.from({ length: 200 }, (_, at) => `value ${at}`);
    await run(Promise.all(values.map((value, at) => varve.send("orders", { key: "k", value }, options[at % 4]))));
    expect(cluster.values("orders")).toEqual(values);
    expect(cluster.produceRequests.map(({ acks }) => acks)).toEqual(["all"]);
    expect(codecOf(attributesOf(cluster.partition("orders").batches[0]!.bytes, 0))).toBe("zstd");
  }));

test("a send without acks does not overtake a batch that is being retried", () =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("orders");
    const heal = stick(cluster, "orders", () => true);
    const first = varve.send("orders", { value: "first" });
    await world.runFor(100);
    const second = varve.send("orders", { value: "second" }, { acks: "none" });
    await world.runFor(100);
    heal();
    await run(Promise.all([first, second]));
    await world.runFor(100);
    expect(cluster.values("orders")).toEqual(["first", "second"]);
  }));

test.each([256, 3_000])("loops that share a producer post keyed records to %i partitions without an error", (count) =>
  withBroker(async ({ cluster, run, varve }) => {
    const { partitions } = cluster.create("orders", count);
    const producer = varve.producer({ bufferBytes: 1_000_000 });
    const load = async (loop: number) => {
      for (let at = 0; at < 4_000; at += 1) {
        if (!producer.post("orders", { key: `${loop}-${at}`, value: "x".repeat(150) })) await producer.ready();
        if (at % 500 === 0) await Promise.resolve();
      }
    };
    await run(Promise.all([0, 1, 2].map(load)).then(() => producer.flush()));
    expect(partitions.flatMap((_, partition) => cluster.values("orders", partition))).toHaveLength(12_000);
  }),
);
