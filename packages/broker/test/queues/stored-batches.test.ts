// Which batches an acquire response carries as they are stored, and which it encodes again.

import { attributesOf, BatchBuilder, batchSize, codecOf, readRecords, stampChecksum } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { JobBatches } from "../../src/queues/delivery/job-batches.ts";
import { readCommittedRecords } from "../../src/queues/records/committed-records.ts";
import { orders, signal } from "../broker-rig.ts";
import { withQueues } from "./queue-rig.ts";

const jobs = (count: number) => new Array(count).fill("x".repeat(1_000));
const offsets = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, at) => first + at);

function batchesOf(chunks: readonly Uint8Array[]) {
  const batches = [];
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      const records = [...readRecords(chunk, at, nodeCompression)];
      batches.push({ codec: codecOf(attributesOf(chunk, at)), offsets: records.map(({ offset }) => offset) });
    }
  }
  return batches;
}

async function acquire(rig, request) {
  const defaults = { groupId: "g", memberId: "a", from: "earliest", maxBytes: 1e6, maxWaitMs: 0 };
  const partitions = [{ topicId: orders, partition: 0 }];
  const [{ value }] = await rig.api.acquire({ ...defaults, partitions, ...request }, signal);
  const acquired = value.ranges.flatMap(({ firstOffset, lastOffset }) => offsets(firstOffset, lastOffset));
  return { acquired, batches: batchesOf(value.chunks) };
}

test.each([
  ["most of it, and accepts its codec", { maxRecords: 8, storedCodecs: ["gzip"] }, "gzip", 9],
  ["little of it", { maxRecords: 2, storedCodecs: ["gzip"] }, "none", 1],
  ["most of it, and accepts another codec", { maxRecords: 8, storedCodecs: ["none"] }, "none", 7],
  ["most of it, and does not opt in", { maxRecords: 8 }, "none", 7],
])("the batch for a worker that acquires %s", (_, request, codec, lastSent) =>
  withQueues(async (rig) => {
    await rig.send(jobs(10), { codec: "gzip" });
    expect(await acquire(rig, request)).toEqual({
      acquired: offsets(0, request.maxRecords - 1),
      batches: [{ codec, offsets: offsets(0, lastSent) }],
    });
  }),
);

test("stored and encoded batches follow each other in offset order", () =>
  withQueues(async (rig) => {
    for (let batch = 0; batch < 4; batch += 1) await rig.send(jobs(10));
    await acquire(rig, { maxRecords: 8 });
    const { batches } = await acquire(rig, { maxRecords: 24, storedCodecs: ["none"] });
    expect(batches.map((batch) => batch.offsets)).toEqual([[8, 9], offsets(10, 19), offsets(20, 29), [30, 31]]);
  }));

test("the records that were not acquired never take a response above maxBytes", () =>
  withQueues(async (rig) => {
    await rig.send(jobs(10));
    const { batches } = await acquire(rig, { maxRecords: 10, maxBytes: 8_500, storedCodecs: ["none"] });
    expect(batches).toEqual([{ codec: "none", offsets: offsets(0, 7) }]);
  }));

test("a batch whose jobs come from two reads is not sent twice", () =>
  withQueues(async (rig) => {
    await rig.send(jobs(10));
    const { partition } = rig;
    const read = async () =>
      (await readCommittedRecords(partition, partition.led().leadership, 0, nodeCompression)).runs.flatMap((run) =>
        run.split(),
      );
    const [one, other] = [await read(), await read()];
    for (const split of [1, 9]) {
      const records = [...one.slice(0, split), ...other.slice(split)];
      const chunks = new JobBatches(nodeCompression, ["none"], 1e6).chunksOf([{ recordRuns: records }], 0);
      expect(batchesOf(chunks)).toEqual([{ codec: "none", offsets: offsets(0, 9) }]);
    }
  }));

test("a batch with a malformed record is never sent as it is stored", () =>
  withQueues(async (rig) => {
    const builder = new BatchBuilder({ bytesTarget: 1e6, bytesMax: 1e6 }, nodeCompression);
    for (const value of [...jobs(9), ""]) builder.append(rig.clock.wallMs(), null, value);
    const batch = builder.finish();
    // The last record now claims a header.
    batch[batch.length - 1] = 2;
    stampChecksum(batch, 0, nodeCompression);
    await rig.appendUnchecked(batch);
    expect(await acquire(rig, { maxRecords: 10, storedCodecs: ["none"] })).toEqual({
      acquired: offsets(0, 8),
      batches: [{ codec: "none", offsets: offsets(0, 8) }],
    });
  }));

test("a job of a whole batch is read again when it returns, and is sent alone", () =>
  withQueues(async (rig) => {
    await rig.send(jobs(100));
    await acquire(rig, { maxRecords: 100, storedCodecs: ["none"] });
    await rig.ack(40, "release");
    expect(await acquire(rig, { maxRecords: 100, storedCodecs: ["none"] })).toEqual({
      acquired: [40],
      batches: [{ codec: "none", offsets: [40] }],
    });
  }));
