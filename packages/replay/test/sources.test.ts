// Ranges bounded by a consumer group, and compacted sources.

import { expect, test } from "vitest";
import { diffTopics } from "../src/index.ts";
import { onStage, orders } from "./stage.ts";

test("a replay from or until a live group's position leaves the group as it was", () =>
  onStage(async ({ varve, create, replay }) => {
    await create("orders", orders(10), { partitions: 1 });
    await using member = varve.consume("orders", { group: "billing", from: "earliest", commit: "manual" });
    await member.commit((await member[Symbol.asyncIterator]().next()).value!);
    const group = async () => [await varve.admin.groups.offsets("billing"), member.memberId, member.assignment];
    const before = await group();
    expect(await replay({ from: { group: "billing" } })).toMatchObject({ written: 9 });
    expect(await replay({ until: { group: "billing" } })).toMatchObject({ written: 1 });
    expect(await group()).toEqual(before);
    await expect(replay({ from: { group: "biling" } })).rejects.toThrow("group biling has no committed offsets for orders");
  }));

test.each([undefined, 1_000])("a compacted source is replayed across its gaps at speed %s", (speed) =>
  onStage(async ({ varve, cluster, create, read, replay }) => {
    await create("orders", [], {
      partitions: 1,
      config: { "cleanup.policy": "compact", "segment.bytes": 4_096, "min.cleanable.dirty.ratio": 0 },
    });
    for (let batch = 0; batch < 5; batch += 1) await varve.send("orders", orders(150));
    await create("copy", [], { partitions: 1 });
    await cluster.pass(40_000);
    const kept = await read("orders");
    expect(kept.length).toBeLessThan(300);
    expect(await replay({ speed, from: { offset: 10 }, until: { offset: 200 } })).toMatchObject({ written: 0 });
    expect(await replay({ speed })).toMatchObject({ written: kept.length, plan: { total: 750 } });
    expect(await read("copy")).toEqual(kept);
    expect(await diffTopics(varve, { topic: "orders" }, { topic: "copy" })).toMatchObject({ equal: true });
  }),
);
