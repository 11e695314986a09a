// Offset lookups by position and timestamp, including batches with false headers.

import { type Offset, toOffset } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { describe, expect, test } from "vitest";
import { batchOf, machine, ordersPartition, type Rig, signal, topicRecords, withBroker } from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

const produceAll = { acks: "all", timeoutMs: 1_000 } as const;
const entry = (batch: Uint8Array) => ({ id: ordersPartition, leaderEpoch: undefined, batch });

function run<T>(script: (rig: Rig) => Promise<T>): Promise<T> {
  return withBroker(machine(), new FakeController(topicRecords()), script);
}

describe("offsets", () => {
  const at = (position: { kind: "earliest" } | { kind: "latest" } | { kind: "timestamp"; timestampMs: number }) => [
    { id: ordersPartition, position, leaderEpoch: undefined },
  ];

  test("are found at both ends and by time, record by record", () =>
    run(async ({ broker }) => {
      for (const time of [100, 200, 300])
        await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a", "b"], time))] }, signal);
      await broker.api(0).deleteRecords([{ id: ordersPartition, before: toOffset(3) }], signal);
      const find = async (position: Parameters<typeof at>[0]) => {
        const [listed] = await broker.api(0).listOffsets(at(position), signal);
        return listed?.kind === "ok" ? listed.value.offset : listed?.failure.code;
      };
      expect(await find({ kind: "earliest" })).toBe(3);
      expect(await find({ kind: "latest" })).toBe(6);
      // The batch of the offsets 2 and 3 has that time; 2 is deleted.
      expect(await find({ kind: "timestamp", timestampMs: 150 })).toBe(3);
      expect(await find({ kind: "timestamp", timestampMs: 201 })).toBe(4);
      expect(await find({ kind: "timestamp", timestampMs: 301 })).toBeUndefined();
    }));

  test.each([
    ["how many records it holds, reading begins at it", { recordCount: 2, maxTimestamp: 9_000, found: 0 }],
    ["how new they are, the next one is looked at", { recordCount: 1, maxTimestamp: 9_000, found: 1 }],
  ])("by time: where a batch lies about %s", (_, { recordCount, maxTimestamp, found }) =>
    run(async ({ broker }) => {
      // Long enough for two records.
      const lying = batchOf(["a".repeat(10)], 1_000);
      const header = new DataView(lying.buffer, lying.byteOffset);
      header.setInt32(23, recordCount - 1);
      header.setBigInt64(35, BigInt(maxTimestamp));
      header.setInt32(57, recordCount);
      header.setUint32(17, nodeCompression.crc32c(lying.subarray(21)));
      const [stored] = await broker.api(0).produce({ ...produceAll, entries: [entry(lying)] }, signal);
      expect(stored).toMatchObject({ kind: "stored", baseOffset: 0 });
      const next = await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["next"], 6_000))] }, signal);
      expect(next).toMatchObject([{ kind: "stored", baseOffset: recordCount }]);
      const listed = await broker.api(0).listOffsets(at({ kind: "timestamp", timestampMs: 5_000 }), signal);
      expect(listed).toMatchObject([{ kind: "ok", value: { offset: found } }]);
    }),
  );

  test("skip a batch whose matching records were deleted", () =>
    run(async ({ broker }) => {
      const mixed = new BatchBuilder({ bytesTarget: 10_000, bytesMax: 10_000 }, nodeCompression);
      for (const time of [1_000, 10, 10]) mixed.append(time, null, "x");
      await broker.api(0).produce({ ...produceAll, entries: [entry(mixed.finish())] }, signal);
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["late"], 2_000))] }, signal);
      await broker.api(0).deleteRecords([{ id: ordersPartition, before: toOffset(2) }], signal);
      const listed = await broker.api(0).listOffsets(at({ kind: "timestamp", timestampMs: 500 }), signal);
      expect(listed).toMatchObject([{ kind: "ok", value: { offset: 3, timestampMs: 2_000 } }]);
    }));

  test("records are deleted up to the high watermark and not above", () =>
    run(async ({ broker }) => {
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a", "b"]))] }, signal);
      const above = await broker.api(0).deleteRecords([{ id: ordersPartition, before: 3 as Offset }], signal);
      expect(above).toMatchObject([{ kind: "failed", failure: { code: "OFFSET_OUT_OF_RANGE" } }]);
      const all = await broker.api(0).deleteRecords([{ id: ordersPartition, before: undefined }], signal);
      expect(all).toEqual([{ kind: "ok", value: 2 }]);
    }));
});
