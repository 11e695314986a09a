// Outputs that share a writer's buffer, and the encodings that replace a DataView.

import { expect, test } from "vitest";
import { ByteWriter, uuidToText } from "../src/index.ts";

test("an output is unchanged by later ones, also when they outgrow the buffer", () => {
  const writer = new ByteWriter(16);
  const expected = Array.from({ length: 40 }, (_, length) => new Uint8Array(length).fill(length));
  const outputs = expected.map((bytes) => {
    writer.restart();
    for (const byte of bytes) writer.int8(byte);
    return writer.view();
  });
  expect(outputs).toEqual(expected);
});

test("a restart discards an output that failed halfway", () => {
  const writer = new ByteWriter();
  writer.int32(7);
  expect(() => writer.long(0.5)).toThrow(RangeError);
  writer.restart();
  writer.int8(1);
  expect(writer.view()).toEqual(Uint8Array.of(1));
});

test.each([0, -1, 2 ** 32, -(2 ** 32) - 1, Number.MAX_SAFE_INTEGER, -(2 ** 63)])(
  "writes %d as int64 and float64",
  (value) => {
    const writer = new ByteWriter();
    writer.long(value);
    writer.float64(value);
    const view = new DataView(writer.toBytes().buffer);
    expect(view.getBigInt64(0)).toBe(BigInt(value));
    expect(view.getFloat64(8)).toBe(value);
  },
);

test("writes a UUID after other bytes", () => {
  const id = Uint8Array.from({ length: 16 }, (_, at) => 255 - 13 * at);
  const writer = new ByteWriter();
  writer.int8(9);
  writer.uuid(uuidToText(id));
  expect(writer.view()).toEqual(Uint8Array.of(9, ...id));
});
