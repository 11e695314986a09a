// Batches with a valid header but malformed records. The broker rejects those whose codec framing
// gives them away, and stores the others unopened. Timestamp lookups and consumers report these in
// bounded memory and continue past them.

import { gzipSync, zstdCompressSync } from "node:zlib";
import { connect, DamagedRecordsError } from "@varve/client";
import { DecompressionError, type ErrorCode, errorTable } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { batchOf, batchOfBytes, mutated } from "../../support/clients/batches.ts";
import { callNaively, type NaiveClients, onNaiveClients, recordNaively } from "../../support/clients/naive-client.ts";
import { eventually, onRealServer } from "../../support/processes/real-server.ts";

const timestampMs = 1_760_000_000_000;
const later = timestampMs + 1_000;
/** The bytes of one record "x" without time, key and headers: length, attributes, time, offset, key, value, headers. */
const record = Buffer.from([14, 0, 0, 0, 1, 2, 0x78, 0]);
const recordOf = (bytes: readonly number[]) => Buffer.from([bytes.length * 2, ...bytes]);

/** Each header's timestamp forces a timestamp lookup to decode the batch. */
const broken: readonly { readonly what: string; readonly batch: Buffer; readonly code: ErrorCode }[] = [
  {
    what: "three records in the compressed bytes of one",
    batch: batchOfBytes(Buffer.concat([record, Buffer.alloc(20)]), 3, "gzip"),
    code: "INVALID_RECORD",
  },
  {
    what: "bytes after the last record",
    batch: batchOfBytes(Buffer.concat([record, record]), 1),
    code: "INVALID_RECORD",
  },
  {
    what: "a record whose length overruns the batch",
    batch: batchOfBytes(Buffer.of(200, ...record.subarray(1)), 1),
    code: "INVALID_RECORD",
  },
  {
    what: "a record with a negative length",
    batch: batchOfBytes(Buffer.of(13, ...record.subarray(1)), 1),
    code: "INVALID_RECORD",
  },
  { what: "a key of length -2", batch: batchOfBytes(recordOf([0, 0, 0, 3, 2, 0x78, 0]), 1), code: "INVALID_RECORD" },
  {
    what: "2^31 - 1 headers in zero bytes",
    batch: batchOfBytes(recordOf([0, 0, 0, 1, 2, 0x78, 0xfe, 0xff, 0xff, 0xff, 0x0f]), 1),
    code: "INVALID_RECORD",
  },
  {
    what: "an offset beyond the batch's last",
    batch: batchOfBytes(recordOf([0, 0, 200, 1, 1, 2, 0x78, 0]), 1),
    code: "INVALID_RECORD",
  },
  { what: "an unterminated varint", batch: batchOfBytes(Buffer.alloc(20, 0xff), 1), code: "INVALID_RECORD" },
  {
    what: "64 MiB of zeros in 64 KiB of gzip",
    batch: bomb(1, gzipSync(Buffer.alloc(67_108_864))),
    code: "INVALID_RECORD",
  },
  {
    what: "64 MiB of zeros in 2 KiB of zstd",
    batch: bomb(4, zstdCompressSync(Buffer.alloc(67_108_864))),
    code: "INVALID_RECORD",
  },
];

const rejected: readonly { readonly what: string; readonly batch: Buffer }[] = [
  { what: "100,000 records in the compressed bytes of one", batch: batchOfBytes(record, 100_000, "gzip") },
  { what: "nothing at all, compressed", batch: batchOfBytes(Buffer.alloc(0), 1, "gzip") },
  ...(["gzip", "snappy", "lz4", "zstd"] as const).map((codec, index) => ({
    what: `noise under ${codec}`,
    batch: mutated(batchOfBytes(Buffer.alloc(100, 0xa7), 1), (bytes) => bytes.writeInt16BE(index + 1, 21)),
  })),
];

test.for(rejected)("$what: rejected when produced", ({ batch }) =>
  onRealServer((server) =>
    onNaiveClients(server.address, async ({ admin, data }) => {
      const { topics } = await callNaively(admin, "CreateTopics", { topics: [{ name: "orders" }] });
      const stream = data.Produce!();
      const { messages } = recordNaively(stream);
      stream.write({ correlation: 0, entries: [{ topicId: topics[0].topicId, partition: 0, batch }] });
      const acks = () => messages.flatMap((message) => message.answers);
      await eventually(() => acks().length === 1, "an ack");
      stream.end();
      expect(acks()[0].results[0].errorCode).toBe(errorTable.INVALID_RECORD.code);
    }),
  ),
);

