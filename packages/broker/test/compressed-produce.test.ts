// Produce requests that are appended later: their batches take several steps to check, or the log is busy.

import type { Partition } from "@varve/partition";
import { BatchBuilder } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { delayWrite, hasDelayedWrite } from "../src/handlers/produce-order.ts";
import {
  batchOf,
  machine,
  orders,
  ordersPartition,
  produceBorrowed,
  type Rig,
  topicRecords,
  withBroker,
} from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

function compressed(records: readonly (readonly [key: string | null, sizeBytes: number])[]): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1e9, bytesMax: 1e9 }, nodeCompression);
  for (const [key, sizeBytes] of records) builder.append(100, key, new Uint8Array(sizeBytes));
  return builder.finish({ codec: "zstd" });
}

const smallSegments = { kind: "topic-config", topicId: orders, key: "segment.bytes", value: "1048576" };

/** Sends the batches without waiting for each other. @returns each one's offset or error. */
async function pipeline(rig: Rig, batches: readonly Uint8Array[]) {
  const requests = batches.map((batch) => ({
    acks: "all",
    timeoutMs: 1_000,
    entries: [{ id: ordersPartition, batch }],
  }));
  const results = await Promise.all(requests.map((request) => produceBorrowed(rig, request)));
  return results.map(([result]) => result.baseOffset ?? result.failure.message);
}

test("a batch above the decompressed limit is rejected, and the next one is stored", () =>
  withBroker(machine(), new FakeController(topicRecords()), async (rig) => {
    expect(await pipeline(rig, [compressed([[null, 67_108_864]]), batchOf(["a"])])).toEqual([
      expect.stringContaining("decompresses to more than the limit of 67108864 bytes"),
      0,
    ]);
  }));

test("batches that wait for a segment to roll are stored intact", () =>
  withBroker(machine(), new FakeController([...topicRecords(), smallSegments]), async (rig) => {
    const batches = ["a", "b", "c"].map((letter) => batchOf([letter.repeat(700_000)]));
    expect(await pipeline(rig, batches)).toEqual([0, 1, 2]);
    for (const [offset, batch] of batches.entries()) {
      const { chunks } = await rig.logs.get(ordersPartition).readStored(offset, 1, 3);
      // The broker has set the first 16 bytes.
      expect(Buffer.compare(chunks[0].subarray(16), batch.subarray(16))).toBe(0);
    }
  }));

test("a compacted topic checks the keys of a large batch, and later requests do not overtake it", () =>
  withBroker(machine(), new FakeController(topicRecords()), async (rig) => {
    await rig.commit({ kind: "topic-config", topicId: orders, key: "cleanup.policy", value: "compact" });
    const large = ["a", 3_000_000] as const;
    const batches = [
      compressed([large, ["b", 1]]),
      compressed([["c", 100]]),
      compressed([large, [null, 1]]),
      compressed([[null, 100]]),
    ];
    expect(await pipeline(rig, [...batches, compressed([["d", 100]])])).toEqual([
      0,
      2,
      expect.stringContaining("record 2 of 2 in the batch has no key"),
      expect.stringContaining("record 1 of 1 in the batch has no key"),
      3,
    ]);
  }));

test("a delayed request that throws fails alone, and leaves its partition open", async () => {
  const partition = {} as Partition;
  const requests = [
    delayWrite([partition], () => Promise.reject(new Error("bug"))),
    delayWrite([partition], async () => {}),
  ];
  expect((await Promise.allSettled(requests)).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
  expect(hasDelayedWrite(partition)).toBe(false);
});
