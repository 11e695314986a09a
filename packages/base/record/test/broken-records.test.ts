// Compares the reader with Kafka's on malformed batches. The tables explain each difference.

import { ClusterError, type Compression } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { describe, expect, test } from "vitest";
import { RecordReader, readRecords, walkBatches } from "../src/index.ts";
import { fromHex, type InvalidLine, lines } from "./golden.ts";

const invalid = lines<InvalidLine>("invalid");

/** Cases that only Varve rejects: the message and the reason. `*` matches any suffix. */
const stricter: ReadonlyMap<string, readonly [message: RegExp, why: string]> = new Map([
  ["magic/real-*", [/has magic [01]; only 2 is stored/, "formats before magic 2 are not read"]],
  ["count/0", [/it claims no record in 63 bytes/, "the records would vanish without a word"]],
  ["last-offset-delta/-1", [/has offsets 0 to -1/, "the batch would end before it begins"]],
  [
    "last-offset-delta/0",
    [/record 2 of 3 is malformed: its offset is 1/, "the record lies past the batch's last offset"],
  ],
  [
    "last-offset-delta/1",
    [/record 3 of 3 is malformed: its offset is 2/, "the record lies past the batch's last offset"],
  ],
  [
    "offset-delta/wrong-order-*",
    [/record 3 of 3 is malformed: its offset is 1/, "a consumer's position must never go back"],
  ],
  [
    "offset-delta/all-zero-*",
    [/record 2 of 3 is malformed: its offset is 0/, "a consumer's position must always advance"],
  ],
  [
    "offset-delta/negative-*",
    [/record 2 of 3 is malformed: its offset is -1/, "a consumer's position must never go back"],
  ],
  ["record/key-minus-two-*", [/its key has length -2/, "-1 is the only length that means null"]],
  ["record/value-minus-two-*", [/its value has length -2/, "-1 is the only length that means null"]],
  ["time/delta-overflow-*", [/its timestamp is outside ±\(2\^53 - 1\) ms/, "Kafka lets the sum wrap around"]],
  ["payload/garbage-behind-gzip", [/do not decompress: gzip/, "the payload is one stream and nothing else"]],
  [
    "payload/garbage-behind-lz4",
    [/do not decompress: lz4 frame: 5 trailing bytes/, "the payload is one frame and nothing else"],
  ],
  ["bomb/zstd", [/record at offset 0 decompresses to \d+ bytes; the limit is 67108864/, "memory is bounded"]],
  ["bomb/gzip", [/record at offset 0 decompresses to \d+ bytes; the limit is 67108864/, "memory is bounded"]],
]);

/** Cases that only Kafka rejects, and the reason. */
const laxer: ReadonlyMap<string, string> = new Map([
  ["length/2147483647", "any claimed length past the end means a truncated batch; Kafka's iterator throws on this one"],
]);

function strictness(id: string): readonly [RegExp, string] | undefined {
  for (const [pattern, entry] of stricter) {
    if (pattern.endsWith("*") ? id.startsWith(pattern.slice(0, -1)) : id === pattern) return entry;
  }
  return undefined;
}

/** Walks and reads everything, as a consumer does. @returns why that stopped; undefined when nothing is wrong. */
function rejection(
  bytes: Uint8Array,
  compression: Compression = nodeCompression,
): { readonly code: string; readonly message: string } | undefined {
  const found: number[] = [];
  const end = walkBatches(bytes, (at) => found.push(at));
  try {
    for (const at of found)
      for (const record of readRecords(bytes, at, compression)) expect(record.offset).toBeGreaterThanOrEqual(0);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { code: error.code, message: error.message };
  }
  return end.kind === "damaged" ? { code: "damaged", message: end.message } : undefined;
}

const lineOf = (id: string): Uint8Array => fromHex(invalid.find((line) => line.id === id)!.hex);

describe("broken bytes", () => {
  test.each(invalid)("$id: $note", (line) => {
    const { iterate, ensureValid, read } = line.kafka;
    const kafkaRejects = !(iterate.ok && ensureValid.ok && read.ok);
    const verdict = rejection(fromHex(line.hex));
    const entry = strictness(line.id);
    if (entry !== undefined) {
      expect({ id: line.id, kafkaRejects }).toEqual({ id: line.id, kafkaRejects: false });
      expect(verdict?.message).toMatch(entry[0]);
    } else {
      expect(verdict !== undefined).toBe(kafkaRejects && !laxer.has(line.id));
    }
  });
});

describe("error messages", () => {
  test.each([
    ["crc/flip-byte-30", "CORRUPT_MESSAGE", "the batch at byte 0 does not match its checksum 0x59d19c05"],
    ["count/2147483647", "INVALID_RECORD", "the batch at offsets 0 to 2: it claims 2147483647 records in 63 bytes"],
    ["count/2", "INVALID_RECORD", "the batch at offsets 0 to 2: 21 bytes remain after its last record"],
    [
      "record/headers-huge-gzip",
      "INVALID_RECORD",
      "record 1 of 1 is malformed: it claims 2147483647 headers in 0 bytes",
    ],
    ["record/length-too-long-none", "INVALID_RECORD", "record 1 of 1 is malformed: its length is 9, 8 bytes are left"],
    ["attributes/codec-6", "UNSUPPORTED_COMPRESSION_TYPE", "codec 6 is not one of none, gzip, snappy, lz4, zstd"],
    ["payload/cut-one-zstd", "INVALID_RECORD", "its records do not decompress: zstd: unexpected end of file"],
    ["buffer/second-crc", "CORRUPT_MESSAGE", "the batch at byte 124 does not match its checksum 0x59d19c05"],
  ])("%s is %s", (id, code, message) => {
    const verdict = rejection(lineOf(id));
    expect(verdict?.code).toBe(code);
    expect(verdict?.message).toContain(message);
  });

  test("the records before a broken one are read, then the reader stops for good, and the next batch is read whole", () => {
    const reader = new RecordReader(nodeCompression);
    const offsets: number[] = [];
    reader.open(lineOf("offset-delta/wrong-order-none"));
    expect(() => {
      while (reader.next()) offsets.push(reader.offset);
    }).toThrow(ClusterError);
    expect(offsets).toEqual([0, 2]);
    expect(reader.next()).toBe(false);

    reader.open(lineOf("control-case/valid"));
    while (reader.next()) offsets.push(reader.offset);
    expect(offsets).toEqual([0, 2, 0, 1, 2]);
  });

  test("after a batch that cannot be opened the reader holds no record", () => {
    const reader = new RecordReader(nodeCompression);
    reader.open(lineOf("control-case/valid"));
    expect(() => reader.open(lineOf("payload/random-lz4"))).toThrow(ClusterError);
    expect(reader.recordCount).toBe(0);
    expect(reader.next()).toBe(false);
  });
});