function bomb(codec: number, payload: Buffer): Buffer {
  return mutated(batchOfBytes(payload, 1_000), (bytes) => bytes.writeInt16BE(codec, 21));
}

function withTime(batch: Buffer): Buffer {
  return mutated(batch, (bytes) => {
    bytes.writeBigInt64BE(BigInt(timestampMs), 27);
    bytes.writeBigInt64BE(BigInt(timestampMs), 35);
  });
}

/** Stores the malformed batch between two valid ones in `orders`. @returns the offset after it. */
async function store(
  { admin, data }: NaiveClients,
  batch: Buffer,
): Promise<{ readonly topicId: Buffer; readonly resumeAt: number }> {
  const created = await callNaively(admin, "CreateTopics", { topics: [{ name: "orders" }] });
  const topicId: Buffer = created.topics[0].topicId;
  const stream = data.Produce!();
  const { messages } = recordNaively(stream);
  const before = batchOf(["before"], { timestampMs: timestampMs - 1_000 });
  for (const [index, one] of [before, withTime(batch), batchOf(["after"], { timestampMs: later })].entries()) {
    stream.write({ correlation: index, entries: [{ topicId, partition: 0, batch: one }] });
  }
  const acks = () => messages.flatMap((message) => message.answers);
  await eventually(() => acks().length === 3, "three acks");
  stream.end();
  expect(acks().map(({ results }) => results[0].errorCode)).toEqual([0, 0, 0]);
  return { topicId, resumeAt: acks()[2].results[0].baseOffset };
}

test.for(broken)("$what: stored, reported when decoded, and skipped", ({ batch, code }) =>
  onRealServer((server) =>
    onNaiveClients(server.address, async (clients) => {
      const { topicId, resumeAt } = await store(clients, batch);
      const heldBefore = process.memoryUsage().arrayBuffers;

      const lookUp = async (time: number) => {
        const entries = [{ topicId, partition: 0, timestampMs: time }];
        return (await callNaively(clients.admin, "ListOffsets", { entries })).results[0];
      };
      // The lookup returns the malformed batch, because only a consumer can skip it.
      expect(await lookUp(timestampMs)).toMatchObject({ error: null, offset: 1 });
      expect(await lookUp(later)).toMatchObject({ error: null, offset: resumeAt });

      await using varve = await connect(server.address);
      const reported: DamagedRecordsError[] = [];
      const read: string[] = [];
      const onDamaged = (error: DamagedRecordsError) => {
        reported.push(error);
        return "skip" as const;
      };
      for await (const one of varve.consume("orders", { from: "earliest", until: "end", onDamaged }))
        read.push(one.text());
      expect(read.filter((value) => value !== "x")).toEqual(["before", "after"]);
      expect(reported).toHaveLength(1);
      expect(reported[0]).toMatchObject({ code, topic: "orders", partition: 0, resumeAt });
      expect(reported[0]!.from).toBeLessThan(resumeAt);

      const throwing = async () => {
        for await (const one of varve.consume("orders", { from: "earliest", until: "end" }))
          expect(one.text()).not.toBe("after");
      };
      await expect(throwing()).rejects.toThrow(DamagedRecordsError);
      // A bomb decompresses to 64 MiB; memory use must stay far below that.
      expect(process.memoryUsage().arrayBuffers - heldBefore).toBeLessThan(33_554_432);
    }),
  ),
);

/** A zstd frame with a window of 2^`log` bytes, which holds `content` uncompressed. Source: RFC 8878, 3.1.1. */
function zstdFrame(log: number, content: Uint8Array): Buffer {
  const block = (content.length << 3) | 1;
  return Buffer.concat([
    Buffer.of(0x28, 0xb5, 0x2f, 0xfd, 0, (log - 10) << 3, block & 255, block >> 8, block >> 16),
    content,
  ]);
}

test("a 128 MiB zstd window, which Kafka clients may write, is accepted, and a larger one is rejected", () => {
  const open = (log: number) => nodeCompression.decompress("zstd", zstdFrame(log, record), 1_000);
  expect(Buffer.compare(open(27), record)).toBe(0);
  expect(() => open(28)).toThrow(DecompressionError);
});
