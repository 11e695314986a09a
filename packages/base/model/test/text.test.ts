// Conversions between bytes and text keep data exact, and read files as people save them.

import { expect, test } from "vitest";
import {
  decodeFile,
  decodeJson,
  decodeUtf8,
  decodeUtf8Strictly,
  encodeUtf8,
  exactTextOf,
  fromBase64,
  fromHex,
  standardBase64Of,
  toBase64,
  toHex,
  tryDecodeFile,
  withoutBom,
} from "../src/text.ts";

const latin1 = fromHex("636166e9");

test.each([decodeUtf8, decodeUtf8Strictly, exactTextOf])("%o keeps a key's leading BOM on every call", (decode) => {
  const key = fromHex("efbbbf6b");
  expect(decode(key)).toBe("\ufeffk");
  expect(decode(key)).toBe("\ufeffk");
});

test("invalid UTF-8 is replaced, thrown or reported, as the caller chooses", () => {
  expect(decodeUtf8(latin1)).toBe("caf\ufffd");
  expect(() => decodeUtf8Strictly(latin1)).toThrow(TypeError);
  expect(exactTextOf(latin1)).toBeUndefined();
});

test("a document loses only its first BOM", () => {
  expect(withoutBom("\ufeff\ufeffk")).toBe("\ufeffk");
  expect(decodeJson(encodeUtf8('\ufeff{"key":"\ufeffk"}'))).toEqual({ key: "\ufeffk" });
});

test.each([
  ["UTF-8", "636166c3a9"],
  ["UTF-8 with a BOM", "efbbbf636166c3a9"],
  ["UTF-16LE", "fffe630061006600e900"],
  ["UTF-16BE", "feff00630061006600e9"],
])("a file in %s gives its text", (_, hex) => {
  expect(decodeFile(fromHex(hex))).toBe("café");
  expect(tryDecodeFile(fromHex(hex))).toBe("café");
});

test("a file in Latin-1, or truncated in UTF-16, is invalid", () => {
  expect(tryDecodeFile(latin1)).toBeUndefined();
  expect(tryDecodeFile(fromHex("fffe630061"))).toBeUndefined();
  expect(decodeFile(latin1)).toBe("caf\ufffd");
});

test("base64 and hex carry every byte", () => {
  const bytes = Uint8Array.from({ length: 10_000 }, (_, at) => at);
  expect(fromBase64(toBase64(bytes))).toEqual(bytes);
  expect(fromHex(toHex(bytes))).toEqual(bytes);
  expect(toBase64(Uint8Array.of(0xfb, 0xff))).toBe("+/8=");
  expect(toHex(Uint8Array.of(0x0a, 0xff))).toBe("0aff");
});

test("URL-safe base64 is decoded only on request", () => {
  expect(() => fromBase64("-_8")).toThrow();
  expect(fromBase64(standardBase64Of("-_8"))).toEqual(Uint8Array.of(0xfb, 0xff));
});
