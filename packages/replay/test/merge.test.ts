// The merge by timestamp: its order, its memory, and partitions that have nothing to deliver.

import { expect, onTestFinished, test, vi } from "vitest";
import { createContext } from "../src/context.ts";
import { readByTimestamp } from "../src/merge.ts";
import { MergeInput } from "../src/merge-input.ts";
import { resolveRange } from "../src/range.ts";
import { downgradeCheckpoint } from "./released-checkpoint.ts";
import { onStage, orders, recordsOf } from "./stage.ts";

test.each([
  { limit: 1_000_000, perSend: 240, kept: "every batch" },
  { limit: 200_000, perSend: 12, kept: "prefetched batches" },
  { limit: 50_000, perSend: 240, kept: "a few records of most batches" },
  { limit: 1_000, perSend: 240, kept: "only timestamps" },
])("a merge with memory for $kept yields each record once, in order", ({ limit, perSend }) =>
  onStage(async ({ varve, create }) => {
    const nowMs = Math.floor(varve.raw.ports.clock.wallMs());
    const sent = Array.from({ length: 240 }, (_, at) => ({
      partition: (at * 5) % 12,
      timestamp: nowMs - 240 + at,
      value: String(at).padEnd(1_000),
    }));
    await create("orders", [], { partitions: 12 });
    for (let at = 0; at < sent.length; at += perSend) await varve.send("orders", sent.slice(at, at + perSend));
    const context = createContext(varve, {});
    const range = await resolveRange(context, { topic: "orders" }, await varve.admin.describeTopic("orders"), nowMs);
    const opened = vi.spyOn(MergeInput.prototype, "open");
    onTestFinished(() => opened.mockRestore());
    const values = [];
    for await (const { records } of readByTimestamp(context, range, limit)) {
      for (const record of records) values.push(record.text());
      const buffers = [...new Set(opened.mock.contexts)].map(({ head }) => head?.value.buffer.byteLength ?? 0);
      expect(buffers.reduce((sum, bytes) => sum + bytes)).toBeLessThan(2 * limit + 21_000);
    }
    expect(values).toEqual(sent.map(({ value }) => value));
  }),
);

test("an empty partition, or one with only aborted records, does not stall a merge", () =>
  onStage(async ({ varve, cluster, create, replay }) => {
    await create("orders", [{ partition: 0, value: "kept" }]);
    const aborted = varve.transaction(async (tx) => {
      for (const partition of [0, 1]) await tx.send("orders", { partition, value: "aborted" });
      throw new Error("abort");
    });
    await expect(aborted).rejects.toThrow("abort");
    await cluster.pass(500);
    await create("copy", [], { partitions: 2 });
    expect(await replay()).toMatchObject({ written: 1, warnings: [], plan: { total: 5 } });
    expect((await replay()).plan.remaining).toBe(0);
  }));

test("a merge resumes from a checkpoint in the released format", () =>
  onStage(async ({ varve, ports, create, replay, interrupt }) => {
    const sent = orders(60);
    await create("orders", sent);
    await create("copy", [], { partitions: 2 });
    await interrupt();
    downgradeCheckpoint(ports);
    expect((await replay()).plan.status).toBe("unfinished");
    const copied = (await recordsOf(varve, "copy")).map((record) => record.text());
    expect(copied.sort()).toEqual(sent.map(({ value }) => value).sort());
  }));
