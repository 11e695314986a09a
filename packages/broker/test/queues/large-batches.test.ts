// Batches that take far more memory when they are decoded than in the log.

import type { Codec } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { jobHeadersMax } from "../../src/queues/limits.ts";
import { readCommittedRecords } from "../../src/queues/records/committed-records.ts";
import { RecordRun } from "../../src/queues/records/record-run.ts";
import { withQueues } from "./queue-rig.ts";

const mebibyte = 1_048_576;

function compressed(codec: Codec, sizes: readonly number[], timestampMs: number): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1e9, bytesMax: 1e9 }, nodeCompression);
  for (const size of sizes) builder.append(timestampMs, null, new Uint8Array(size));
  return builder.finish({ codec });
}

test.each(["gzip", "snappy", "lz4", "zstd"] as const)(
  "a queue delivers a batch however well %s compresses it",
  (codec) =>
    withQueues(async (rig) => {
      await rig.sendBatch(compressed(codec, [2_000_000, 1], rig.clock.wallMs()));
      expect((await rig.values({ maxBytes: 3e6 })).map(({ length }) => length)).toEqual([2_000_000, 1]);
    }),
);

test("a stored batch above the produce limit is read in bounded parts, and an unreadable record is dead-lettered", () =>
  withQueues(async (rig) => {
    await rig.configure({ "errors.deadletterqueue.topic.name": "dlq" });
    const sizes = [...new Array(20).fill(mebibyte), 64 * mebibyte, 5];
    await rig.appendUnchecked(compressed("zstd", sizes, rig.clock.wallMs()));
    const { partition } = rig;
    const first = await readCommittedRecords(partition, partition.led().leadership, 0, nodeCompression);
    expect([first.nextOffset, Math.floor(first.bytes / mebibyte)]).toEqual([16, 16]);
    const lengths: number[] = [];
    for (let round = 0; round < 12; round += 1)
      lengths.push(...(await rig.values({ maxBytes: 4e6, maxWaitMs: 100 })).map(({ length }) => length));
    expect(lengths).toEqual(sizes.toSpliced(20, 1));
    const errors = (await rig.deadLetters()).map(({ headers }) => headers["varve.dlq.error"]);
    expect(errors).toEqual([expect.stringMatching(/record at offset 20 decompresses to \d+ bytes/)]);
  }));

test("a record with too many headers is dead-lettered without them", () =>
  withQueues(async (rig) => {
    await rig.configure({ "errors.deadletterqueue.topic.name": "dlq" });
    const headers = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, at) => [`h${at}`, ""]));
    await rig.send([
      { value: "too many", headers: headers(jobHeadersMax + 1) },
      { value: "most", headers: headers(jobHeadersMax) },
    ]);
    expect(await rig.values()).toEqual(["most"]);
    await rig.sleep(1_000);
    const [letter] = await rig.deadLetters();
    expect([letter.value, letter.headers.h0]).toEqual(["too many", undefined]);
    expect(letter.headers["varve.dlq.error"]).toMatch("10001 headers");
  }));

test("a batch of very many records is decoded in parts, and each is delivered once", () =>
  withQueues(async (rig) => {
    const count = 45_000;
    await rig.configure({ "share.partition.max.record.locks": count + 1 });
    await rig.send(new Array(count).fill(""));
    const { partition } = rig;
    const first = await readCommittedRecords(partition, partition.led().leadership, 0, nodeCompression);
    expect(first.nextOffset).toBeLessThan(count);
    expect(first.runs.reduce((sum, run) => sum + run.count, 0)).toBe(first.nextOffset);
    const offsets: number[] = [];
    for (let round = 0; round < 6; round += 1)
      offsets.push(...(await rig.acquire({ maxRecords: 10_000 })).map(({ offset }) => offset));
    expect([offsets.length, offsets.every((offset, at) => offset === at)]).toEqual([count, true]);
  }));

test("a read decodes only the selected records, also of a batch that is decompressed in pieces", () =>
  withQueues(async (rig) => {
    const sizes = Array.from({ length: 40 }, (_, at) => 100_000 + at);
    await rig.sendBatch(compressed("zstd", sizes, rig.clock.wallMs()));
    const { partition } = rig;
    const { leadership } = partition.led();
    const offsets = [2, 3, 10, 11, 25, 39];
    const read = await readCommittedRecords(partition, leadership, 10, nodeCompression, undefined, 1, () => offsets);
    const records = RecordRun.copyAll(read.runs).flatMap((run) => run.split().map((one) => one.record()));
    expect(records.map(({ offset }) => offset)).toEqual(offsets);
    expect(records.map(({ value }) => value.length)).toEqual(offsets.map((offset) => sizes[offset]));
  }));
