// A restored topic has its original's growth points, by which its readers keep each key's order.

import { expect, test } from "vitest";
import { MemoryStore, site, values } from "./world.ts";

async function grownSite(store: MemoryStore) {
  const source = await site(store);
  for (const name of ["orders", "plain"]) await source.run(source.admin.createTopic({ name, partitions: 1 }));
  await source.run(source.varve.send("orders", values(3)));
  await source.run(source.admin.createPartitions("orders", 2));
  return source;
}

const growthsOf = async ({ run, admin }, name: string) => (await run(admin.describeTopic(name))).growths;

test.each([undefined, "orders,plain"])("a backup of the topics %s carries their growth points", async (topics) => {
  const store = new MemoryStore();
  await using source = await grownSite(store);
  await source.backUp({ topics });
  await source.run(source.admin.createPartitions("orders", 4));
  await source.restore({ topic: "orders", name: "copy" });
  await using target = await site(store, { seed: 2 });
  await target.restore();
  expect(await growthsOf(source, "copy")).toEqual([{ points: [3] }]);
  expect(await growthsOf(target, "orders")).toEqual([{ points: [3] }]);
  expect(await growthsOf(target, "plain")).toBeUndefined();
});

test("a backup has the growth of every record in it, whenever the topic grows", async () => {
  const store = new MemoryStore();
  await using source = await grownSite(store);
  const { backupCalls } = source.admin;
  const onBroker = backupCalls.onBroker.bind(backupCalls);
  let count = 2;
  // Grows the topic before each of the first reads of offsets, of which the last ones are the cut's.
  backupCalls.onBroker = async (id, what, ...rest) => {
    if (what === "reading offsets" && count < 5) {
      await source.admin.createPartitions("orders", ++count);
      await source.varve.send("orders", { value: "later", partition: 0 });
    }
    return onBroker(id, what, ...rest);
  };
  const { manifest } = await source.backUp();
  const orders = manifest.topics.find(({ name }) => name === "orders")!;
  expect(orders.partitions[0]!.endOffset).toBe(6);
  expect(orders.growths!.map(({ points }) => points[0])).toEqual([3, 3, 4, 5]);
});
