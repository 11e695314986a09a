// Replays into a topic: what is preserved, which range is read, and what is rejected.

import { randomBytes } from "node:crypto";
import { partitionOfKey, toOffset } from "@varve/client";
import { expect, test } from "vitest";
import { planReplay, type ReplaySpec, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders, recordsOf } from "./stage.ts";

test("a missing target is created like the source and gets identical records", () =>
  onStage(async ({ varve, create, read, replay, cluster }) => {
    const unusual = [
      { key: "c1", value: null, partition: 2 },
      {
        key: "",
        value: "",
        headers: [
          ["a", "1"],
          ["a", null],
        ] as const,
      },
      { value: Uint8Array.of(0xff, 0) },
    ];
    await create("orders", [...orders(30), ...unusual], {
      config: { "retention.ms": -1, "message.timestamp.type": "LogAppendTime" },
    });
    await cluster.pass(1_000);
    expect(await replay()).toMatchObject({ written: 33, plan: { status: "new", guarantee: "exactly once" } });
    expect(await read("copy")).toEqual(await read("orders"));
    expect(await varve.admin.describeConfigs("copy")).toContainEqual(
      expect.objectContaining({ key: "retention.ms", value: "-1" }),
    );
  }));

test("a queue on a new target does not start at an offset of the source", () =>
  onStage(async ({ varve, create, replay }) => {
    await create("orders", orders(5), { partitions: 1, config: { "queue.start.offset": 3 } });
    await replay();
    const keys = (await varve.admin.describeConfigs("copy")).map(({ key }) => key);
    expect(keys).not.toContain("queue.start.offset");
  }));

test("a rerun resumes the frozen range, then sends what is newer, and then nothing until it is restarted", () =>
  onStage(async ({ varve, cluster, create, read, replay, interrupt }) => {
    await create("orders", orders(5));
    await cluster.pass(3_000);
    await varve.send("orders", orders(20));
    const spec = { from: { agoMs: 2_000 } };
    await interrupt(spec);
    await cluster.pass(3_000);
    await varve.send("orders", orders(2));
    expect(await replay(spec)).toMatchObject({ written: 20, plan: { status: "unfinished" } });
    expect(await read("copy")).toHaveLength(20);
    expect(await replay(spec)).toMatchObject({ written: 2, plan: { status: "new" } });
    expect(await replay(spec)).toMatchObject({ written: 2, plan: { status: "finished" } });
    expect(await read("copy")).toHaveLength(22);
    expect(await replay({ ...spec, restart: true })).toMatchObject({ written: 2 });
  }));

test("a replay into its own source ends, and verify sees only what it wrote", () =>
  onStage(async ({ varve, ports, create, read, replay, interrupt }) => {
    await create("orders", orders(20));
    const spec = { ...defaultSpec, to: { topic: "orders" }, where: "value.total >= 10" };
    await expect(verifyReplay(varve, spec, { ports })).rejects.toMatchObject({ kind: "not-found" });
    await interrupt(spec);
    await varve.send("orders", orders(20));
    expect(await verifyReplay(varve, spec, { ports })).toMatchObject({ equal: false, missing: 7, extra: 0 });
    expect(await replay(spec)).toMatchObject({ written: 10, filtered: 10 });
    expect(await read("orders")).toHaveLength(50);
    expect(await verifyReplay(varve, spec, { ports })).toMatchObject({ equal: true, targetRecords: 10 });
  }));

test("a target with another partition count is partitioned by key, in order per key", () =>
  onStage(async ({ varve, ports, create, replay }) => {
    await create("orders", orders(70));
    await create("copy", [], { partitions: 5 });
    await replay();
    const records = await recordsOf(varve, "copy");
    for (const { partition, key } of records) expect(partition).toBe(partitionOfKey(key!, 5));
    for (const [key, same] of Map.groupBy(records, (record) => record.keyText())) {
      expect(same.map((record) => ({ key, value: record.text() }))).toEqual(
        orders(70).filter((order) => order.key === key),
      );
    }
    expect(await verifyReplay(varve, defaultSpec, { ports })).toMatchObject({ equal: true, targetRecords: 70 });
  }));

test("an oversized record is compressed, or stops the replay without leaving a hole", () =>
  onStage(async ({ varve, create, read, replay }) => {
    await create("orders", [...orders(500), { value: "a".repeat(9_000) }], {
      partitions: 1,
      config: { "max.message.bytes": 5_242_880 },
    });
    await varve.producer({ batchBytesMax: 5_242_880 }).send("orders", { value: randomBytes(4_500_000) });
    await varve.send("orders", orders(5));
    await create("copy", [], { partitions: 1, config: { "max.message.bytes": 1_000 } });
    await expect(replay()).rejects.toThrow(/offset 501 of orders-0.*max.message.bytes=1000/);
    expect(await read("copy")).toHaveLength(501);
    await varve.admin.alterConfigs("copy", { set: { "max.message.bytes": 5_242_880 } });
    await replay();
    expect((await read("copy")).join() === (await read("orders")).join()).toBe(true);
  }));

test("a batch that the broker rejects is not overtaken by later ones", () =>
  onStage(async ({ varve, create, read, replay }) => {
    await create("orders", [{ value: "old", timestamp: 1_000 }, ...orders(100)], { partitions: 1 });
    await create("copy", [], {
      partitions: 1,
      config: { "max.message.bytes": 90, "message.timestamp.before.max.ms": 60_000, "retention.ms": -1 },
    });
    await expect(replay()).rejects.toMatchObject({ code: "INVALID_TIMESTAMP" });
    expect(await read("copy")).toEqual([]);
    await varve.admin.alterConfigs("copy", { unset: ["message.timestamp.before.max.ms"] });
    await replay();
    expect(await read("copy")).toEqual(await read("orders"));
  }));

