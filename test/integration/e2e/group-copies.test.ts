// A copy of a group reads what the group would: partitions and topics that are newer than its subscription.

import { expect, test } from "vitest";
import { twoSiteWorld, values } from "../../../packages/mirror/test/scenarios/world.ts";

/** Group "billing" has read a pattern and stopped. Then its topic got 30 records in 3 partitions, and a new one 5. */
async function stoppedGroup() {
  const sites = twoSiteWorld();
  const { run } = sites;
  const source = await sites.site("a");
  const create = async ({ admin, varve }, name: string, count: number) => {
    await run(admin.createTopic({ name, partitions: 1 }));
    await run(varve.send(name, values(count)));
  };
  const read = async ({ varve }, group = "billing") =>
    (await run(Array.fromAsync(varve.consume(/orders-.*/, { group, until: "end" })))).length;
  await create(source, "orders-eu", 7);
  expect(await read(source)).toBe(0);
  await run(source.admin.createPartitions("orders-eu", 3));
  for (const partition of [0, 1, 2]) await run(source.varve.send("orders-eu", values(10, "v", partition)));
  await create(source, "orders-us", 5);
  const promote = async (options = {}) => {
    const target = await sites.site("b");
    await run(target.mirrors.create({ name: "dr", from: source.url, ...options }));
    await sites.eventually(async () => expect((await target.status()).groupCount).toBe(1));
    const { warnings } = await target.status();
    await run(target.mirrors.promote("dr"));
    return { ...target, warnings };
  };
  return { ...sites, source, create, read, promote };
}

test.each([
  ["standby", {}],
  ["mirror of some topics", { topics: "orders-.*" }],
])("after the promotion of a %s, a group reads added partitions and new topics", async (_, options) => {
  using m = await stoppedGroup();
  const target = await m.promote(options);
  await m.create(target, "orders-asia", 2);
  expect(target.warnings).toEqual([]);
  expect(await m.read(target)).toBe(37);
});

test("a mirror carries a group that has no offset in the mirrored topic yet", async () => {
  using m = await stoppedGroup();
  const target = await m.promote({ topics: "orders-us" });
  await m.world.runFor(11 * 60_000);
  expect(await m.read(target)).toBe(5);
});

test("a group that a seek has copied reads added partitions and new topics", async () => {
  using m = await stoppedGroup();
  await m.run(m.source.admin.groups.seek("renamed", { group: "billing" }));
  await m.create(m.source, "orders-asia", 2);
  expect(await m.read(m.source, "renamed")).toBe(37);
  expect(await m.read(m.source)).toBe(37);
});

test("a seek of one topic copies nothing about the others", async () => {
  using m = await stoppedGroup();
  await m.run(m.source.admin.groups.seek("renamed", { group: "billing" }, { topics: ["orders-eu"] }));
  expect(await m.read(m.source, "renamed")).toBe(30);
});
