// Replica checksums and their paging.

import { toOffset } from "@varve/model";
import { expect, test } from "vitest";
import { checksumBytesMax } from "../src/handlers/checksum-records.ts";
import {
  batchOf,
  brokerId,
  machine,
  orders,
  ordersPartition,
  type Rig,
  signal,
  topicId,
  topicRecords,
  withBroker,
} from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

const withTopic = (script: (rig: Rig) => Promise<void>) =>
  withBroker(machine(), new FakeController(topicRecords()), script);
const range = (from: number, below: number, id = ordersPartition) => ({
  id,
  from: toOffset(from),
  below: toOffset(below),
});

async function write({ broker }: Rig, ...values: readonly string[]): Promise<void> {
  for (const value of values) {
    const entries = [{ id: { topicId: orders, partition: 0 }, leaderEpoch: undefined, batch: batchOf([value]) }];
    expect(await broker.api(0).produce({ acks: "all", timeoutMs: 10_000, entries }, signal)).toMatchObject([
      { kind: "stored" },
    ]);
  }
}

test("a checksum depends only on the range's batches", () =>
  withTopic(async (rig) => {
    await write(rig, "a", "b", "c");
    const sum = (from: number, below: number) =>
      rig.broker.api(0).checksumRecords(brokerId, range(from, below), signal);
    const [all, again, front, back] = [await sum(0, 3), await sum(0, 3), await sum(0, 2), await sum(1, 3)];
    expect(again).toEqual(all);
    expect(front.nextOffset).toBe(2);
    expect(new Set([all, front, back].map(({ checksum }) => checksum)).size).toBe(3);
    expect(await sum(3, 9)).toEqual({ checksum: 0, nextOffset: 3, byteLength: 0 });
  }));

test("a long range is paged", () =>
  withTopic(async (rig) => {
    const value = "x".repeat(900_000);
    const count = Math.ceil(checksumBytesMax / value.length);
    await write(rig, ...Array.from({ length: count }, () => value));
    const first = await rig.broker.api(0).checksumRecords(brokerId, range(0, count), signal);
    expect(first.byteLength).toBeLessThanOrEqual(checksumBytesMax);
    expect(first.nextOffset).toBeLessThan(count);
    const rest = await rig.broker.api(0).checksumRecords(brokerId, range(first.nextOffset, count), signal);
    expect(rest.nextOffset).toBe(count);
  }));

test("rejects the wrong broker, a missing partition and an offset past the end", () =>
  withTopic(async (rig) => {
    await write(rig, "a");
    const ask = (nodeId: number, ...asked: Parameters<typeof range>) =>
      rig.broker.api(0).checksumRecords(nodeId, range(...asked), signal);
    await expect(ask(2, 0, 1)).rejects.toMatchObject({ code: "INVALID_REQUEST" });
    await expect(ask(brokerId, 0, 1, { topicId: topicId(99), partition: 0 })).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_ID",
    });
    await expect(ask(brokerId, 5, 9)).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
  }));
