// The checksum in JavaScript, the native one and Kafka's are the same.

import { nodeCompression } from "@varve/runtime/node";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { crc32c, crc32cInScript, joinedCrc32c, nativeCrcBytesMin } from "../src/crc32c.ts";
import { fromHex, table } from "./golden.ts";

const rows = table<{ readonly bytes: string; readonly crc32c: number }>("crc32c");

test("every row of Kafka's table has Kafka's checksum", () => {
  expect(rows).toHaveLength(57);
  for (const row of rows) {
    const bytes = fromHex(row.bytes);
    expect(crc32cInScript(bytes)).toBe(row.crc32c);
    expect(nodeCompression.crc32c(bytes)).toBe(row.crc32c);
  }
});

test("a part of an array has the same checksum in JavaScript and natively, whatever its length and position", async () => {
  const bytes = fc.uint8Array({ minLength: 0, maxLength: 3 * nativeCrcBytesMin });
  const part = bytes.chain((all) => fc.tuple(fc.constant(all), fc.nat(all.length), fc.nat(all.length)));
  await fc.assert(
    fc.property(part, ([all, one, other]) => {
      const [from, to] = [Math.min(one, other), Math.max(one, other)];
      const native = nodeCompression.crc32c(all.subarray(from, to));
      expect(crc32cInScript(all, from, to)).toBe(native);
      expect(crc32c(all, from, to, nodeCompression)).toBe(native);
    }),
  );
});

test("the checksums of two parts combine into that of the whole", async () => {
  const bytes = fc.uint8Array({ minLength: 0, maxLength: 3_000 });
  await fc.assert(
    fc.property(bytes, bytes, (first, second) => {
      const whole = crc32cInScript(Uint8Array.of(...first, ...second));
      expect(joinedCrc32c(crc32cInScript(first), crc32cInScript(second), second.length)).toBe(whole);
    }),
  );
  const long = new Uint8Array(16_777_217).fill(0x5a);
  const [first, second] = [nodeCompression.crc32c(long.subarray(0, 1)), nodeCompression.crc32c(long.subarray(1))];
  expect(joinedCrc32c(first, second, long.length - 1)).toBe(nodeCompression.crc32c(long));
});

test("short input never reaches the native code, long input always does", () => {
  const asked: number[] = [];
  const spy = { ...nodeCompression, crc32c: (bytes: Uint8Array) => asked.push(bytes.length) };
  crc32c(new Uint8Array(4096), 0, nativeCrcBytesMin - 1, spy);
  crc32c(new Uint8Array(4096), 100, 100 + nativeCrcBytesMin, spy);
  expect(asked).toEqual([nativeCrcBytesMin]);
});
