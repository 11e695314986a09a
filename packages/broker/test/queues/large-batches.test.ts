// Batches that take far more memory when they are decoded than in the log.

import { gzipSync } from "node:zlib";
import { BatchBuilder, batchHeaderBytes, batchLengthOffsetBytes, stampChecksum } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { readCommittedRecords } from "../../src/queues/committed-records.ts";
import { jobHeadersMax } from "../../src/queues/limits.ts";
import { withQueues } from "./queue-rig.ts";

/** Compresses as a Kafka producer does, without a limit on the ratio. */
function gzipped(value: string, timestampMs: number): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1e8, bytesMax: 1e8 }, nodeCompression);
  builder.append(timestampMs, null, value);
  const plain = builder.finish();
  const batch = Buffer.concat([plain.subarray(0, batchHeaderBytes), gzipSync(plain.subarray(batchHeaderBytes))]);
  batch.writeInt32BE(batch.length - batchLengthOffsetBytes, 8);
  batch.writeInt16BE(1, 21);
  stampChecksum(batch, 0, nodeCompression);
  return batch;
}

test("a queue delivers a batch that is compressed as much as a consumer accepts", () =>
  withQueues(async (rig) => {
    const document = Array.from({ length: 10_000 }, (_, id) => JSON.stringify({ id, note: "n".repeat(200) })).join("\n");
    await rig.sendBatch(gzipped(document, rig.clock.wallMs()));
    expect((await rig.values()).map(({ length }) => length)).toEqual([document.length]);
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
    expect(first.records.length).toBe(first.nextOffset);
    const offsets: number[] = [];
    for (let round = 0; round < 6; round += 1) offsets.push(...(await rig.acquire({ maxRecords: 10_000 })).map(({ offset }) => offset));
    expect([offsets.length, offsets.every((offset, at) => offset === at)]).toEqual([count, true]);
  }));
