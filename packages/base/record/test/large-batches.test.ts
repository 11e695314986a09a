// Batches that decompress to more than a reader holds at once.

import { type Codec, type Compression, runAtOnce } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import {
  attributesOf,
  BatchBuilder,
  BatchFilter,
  checkCompressedRecords,
  codecOf,
  decompressedBytesMax,
  OversizedRecordError,
  type ProduceBounds,
  RecordReader,
  readRecords,
} from "../src/index.ts";

const mebibyte = 1_048_576;
const allCodecs = ["gzip", "snappy", "lz4", "zstd"] as const;
const bounds: ProduceBounds = {
  batchBytesMax: 8 * mebibyte,
  segmentBytesMax: 8 * mebibyte,
  timestampType: "CreateTime",
  timestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
  timestampAfterMaxMs: 1_000,
};

function batchOf(codec: Codec, sizes: readonly number[]): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1e9, bytesMax: 1e9 }, nodeCompression);
  for (const [index, size] of sizes.entries()) builder.append(5, null, new Uint8Array(size).fill(index));
  return builder.finish({ codec });
}

const sizesOf = (batch: Uint8Array, compression: Compression = nodeCompression) =>
  Array.from(readRecords(batch, 0, compression), ({ value }) => value!.length);

test.each(allCodecs)("records of any size are read from highly compressed %s, and stay intact", (codec) => {
  const sizes = [0, 2 * mebibyte, ...new Array(100).fill(20_000), 1];
  const records = [...readRecords(batchOf(codec, sizes), 0, nodeCompression)];
  expect(records.filter(({ offset, value }) => Buffer.alloc(sizes[offset], offset).equals(value!))).toHaveLength(
    sizes.length,
  );
});

test.each([1, 3, 200])("pieces of %i bytes may end anywhere in a record", (pieceBytes) => {
  const sizes = [0, 1, 70, 9_000, 3, 130];
  const compression: Compression = {
    ...nodeCompression,
    decompress: (codec, bytes) => nodeCompression.decompress(codec, bytes, 1),
    *decompressInPieces(codec, bytes) {
      const whole = nodeCompression.decompress(codec, bytes, mebibyte);
      for (let at = 0; at < whole.length; at += pieceBytes) yield whole.subarray(at, at + pieceBytes);
    },
  };
  expect(sizesOf(batchOf("zstd", sizes), compression)).toEqual(sizes);
});

test("a port without piecewise decompression reads the batch whole", () => {
  const { crc32c, compress, decompress } = nodeCompression;
  expect(sizesOf(batchOf("zstd", [2 * mebibyte, 1]), { crc32c, compress, decompress })).toEqual([2 * mebibyte, 1]);
});

test.each([
  [1, "bytes remain after its last record"],
  [3, "record 3 of 3 is malformed: the data ends before it"],
])("a large batch of two records that claims %i is reported", (count, message) => {
  const batch = batchOf("zstd", [2 * mebibyte, 1]);
  new DataView(batch.buffer).setInt32(57, count);
  const reader = new RecordReader(nodeCompression);
  reader.open(batch, 0, { verify: false });
  expect(() => runAtOnce(reader.scan(() => {}))).toThrow(message);
  expect(reader.next()).toBe(false);
});

test("a record above the limit is reported, and the next one is read", () => {
  const reader = new RecordReader(nodeCompression);
  reader.open(batchOf("zstd", [decompressedBytesMax, 7]));
  expect(() => reader.next()).toThrow(OversizedRecordError);
  expect([reader.next(), reader.offset, reader.value?.length, reader.next()]).toEqual([true, 1, 7, false]);
});

test("a scan decompresses little between yields, also inside a record", () => {
  const reader = new RecordReader(nodeCompression);
  reader.open(batchOf("zstd", [8 * mebibyte]));
  const progress = Array.from(
    reader.scan(() => {}),
    () => reader.decompressedBytes,
  );
  expect([progress[0], progress.at(-1)]).toEqual([0, 8 * mebibyte]);
  expect(Math.max(...progress.slice(1).map((bytes, at) => bytes - progress[at]!))).toBeLessThanOrEqual(mebibyte);
});

test.each(allCodecs)(
  "Produce stores ordinary %s unopened, and rejects a batch that decompresses past the limit",
  (codec) => {
    const check = (sizes: readonly number[]) =>
      checkCompressedRecords(batchOf(codec, sizes), bounds, false, 5, nodeCompression);
    expect(check([4 * mebibyte, 100])).toBeUndefined();
    expect(runAtOnce(check([32 * mebibyte, 32 * mebibyte])!)).toMatchObject({
      code: "MESSAGE_TOO_LARGE",
      message: expect.stringContaining("limit of 67108864"),
    });
  },
);

test("compaction keeps a highly compressed batch compressed", () => {
  const batch = batchOf("zstd", [3 * mebibyte, 1, 3 * mebibyte]);
  const reader = new RecordReader(nodeCompression);
  reader.open(batch);
  const filtered = runAtOnce(
    new BatchFilter(nodeCompression).filter(batch, reader, () => reader.offset > 0, undefined),
  );
  expect([codecOf(attributesOf(filtered, 0)), sizesOf(filtered)]).toEqual(["zstd", [1, 3 * mebibyte]]);
});