test("retention overtaking the range is an error unless skipping is allowed", () =>
  onStage(async ({ varve, create, replay, interrupt }) => {
    await create("orders", orders(20), { partitions: 1 });
    await interrupt();
    await varve.admin.deleteRecords("orders", [{ partition: 0, before: toOffset(10) }]);
    await expect(replay()).rejects.toThrow("offsets 3 to 9 of orders-0 have been deleted");
    expect(await replay({ skipExpired: true })).toMatchObject({ written: 13, expired: 7 });
  }));

test.each(["orders", "copy"])("recreating %s stops an unfinished replay and resets a finished one", (topic) =>
  onStage(async ({ varve, create, replay, interrupt }) => {
    const recreate = () => varve.admin.deleteTopic(topic).then(() => create(topic, orders(20)));
    await create("orders", orders(20));
    await interrupt();
    await recreate();
    await expect(replay()).rejects.toThrow(`topic ${topic} was deleted after this replay started`);
    await replay({ restart: true });
    await recreate();
    expect(await replay()).toMatchObject({ written: 20, plan: { status: "new" } });
  }),
);

test("a plan, a bad range and a bad filter change nothing", () =>
  onStage(async ({ varve, ports, create, replay }) => {
    await create("orders", orders(20), { partitions: 1 });
    const cases: [Partial<ReplaySpec>, string][] = [
      [{ from: { offset: 9 }, until: { offset: 3 } }, "ends before it starts"],
      [{ from: { agoMs: 60_000 }, until: { agoMs: 120_000 } }, "ends before it starts"],
      [{ from: { offset: 21 } }, "orders ends at offset 20"],
      [{ from: { timestamp: 2 ** 50 } }, "in the future"],
      [{ from: { offset: -1 } }, "from must be"],
      [{ partitions: [1] }, "partitions 0 to 0, not 1"],
      [{ where: "value.total >" }, "invalid filter"],
      [{ rate: 0 }, "rate must be"],
      [{ topic: "odrers" }, "odrers"],
      [{ to: { topic: "no spaces" } }, "no spaces"],
      [{ to: { url: "localhost/orders" } }, "http://"],
      [{ to: { handler() {} } }, "needs a name"],
    ];
    for (const [spec, message] of cases) await expect(replay(spec)).rejects.toThrow(message);
    const spec = { ...defaultSpec, from: { offset: 5 }, until: { offset: 99 } };
    expect(await planReplay(varve, spec, { ports })).toMatchObject({ total: 15, partitions: [{ from: 5, until: 20 }] });
    expect(await planReplay(varve, { ...spec, stateDirectory: undefined })).toMatchObject({
      guarantee: "at least once",
    });
    expect(await varve.admin.listTopics()).toMatchObject([{ name: "orders" }]);
    expect([...ports.directories]).toEqual([]);
  }));

test("batches fit the target's segment.bytes, and a larger record can be retried", () =>
  onStage(async ({ varve, create, read, replay }) => {
    await create("orders", [...orders(1_000), { value: randomBytes(20_000) }], { partitions: 1 });
    await create("copy", [], { partitions: 1, config: { "segment.bytes": 16_384 } });
    await expect(replay()).rejects.toThrow(/offset 1000 of orders-0.*segment.bytes=16384/);
    expect(await read("copy")).toHaveLength(1_000);
    await varve.admin.alterConfigs("copy", { unset: ["segment.bytes"] });
    await replay();
    expect(await read("copy")).toEqual(await read("orders"));
  }));

test("only the offsets topic is rejected as internal", () =>
  onStage(async ({ create, read, replay }) => {
    await create("orders", orders(5));
    await expect(replay({ to: { topic: "__consumer_offsets" } })).rejects.toMatchObject({ kind: "invalid" });
    await replay({ to: { topic: "__copy" } });
    expect(await read("__copy")).toEqual(await read("orders"));
  }));

test.each([3, 5])(
  "a replay of several steps into %i partitions overlaps requests, and resumes after one fails",
  (partitions) =>
    onStage(async ({ varve, ports, create, replay }) => {
      const records = Array.from({ length: 400 }, (_, at) => ({ key: `k${at}`, value: Buffer.alloc(50_000, at) }));
      await create("orders", records);
      await create("copy", [], { partitions });
      const append = varve.raw.append.bind(varve.raw);
      const inFlight = new Set<number>();
      let [requests, inFlightMax] = [0, 0];
      varve.raw.append = async (batches, signal) => {
        if (++requests === 15) throw new Error("killed");
        expect(batches.filter(({ partition }) => inFlight.has(partition))).toEqual([]);
        for (const { partition } of batches) inFlight.add(partition);
        inFlightMax = Math.max(inFlightMax, inFlight.size - batches.length + 1);
        const offsets = await append(batches, signal);
        for (const { partition } of batches) inFlight.delete(partition);
        return offsets;
      };
      await expect(replay()).rejects.toThrow("killed");
      const bytes = records.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      expect(await replay()).toMatchObject({ written: 400, bytes });
      expect(inFlightMax).toBeGreaterThan(1);
      expect(await verifyReplay(varve, defaultSpec, { ports })).toMatchObject({ equal: true });
    }),
);
