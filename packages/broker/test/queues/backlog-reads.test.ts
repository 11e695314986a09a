// How often a backlog is read, and that its pooled buffers outlast their users. Tests overwrite a released buffer.

import { queueHeaders } from "@varve/model";
import { batchSize, readRecords } from "@varve/record";
import { releaseAll } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { Random } from "@varve/sim";
import { expect, test, vi } from "vitest";
import { orders, signal } from "../broker-rig.ts";
import { withJobs } from "./queue-rig.ts";

const valueAt = (offset: number) => String(offset).padEnd(1_000, ".");

async function fill(rig, batches: number, length: number, partition = 0) {
  for (let first = 0; first < batches * length; first += length)
    await rig.send(
      Array.from({ length }, (_, at) => valueAt(first + at)),
      { partition },
    );
}

async function acquire(rig, request) {
  const defaults = {
    groupId: "g",
    memberId: "a",
    from: "earliest",
    maxBytes: 4e6,
    maxWaitMs: 0,
    storedCodecs: ["none"],
  };
  const [{ value }] = await rig.api.acquire(
    { ...defaults, partitions: [{ topicId: orders, partition: 0 }], ...request },
    signal,
  );
  return value;
}

/** Verifies each batch's checksum. */
function valuesIn(chunks: readonly Uint8Array[]): Map<number, string> {
  const bytes = Buffer.concat(chunks);
  const values = new Map();
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at))
    for (const { offset, value } of readRecords(bytes, at, nodeCompression))
      values.set(offset, String(Buffer.from(value)));
  return values;
}

test("a backlog without priorities is not searched, and a later urgent job still overtakes it", () =>
  withJobs(async (rig) => {
    await fill(rig, 20, 100);
    const reads = vi.spyOn(rig.partition, "readCommitted");
    expect(await rig.values({ maxRecords: 1 })).toEqual([valueAt(0)]);
    expect(reads).toHaveBeenCalledOnce();
    for (const codec of ["none", "gzip"]) {
      await rig.send(["plain".repeat(100), { value: codec, headers: { [queueHeaders.priority]: 1 } }], { codec });
      await fill(rig, 5, 100);
      expect(await rig.values({ maxRecords: 1 })).toEqual([codec]);
    }
  }));

test.each([false, true])("with splitsBatches=%s, a part of a batch is a valid batch", (splitsBatches) =>
  withJobs(async (rig) => {
    await fill(rig, 1, 100);
    await acquire(rig, { maxRecords: 10 });
    const { chunks } = await acquire(rig, { maxRecords: 30, splitsBatches });
    expect(chunks).toHaveLength(splitsBatches ? 2 : 1);
    expect([...valuesIn(chunks)]).toEqual(Array.from({ length: 30 }, (_, at) => [10 + at, valueAt(10 + at)]));
  }),
);

test("a buffer returns to the pool once its jobs are delivered and the response is released", () =>
  withJobs(async (rig) => {
    await fill(rig, 4, 10);
    const { chunks } = await acquire(rig, { maxRecords: 40 });
    expect(valuesIn(chunks).size).toBe(40);
    releaseAll(chunks);
    expect(Buffer.concat(chunks).includes(valueAt(0))).toBe(false);
  }));

test("a large response ends with a whole batch if that costs it few jobs", () =>
  withJobs(async (rig) => {
    await fill(rig, 20, 100);
    expect((await acquire(rig, { maxRecords: 720, concurrency: 1 })).ranges).toMatchObject([{ lastOffset: 699 }]);
    expect((await acquire(rig, { maxRecords: 320, concurrency: 1 })).ranges).toMatchObject([{ lastOffset: 1_019 }]);
    expect((await acquire(rig, { maxRecords: 700 })).ranges).toMatchObject([{ lastOffset: 1_719 }]);
  }));

test("large requests take turns among the partitions", () =>
  withJobs(async (rig) => {
    for (const partition of [0, 1]) await fill(rig, 6, 100, partition);
    const served = [];
    while (served.length < 4) {
      const jobs = await rig.acquire({ partitions: [0, 1], maxRecords: 300 });
      served.push([...new Set(jobs.map(({ partition }) => partition))]);
    }
    expect(served).toEqual([[0], [1], [0], [1]]);
  }, 2));

test.each([1, 2, 3])("with seed %i, concurrent workers and dead letters get intact records", (seed) =>
  withJobs(async (rig) => {
    const random = new Random(seed);
    await rig.configure({ "errors.deadletterqueue.topic.name": "dlq" });
    await fill(rig, 30, 40);
    const ended = { accept: [], reject: [], return: [] };
    async function work(memberId: string) {
      for (;;) {
        const form = random.pick([{ storedCodecs: undefined }, { splitsBatches: true }, {}]);
        const { ranges, chunks } = await acquire(rig, { memberId, maxRecords: random.pick([1, 20, 70, 300]), ...form });
        if (ranges.length === 0) return;
        // A slow socket holds its response until after the acks, which evict the records.
        const offsets = [];
        for (const { firstOffset, lastOffset } of ranges) {
          const kind = random.pick(["accept", "reject", "return"]);
          expect(await rig.ack(firstOffset, kind, { memberId, lastOffset })).toBeUndefined();
          for (let offset = firstOffset; offset <= lastOffset; offset++) {
            offsets.push(offset);
            ended[kind].push(offset);
          }
        }
        const values = valuesIn(chunks);
        expect(offsets.filter((offset) => values.get(offset) !== valueAt(offset))).toEqual([]);
        releaseAll(chunks);
      }
    }
    await Promise.all(["a", "b", "c", "d"].map(work));
    await rig.sleep(5_000);
    expect(new Set([...ended.accept, ...ended.reject]).size).toBe(1_200);
    expect((await rig.deadLetters()).map(({ value }) => value).sort()).toEqual(ended.reject.map(valueAt).sort());
  }),
);
