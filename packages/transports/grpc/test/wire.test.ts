// Protobuf number edge cases and the topic id cache.

import { TopicIds, topicIdsCachedMax, uuidToText } from "@varve/model";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { expect, test } from "vitest";
import { WireReader } from "../src/wire/wire-reader.ts";
import { attachedBytesMin, WireWriter } from "../src/wire/wire-writer.ts";
import { sent } from "./contract.ts";

test("an int64 is written as protobufjs writes it and read back, over all safe integers", async () => {
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.maxSafeInteger(),
        fc.integer(),
        fc.constantFrom(0, -1, 2 ** 32, -(2 ** 32), 2 ** 53 - 1, -(2 ** 53 - 1)),
      ),
      (value) => {
        const writer = new WireWriter();
        writer.int64(undefined, value);
        const bytes = sent(writer.finish().message);
        expect(bytes).toEqual(new Uint8Array(new protobuf.Writer().int64(value).finish()));
        expect(new WireReader(bytes).int64()).toBe(value);
      },
    ),
  );
});

test("32-bit numbers are written as protobufjs writes them and read back", async () => {
  await fc.assert(
    fc.property(fc.integer(), fc.nat(0xffff_ffff), (signed, unsigned) => {
      const writer = new WireWriter();
      writer.int64(undefined, signed);
      writer.uint32(8, unsigned);
      const bytes = sent(writer.finish().message);
      expect(bytes).toEqual(new Uint8Array(new protobuf.Writer().int32(signed).uint32(8).uint32(unsigned).finish()));
      const reader = new WireReader(bytes);
      expect([reader.int32(), reader.tag(), reader.uint32(), reader.more]).toEqual([signed, 8, unsigned, false]);
    }),
  );
});

test("nested messages get the lengths that protobufjs gives them, whether their bytes are copied or attached", async () => {
  const length = fc.oneof(fc.nat(140), fc.constantFrom(attachedBytesMin - 1, attachedBytesMin, 16_380, 70_000));
  const { message: messages } = fc.letrec((tie) => ({
    message: fc.array(fc.oneof({ maxDepth: 3 }, length, tie("message")), { maxLength: 4 }),
  }));
  await fc.assert(
    fc.property(messages, (message) => {
      const [ours, theirs] = [new WireWriter(), new protobuf.Writer()];
      const write = (fields: unknown[]) => {
        for (const field of fields) {
          if (typeof field === "number") {
            const bytes = new Uint8Array(field).fill(field % 251);
            ours.attach(10, [bytes]);
            theirs.uint32(10).bytes(bytes);
            continue;
          }
          const start = ours.enter(18);
          theirs.uint32(18).fork();
          write(field as unknown[]);
          ours.leave(start);
          theirs.ldelim();
        }
      };
      write(message);
      const [encoded, expected] = [ours.finish(), theirs.finish()];
      expect(Buffer.compare(sent(encoded.message), expected)).toBe(0);
      expect(encoded.byteLength).toBe(expected.length);
    }),
  );
});

/** What any other implementation writes, over all 64 bits. */
function varint(value: bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Uint8Array.from([...bytes, Number(rest)]);
}

test("a 64-bit number outside the safe range reads as NaN", () => {
  const int64 = (value: bigint) => new WireReader(varint(value)).int64();
  expect(int64(2n ** 53n - 1n)).toBe(2 ** 53 - 1);
  expect(int64(2n ** 53n)).toBeNaN();
  expect(int64(2n ** 63n - 1n)).toBeNaN();
  expect(int64(1n - 2n ** 53n)).toBe(1 - 2 ** 53);
  expect(int64(-(2n ** 53n))).toBeNaN();
  expect(int64(-(2n ** 63n))).toBeNaN();
  expect(new WireReader(varint(2n ** 64n - 1n)).uint64()).toBeNaN();
});

test.for([
  { name: "a number of eleven bytes", bytes: [...Array<number>(10).fill(0x80), 0] },
  { name: "a truncated number", bytes: [0x80] },
  { name: "no bytes where a number must be", bytes: [] },
])("$name is rejected", ({ bytes }) => {
  expect(() => new WireReader(Uint8Array.from(bytes)).uint64()).toThrow(/not a protobuf message/);
});

test.for([
  { name: "field number 0", bytes: [0] },
  { name: "a tag beyond 32 bits", bytes: [0xff, 0xff, 0xff, 0xff, 0x1f, 0] },
])("$name is rejected", ({ bytes }) => {
  expect(() => new WireReader(Uint8Array.from(bytes)).tag()).toThrow(/a field without a number/);
});

test.for([
  { name: "a length past the end", bytes: [10, 5, 1, 2] },
  { name: "wire type 6", bytes: [14] },
  { name: "wire type 7", bytes: [15] },
  { name: "the end of a group that was not begun", bytes: [12] },
  { name: "a group without an end", bytes: [11, 8, 1] },
  { name: "a fixed64 of four bytes", bytes: [9, 1, 2, 3, 4] },
])("$name is rejected when the field is skipped", ({ bytes }) => {
  const reader = new WireReader(Uint8Array.from(bytes));
  const tag = reader.tag();
  expect(() => reader.skip(tag)).toThrow(/not a protobuf message/);
});

test("a message inside a message cannot read past its own end", () => {
  const reader = new WireReader(Uint8Array.of(10, 2, 18, 3, 1, 2, 3));
  reader.tag();
  reader.enter();
  reader.tag();
  expect(() => reader.bytes()).toThrow(/a length of 3 where 0 bytes are left/);
});

test("topic ids round-trip with and without a cache hit", () => {
  const ids = new TopicIds();
  for (let index = 0; index < 3 * topicIdsCachedMax; index += 1) {
    const bytes = new Uint8Array(16).fill(index & 255);
    bytes[0] = index >> 8;
    const text = ids.text(bytes)!;
    expect(text).toBe(uuidToText(bytes));
    expect(ids.text(bytes)).toBe(text);
    expect(ids.bytes(text)).toEqual(bytes);
  }
  expect(ids.text(new Uint8Array(15))).toBeUndefined();
});
