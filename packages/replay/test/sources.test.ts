// Ranges bounded by a consumer group, and compacted or transactional sources.

import { topic } from "@varve/client";
import { expect, test } from "vitest";
import { diffTopics, runReplay, verifyReplay } from "../src/index.ts";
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

test("an end at a group covers the records that it has finished ahead of its commit", () =>
  onStage(async ({ varve, cluster, create, replay }) => {
    const records = Array.from({ length: 200 }, (_, at) => ({ key: `c${at}`, value: String(at) }));
    await create("orders", records, { partitions: 1 });
    const waiting = Promise.withResolvers<void>();
    const options = { group: "billing", from: "earliest", orderBy: "key", concurrency: 8 } as const;
    const run = varve.run("orders", options, ({ offset }) =>
      offset === 20 || offset === 199 ? waiting.promise : undefined,
    );
    await cluster.pass(10_000);
    expect(await varve.admin.groups.offsets("billing")).toMatchObject([{ offset: 20 }]);
    expect(await replay({ until: { group: "billing" } })).toMatchObject({ written: 199 });
    expect(await replay({ from: { group: "billing" } })).toMatchObject({ written: 180 });
    waiting.resolve();
    await run.close();
  }));

test("bounds with an offset per partition select those partitions", () =>
  onStage(async ({ create, replay }) => {
    const records = Array.from({ length: 30 }, (_, at) => ({ partition: at % 3, value: String(at) }));
    await create("orders", records);
    const { plan } = await replay({ from: { offsets: { 0: 2, 2: 7 } }, until: { offsets: { 0: 5, 2: 99 } } });
    expect(plan.partitions).toMatchObject([
      { partition: 0, from: 2, until: 5 },
      { partition: 2, from: 7, until: 10 },
    ]);
    expect(await replay({ until: { offsets: { 0: 1, 1: 4 } }, partitions: [1] })).toMatchObject({ written: 4 });
    const mistakes = [
      [{ from: { offsets: { 0: 1 } }, until: { offsets: { 1: 4 } } }, "from has no offset for partition 1"],
      [{ from: { offsets: { 3: 1 } } }, "orders has partitions 0 to 2, not 3"],
      [{ from: { offsets: { 0: 1, 1: 11 } } }, "starts at offset 11, but orders-1 ends at offset 10"],
      [{ from: { offsets: { 0: 1, 1: 5 } }, until: { offsets: { 0: 4, 1: 2 } } }, "ends before it starts"],
      [{ from: { offsets: { 0: -1 } } }, "non-negative integer"],
      [{ from: { offsets: {} } }, "the list of partitions is empty"],
    ] as const;
    for (const [spec, message] of mistakes) await expect(replay(spec)).rejects.toThrow(message);
  }));

test("a typed replay filters the values that readers get, and an untyped one warns of the missing field", () =>
  onStage(async ({ varve, create, replay }) => {
    const validate = (value: unknown) => ({ value: { currency: "EUR", ...(value as object) } });
    const typed = topic("orders", { "~standard": { version: 1, vendor: "test", validate } } as const);
    const values = ["{}", "{}", '{"currency":"EUR"}', '{"currency":"USD"}', null, "not JSON"];
    await create(
      "orders",
      values.map((value) => ({ key: "c1", value })),
    );
    const where = 'value.currency == "EUR"';
    expect(await runReplay(varve, { topic: typed, where, to: { topic: "euros" } })).toMatchObject({ written: 3 });
    const warnings = [expect.stringContaining("the filter skipped records that it could not evaluate")];
    expect(await replay({ where })).toMatchObject({ written: 1, warnings });
    expect(await replay({ where })).toMatchObject({ warnings });
  }));

test("a resumed replay warns of the records that the filter could not evaluate before the interruption", () =>
  onStage(async ({ create, replay, interrupt }) => {
    await create("orders", [{ value: "not JSON" }, ...orders(10)], { partitions: 1 });
    const where = "value.total >= 0";
    await interrupt({ where });
    expect(await replay({ where })).toMatchObject({ written: 10, warnings: [expect.stringContaining("1 not JSON")] });
  }));

test("handledBy selects what a group that was behind handled between two times", () =>
  onStage(async ({ varve, cluster, ports, create, replay }) => {
    await create("orders", orders(160), { partitions: 1 });
    const { clock } = varve.raw.ports;
    const handle = async (end: number) => {
      const options = { group: "billing", from: "earliest", until: { offset: end } } as const;
      for await (const _ of varve.consume("orders", options));
      await cluster.pass(120_000);
    };
    await handle(40);
    const from = { timestamp: clock.wallMs() };
    await handle(140);
    const until = { timestamp: clock.wallMs() };
    await cluster.pass(120_000);
    await handle(150);
    const spec = { handledBy: "billing", from, until };
    expect(await replay(spec)).toMatchObject({ written: 100, plan: { partitions: [{ from: 40, until: 140 }] } });
    expect(await verifyReplay(varve, { ...defaultSpec, ...spec }, { ports })).toMatchObject({ equal: true });
    expect(await replay({ from, until })).toMatchObject({ written: 0 });
    expect(await replay({ handledBy: "billing", from })).toMatchObject({ written: 110 });
    expect(await replay({ handledBy: "billing" })).toMatchObject({ written: 150 });
    await expect(replay({ handledBy: "billing", from: { offset: 3 } })).rejects.toThrow("must be times");
    await expect(replay({ handledBy: "biling" })).rejects.toThrow("biling");
  }));
