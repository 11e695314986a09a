// A consumer at the end of its partitions gets new records without asking again, and can still pause, seek and fail over.

import { connect } from "@varve/client";
import { expect, test, vi } from "vitest";
import { type HangCluster, inHangCluster } from "./hung-node-world.ts";
import { inSmallWorld } from "./small-world.ts";

/** The size of a simulated packet that only acknowledges another. */
const emptyPacketBytes = 40;

/** Writes `count` records to partition 0, one after another. Each has its offset as its value. */
async function write({ world, varve }: HangCluster, from: number, count: number): Promise<void> {
  for (let offset = from; offset < from + count; offset++) {
    await world.run(varve.send("events", { value: String(offset), partition: 0 }), 60_000);
    await world.runFor(10);
  }
}

async function startReading(cluster: HangCluster, options = {}) {
  const { world, varve } = cluster;
  await world.run(varve.admin.createTopic({ name: "events", partitions: 6, replicationFactor: 3 }));
  const consumer = varve.consume("events", { from: "earliest", ...options });
  const values: number[] = [];
  void (async () => {
    for await (const record of consumer) values.push(Number(record.text()));
  })();
  await world.runFor(1_000);
  return { consumer, values };
}

const range = (from: number, count: number) => Array.from({ length: count }, (_, at) => from + at);

test.each([
  ["needs no request for each record", {}, 0, 25],
  ["that waits for more bytes asks each time", { minBytes: 2 }, 100, 150],
])("a consumer at the end %s", (_, options, requestsMin, requestsMax) =>
  inHangCluster({}, async (cluster) => {
    const { values } = await startReading(cluster, options);
    using packets = vi.spyOn(cluster.world.network.links, "send");
    await write(cluster, 0, 100);
    expect(values).toEqual(range(0, 100));
    // The client's packets with a payload are its 100 writes, its fetch requests and a few pings.
    const sent = packets.mock.calls.filter(([from, , bytes]) => from === "client" && bytes > emptyPacketBytes);
    expect(sent.length - 100).toSatisfy((count) => count >= requestsMin && count <= requestsMax);
  }),
);

test("a partition that was idle during other pushes delivers its next record at once", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve } = cluster;
    const { values } = await startReading(cluster);
    // Each broker leads two of the partitions, and each of those has its turn after a few idle pushes.
    for (const value of range(0, 60)) {
      const partition = Math.floor(value / 3) % 6;
      await world.run(varve.send("events", { value: String(value), partition }));
      await world.runFor(10);
      expect(values.at(-1)).toBe(value);
    }
    expect(values).toEqual(range(0, 60));
  }));

test("a pause and a seek during a standing fetch skip nothing, and deliver nothing out of place", () =>
  inHangCluster({}, async (cluster) => {
    const { consumer, values } = await startReading(cluster);
    const place = { topic: "events", partition: 0 };
    await write(cluster, 0, 10);
    consumer.pause(place);
    await write(cluster, 10, 10);
    expect(values).toEqual(range(0, 10));
    consumer.resume(place);
    await write(cluster, 20, 10);
    expect(values.splice(0)).toEqual(range(0, 30));
    await cluster.world.run(consumer.seek(place, 5));
    await write(cluster, 30, 10);
    expect(values).toEqual(range(5, 35));
  }));

test("a consumer with a standing fetch follows its partition to a new leader", () =>
  inHangCluster({}, async (cluster) => {
    const { values } = await startReading(cluster);
    await write(cluster, 0, 10);
    const { leader } = cluster.observer.topic("events")!.partitions.get(0)!;
    cluster.servers.find(({ nodeId }) => nodeId === leader)!.kill("process", 60_000);
    await write(cluster, 10, 10);
    await cluster.world.runFor(2_000);
    expect(values).toEqual(range(0, 20));
  }));

test("records that waited across a failover are delivered once", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve } = cluster;
    await world.run(varve.admin.createTopic({ name: "events", partitions: 1, replicationFactor: 3 }));
    const reader = world.node("reader");
    const bootstrap = cluster.servers.map(({ name }) => `${name}:7070`);
    const client = await world.run(connect(bootstrap, { ports: reader.ports, onWarning() {} }));
    const consumer = client.consume("events", { from: "earliest" });
    await world.run(consumer.ready());
    await write(cluster, 0, 5);
    const { leader } = cluster.observer.topic("events")!.partitions.get(0)!;
    // The first fetch from the new leader checks for truncation, and so returns record 4 again with the new ones.
    reader.pause(3_000);
    cluster.servers.find(({ nodeId }) => nodeId === leader)!.kill("process", 60_000);
    await write(cluster, 5, 5);
    await world.runFor(5_000);
    const values: number[] = [];
    while (values.length < 10) values.push(...(await world.run(consumer.take()))!.records.map(({ offset }) => offset));
    expect(values).toEqual(range(0, 10));
  }));

const longPolls = { from: "earliest", maxWaitMs: 30_000 } as const;

test.each([
  ["standing", 1],
  ["ordinary", 2],
])("a seek ends the %s fetch that it abandons", (_, minBytes) =>
  inSmallWorld(1, async ({ world, varve }) => {
    await world.run(varve.admin.createTopic({ name: "events", partitions: 1 }));
    await world.run(varve.send("events", { value: "only" }));
    const consumer = varve.consume("events", { ...longPolls, minBytes });
    const startMs = world.nowMs;
    for (let seeks = 0; seeks < 150; seeks += 1) {
      expect((await world.run(consumer.take(), 60_000))!.nextOffset).toBe(1);
      await world.runFor(5);
      await world.run(consumer.seek(0, 0));
    }
    expect(world.nowMs - startMs).toBeLessThan(3_000);
  }),
);

test("a pause ends the fetch that it abandons", () =>
  inSmallWorld(1, async ({ world, varve }) => {
    await world.run(varve.admin.createTopic({ name: "events", partitions: 1 }));
    const consumer = varve.consume("events", longPolls);
    await world.runFor(100);
    consumer.pause();
    await world.runFor(100);
    using packets = vi.spyOn(world.network.links, "send");
    await world.run(varve.send("events", { value: new Uint8Array(10_000) }));
    await world.runFor(100);
    const received = packets.mock.calls.filter(([from]) => from === "broker");
    expect(received.reduce((sum, [, , bytes]) => sum + bytes, 0)).toBeLessThan(10_000);
  }));

test("long polls for single partitions do not fill the stream", () =>
  inSmallWorld(1, async ({ world, varve }) => {
    const partitions = range(0, 120);
    await world.run(varve.admin.createTopic({ name: "events", partitions: partitions.length }));
    const consumer = varve.consume("events", longPolls);
    await world.runFor(1_000);
    consumer.pause();
    for (const partition of partitions) {
      consumer.resume(partition);
      await world.runFor(5);
    }
    await world.run(varve.send("events", { value: "last", partition: 119 }));
    const startMs = world.nowMs;
    expect((await world.run(consumer.take(), 60_000))!.partition).toBe(119);
    expect(world.nowMs - startMs).toBeLessThan(100);
  }));
