// Replays whose source or target grows, expires, is compacted or gets other settings.

import { toOffset } from "@varve/client";
import { BatchBuilder } from "@varve/record";
import { expect, test } from "vitest";
import { createContext } from "../src/context.ts";
import { diffTopics, planReplay, verifyReplay } from "../src/index.ts";
import { checkOutput } from "../src/targets/topic-loss.ts";
import { defaultSpec, onStage, orders, recordsOf } from "./stage.ts";

const keyed = (count: number, value: string | null) =>
  Array.from({ length: count }, (_, at) => ({ key: `k${at}`, value }));

test("repartitioning a topic that has grown keeps each key's newest value last", () =>
  onStage(async ({ varve, cluster, create, replay, interrupt }) => {
    await create("orders", keyed(600, "old"), { partitions: 2 });
    await varve.admin.createPartitions("orders", 5);
    await cluster.pass(100);
    await (await cluster.connect()).send("orders", keyed(600, "new"));
    await create("copy", []);
    await interrupt();
    expect(await replay()).toMatchObject({ written: 1_200 });
    const table = new Map((await recordsOf(varve, "copy")).map((record) => [record.keyText(), record.text()]));
    expect(new Set(table.values())).toEqual(new Set(["new"]));
  }));

test("a range that an open transaction shortens has a warning, whose advice copies the rest", () =>
  onStage(async ({ varve, cluster, ports, create, read, replay }) => {
    await create("orders", orders(10), { partitions: 1 });
    const warnings = [expect.stringMatching(/21 offsets .* open transaction: orders-0 from offset 10/)];
    await varve.transaction(async (tx) => {
      await tx.send("orders", orders(1));
      await varve.send("orders", orders(20));
      expect(await replay()).toMatchObject({ written: 10, warnings });
      expect((await replay()).plan).toMatchObject({ status: "finished", notes: warnings });
      expect((await diffTopics(varve, { topic: "orders" }, { topic: "copy" })).notes).toEqual(warnings);
      for (const spec of [{ until: { offset: 10 } }, { isolation: "read-uncommitted" as const }])
        expect((await planReplay(varve, { ...defaultSpec, ...spec }, { ports })).warnings).toEqual([]);
    });
    await cluster.pass(500);
    expect((await verifyReplay(varve, defaultSpec, { ports })).notes).toEqual(warnings);
    expect((await replay({ from: { offset: 10 } })).warnings).toEqual([]);
    expect(await read("copy")).toEqual(await read("orders"));
  }));

test.each([
  ["orders", 1],
  ["orders", 2],
  ["copy", 1],
  ["copy", 2],
])("verify can skip what retention deleted from %s, with %i target partitions", (topic, partitions) =>
  onStage(async ({ varve, ports, create, replay }) => {
    await create("orders", orders(40), { partitions: 1 });
    await create("copy", [], { partitions });
    const spec = { ...defaultSpec, where: "offset != 20", skipExpired: true };
    await replay(spec);
    await varve.admin.deleteRecords(topic, [{ partition: 0, before: toOffset(4) }]);
    expect(await verifyReplay(varve, spec, { ports })).toMatchObject({ equal: true, sourceRecords: 35 });
    expect(await verifyReplay(varve, { ...spec, skipExpired: false }, { ports })).toMatchObject({ equal: false });
    // Without the filter, the target lacks a record that retention did not delete.
    const compileFilter = async () => ({ matches: () => true, warning() {} });
    expect(await verifyReplay(varve, spec, { ports, compileFilter })).toMatchObject({ equal: false });
  }),
);

test.each([300, 200, 100_000])(
  "a resume splits batches for a lowered limit, and is itself resumed at a limit of %i",
  (limit) =>
    onStage(async ({ varve, create, read, replay }) => {
      await create("orders", [...orders(200), { value: "a".repeat(900), headers: { tenant: "a" } }], { partitions: 1 });
      const setLimit = (bytes: number) => varve.admin.alterConfigs("copy", { set: { "max.message.bytes": bytes } });
      const append = varve.raw.append.bind(varve.raw);
      let requests = 0;
      varve.raw.append = async (batches) => {
        if (++requests === 1) await setLimit(300);
        const offsets = await append(batches);
        if (requests === 9) throw new Error("killed");
        return offsets;
      };
      await expect(replay()).rejects.toMatchObject({
        code: "MESSAGE_TOO_LARGE",
        message: expect.stringContaining("topic copy rejected"),
        cause: { kind: "rejected" },
      });
      await expect(replay()).rejects.toThrow("killed");
      await setLimit(limit);
      await replay();
      expect(await read("copy")).toEqual(await read("orders"));
    }),
);

test.each(["before", "after"])("split batches are written once if every run is killed %s an append", (moment) =>
  onStage(async ({ varve, create, read, replay }) => {
    await create("orders", orders(80), { partitions: 1 });
    const append = varve.raw.append.bind(varve.raw);
    varve.raw.append = () => Promise.reject(new Error("killed"));
    await expect(replay()).rejects.toThrow("killed");
    let runs = 0;
    for (let result: unknown; result === undefined; runs += 1) {
      await varve.admin.alterConfigs("copy", { set: { "max.message.bytes": 200 + 70 * (runs % 3) } });
      let requests = 0;
      varve.raw.append = async (batches) => {
        const offsets = ++requests === 1 ? await append(batches) : undefined;
        if (offsets === undefined || moment === "after") throw new Error("killed");
        return offsets;
      };
      result = await replay().catch((error) => void expect(error.message).toBe("killed"));
    }
    expect(runs).toBeGreaterThan(5);
    expect(await read("copy")).toEqual(await read("orders"));
  }),
);

