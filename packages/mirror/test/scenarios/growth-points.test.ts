// A mirrored topic has its source's growth points, by which its readers keep each key's order.

import { expect, onTestFinished, test, vi } from "vitest";
import { PartitionCopy } from "../../src/copying/partition-copy.ts";
import { twoSiteWorld, values } from "./world.ts";

async function mirrored(sites, config = {}) {
  const [source, target] = [await sites.site("a"), await sites.site("b", { config })];
  await sites.run(source.admin.createTopic({ name: "orders", partitions: 2 }));
  await sites.run(source.varve.send("orders", [...values(3, "v", 0), ...values(5, "v", 1)]));
  const describe = () => sites.run(target.admin.describeTopic("orders"));
  const create = () => sites.run(target.mirrors.create({ name: "dr", from: source.url, topics: "orders" }));
  const awaitCount = (count: number) =>
    sites.eventually(async () => expect(await target.read("orders")).toHaveLength(count));
  return { source, target, describe, create, awaitCount };
}

test("a mirror has each growth, and new leader epochs, before it copies a record past it", async () => {
  using sites = twoSiteWorld();
  const { source, target, describe, create, awaitCount } = await mirrored(sites);
  await sites.run(source.admin.createPartitions("orders", 3));
  await create();
  await awaitCount(8);
  const before = await describe();
  expect(before.growths).toEqual([{ points: [3, 5] }]);

  const topic = () => target.views()[0].metadata.image.topics.get(before.topicId);
  const append = PartitionCopy.prototype.append;
  const growthCounts = new Set<number>();
  const spy = vi.spyOn(PartitionCopy.prototype, "append").mockImplementation(function (batches, ...rest) {
    if (batches.chunks.some(({ length }) => length > 0)) growthCounts.add(topic().growths.length);
    return append.call(this, batches, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
  await sites.run(source.admin.createPartitions("orders", 5));
  await sites.run(source.varve.send("orders", values(4)));
  await awaitCount(12);
  const after = await describe();
  expect(after.growths).toEqual([{ points: [3, 5] }, { points: [3, 5, 0] }]);
  expect(after.partitions[0].leaderEpoch).toBeGreaterThan(before.partitions[0].leaderEpoch);
  expect(growthCounts).toEqual(new Set([2]));
});

test("a forced promotion lowers a point that the copy has not reached", async () => {
  using sites = twoSiteWorld();
  const { source, target, describe, create, awaitCount } = await mirrored(sites);
  await create();
  await awaitCount(8);
  const spy = vi.spyOn(PartitionCopy.prototype, "needsFetch").mockReturnValue(false);
  onTestFinished(() => spy.mockRestore());
  await sites.world.runFor(2_000);
  await sites.run(source.varve.send("orders", values(4)));
  await sites.run(source.admin.createPartitions("orders", 3));
  await sites.eventually(async () => expect((await describe()).growths).toEqual([{ points: [7, 5] }]));
  await sites.run(target.mirrors.promote("dr", { force: true }));
  expect((await describe()).growths).toEqual([{ points: [3, 5] }]);
});

test("a cluster below feature level 9 copies a grown topic without its points", async () => {
  using sites = twoSiteWorld();
  const { source, describe, create, awaitCount } = await mirrored(sites, { "feature.level.max": 8 });
  await create();
  await sites.run(source.admin.createPartitions("orders", 3));
  await sites.run(source.varve.send("orders", [...values(1, "v", 0), ...values(1, "v", 2)]));
  await awaitCount(10);
  expect((await describe()).growths).toBeUndefined();
});

test("a reader of a mirror waits for a key's former partition that is still being copied", async () => {
  using sites = twoSiteWorld();
  const { source, target, create, awaitCount } = await mirrored(sites);
  await create();
  await awaitCount(8);
  const needsFetch = PartitionCopy.prototype.needsFetch;
  const spy = vi.spyOn(PartitionCopy.prototype, "needsFetch").mockImplementation(function (below) {
    return this.partition.id.partition > 1 && needsFetch.call(this, below);
  });
  onTestFinished(() => spy.mockRestore());
  await sites.world.runFor(2_000);
  const keyed = (value: string) => Array.from({ length: 20 }, (_, at) => ({ key: `k${at}`, value }));
  await sites.run(source.varve.send("orders", keyed("old")));
  await sites.run(source.admin.createPartitions("orders", 4));
  await sites.run(source.varve.send("orders", keyed("new")));
  await sites.world.runFor(5_000);

  const latest = new Map<string, string>();
  const consumer = target.varve.consume("orders", { from: "earliest" });
  const reading = (async () => {
    for await (const record of consumer) if (record.key !== null) latest.set(record.keyText(), record.text());
  })();
  await sites.world.runFor(10_000);
  spy.mockRestore();
  await sites.world.runFor(5_000);
  consumer.close();
  await sites.run(reading);
  expect([...latest.values()]).toEqual(Array(20).fill("new"));
});
