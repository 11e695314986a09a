// Ranges bounded by a consumer group, and compacted or transactional sources.

import { expect, test } from "vitest";
import { diffTopics, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders } from "./stage.ts";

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
    await expect(replay({ from: { group: "biling" } })).rejects.toThrow(
      "group biling has no committed offsets for orders",
    );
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

test("a replay copies committed records as plain ones, and verifies behind the target's open transaction", () =>
  onStage(async ({ varve, cluster, ports, create, read, replay }) => {
    for (const name of ["orders", "copy"]) await create(name, [], { partitions: 1 });
    await varve.transaction((tx) => tx.send("orders", orders(3)));
    const aborted = varve.transaction(async (tx) => {
      await tx.send("orders", orders(2));
      throw new Error("aborted");
    });
    await expect(aborted).rejects.toThrow("aborted");
    await cluster.pass(500);
    await varve.transaction(async (tx) => {
      await tx.send("orders", orders(1));
      await tx.send("copy", orders(1));
      expect(await replay()).toMatchObject({ written: 3, plan: { total: 7 } });
      expect(await verifyReplay(varve, defaultSpec, { ports })).toMatchObject({ equal: true });
      expect(await replay({ isolation: "read-uncommitted", to: { topic: "everything" } })).toMatchObject({
        written: 6,
      });
      expect(await read("everything")).toHaveLength(6);
      expect(
        await diffTopics(varve, { topic: "orders", isolation: "read-uncommitted" }, { topic: "everything" }),
      ).toMatchObject({
        equal: true,
      });
      expect(await diffTopics(varve, { topic: "orders" }, { topic: "everything" })).toMatchObject({ equal: false });
    });
  }));