test("after a failover, a target that ends within a split batch has lost nothing", () =>
  onStage(async ({ varve, create }) => {
    await create("copy", [], { partitions: 1 });
    const { topicId } = await varve.admin.describeTopic("copy");
    const { producerId, producerEpoch } = await varve.raw.initProducerId();
    const batchOf = (baseSequence: number, count: number) => {
      const builder = new BatchBuilder({ bytesTarget: 1_000, bytesMax: 1_000 }, varve.raw.ports.compression);
      for (let at = 0; at < count; at += 1) builder.append(Math.floor(varve.raw.ports.clock.wallMs()), null, null, []);
      return builder.finish({ codec: "none", producer: { id: producerId, epoch: producerEpoch, baseSequence } });
    };
    for (const batch of [batchOf(0, 2), batchOf(2, 1)])
      await varve.raw.append([{ topic: "copy", topicId, partition: 0, batch }]);
    await varve.admin.deleteRecords("copy", [{ partition: 0, before: toOffset(2) }]);
    const partitions = [{ start: 0, end: 2, sequence: 5 }];
    const state = { topicId, history: "east:0", producerId, producerEpoch, partitions, pending: [0] };
    const output = { topic: "copy", clusterId: "west", isCompacted: false, step: { state, chunks: [batchOf(2, 3)] } };
    expect((await checkOutput(createContext(varve, {}), output, false)).notes).toEqual([]);
  }));

test("a new filter warns that it does not continue the unfinished replay", () =>
  onStage(async ({ varve, ports, create, replay }) => {
    await create("orders", [...orders(5), { value: "no key" }], { partitions: 1 });
    await create("copy", [], { partitions: 1, config: { "cleanup.policy": "compact" } });
    await expect(replay()).rejects.toMatchObject({ kind: "rejected" });
    const { warnings } = await planReplay(varve, { ...defaultSpec, where: "key != null" }, { ports });
    expect(warnings).toEqual([expect.stringMatching(/written twice.*orders-0 from offset 5/)]);
    expect((await replay({ to: { topic: "other" } })).warnings).toEqual([]);
    expect((await replay({ where: "key != null", from: { offset: 5 } })).warnings).toEqual([]);
  }));

test("a replay that compaction has overtaken warns of deleted and missing keys", () =>
  onStage(async ({ varve, ports, cluster, create, replay, interrupt }) => {
    const config = { "cleanup.policy": "compact", "delete.retention.ms": 5_000, "max.compaction.lag.ms": 5_000 };
    await create("orders", [...keyed(20, "old"), ...keyed(2, null)], { partitions: 1, config });
    await interrupt();
    await varve.send("orders", keyed(20, "new").slice(10));
    await cluster.pass(40_000);
    const { warnings, plan } = await replay();
    expect(warnings).toEqual([
      expect.stringContaining("may keep deleted keys"),
      expect.stringMatching(/may lack keys.*orders-0 from offset 22/),
    ]);
    expect((await replay({ plan })).warnings).toEqual(warnings);
    expect((await verifyReplay(varve, defaultSpec, { ports })).notes).toEqual(expect.arrayContaining(warnings));
    expect((await replay({ to: { topic: "other" } })).warnings).toEqual([]);
  }));

test("a resume finds its place after retention has deleted the pieces of a split batch", () =>
  onStage(async ({ varve, create, read, replay }) => {
    await create("orders", orders(80), { partitions: 1 });
    const append = varve.raw.append.bind(varve.raw);
    varve.raw.append = () => Promise.reject(new Error("killed"));
    await expect(replay()).rejects.toThrow("killed");
    await varve.admin.alterConfigs("copy", { set: { "max.message.bytes": 200 } });
    let requests = 0;
    varve.raw.append = (batches) => (++requests > 8 ? Promise.reject(new Error("killed")) : append(batches));
    await expect(replay()).rejects.toThrow("killed");
    const stored = (await recordsOf(varve, "copy")).length;
    await varve.admin.deleteRecords("copy", [{ partition: 0, before: stored }]);
    await varve.admin.alterConfigs("copy", { set: { "max.message.bytes": 300 } });
    varve.raw.append = append;
    await replay();
    expect(await read("copy")).toEqual((await read("orders")).slice(stored));
  }));

test.each([
  { deleted: "orders", before: 30, partitions: 1, skipExpired: true, missing: 30, extra: 0 },
  { deleted: "orders", before: 4, partitions: 1, skipExpired: true, missing: 50, extra: 0 },
  { deleted: "copy", before: 4, partitions: 1, skipExpired: true, missing: 50, extra: 0 },
  { deleted: "orders", before: 30, partitions: 1, skipExpired: false, missing: 30, extra: 10 },
  { deleted: "orders", before: 30, partitions: 2, skipExpired: true, missing: 30, extra: 10 },
])("verify of a stopped replay takes no deleted record for a changed one: %j", (given) =>
  onStage(async ({ varve, ports, create, replay }) => {
    const { deleted, before, partitions, skipExpired, missing, extra } = given;
    await create("orders", orders(60), { partitions: 1 });
    await create("copy", [], { partitions });
    const stop = new AbortController();
    const onProgress = ({ written }: { written: number }) => written >= 10 && stop.abort(new Error("stopped"));
    await expect(replay({ rate: 0.5 }, { stop: stop.signal, onProgress })).rejects.toThrow("stopped");
    await varve.admin.deleteRecords(deleted, [{ partition: 0, before: toOffset(before) }]);
    const report = await verifyReplay(varve, { ...defaultSpec, skipExpired }, { ports });
    expect(report).toMatchObject({ missing, extra, changed: 0 });
    expect(report.notes.some((note) => note.includes("may count as"))).toBe(extra > 0);
  }),
);
