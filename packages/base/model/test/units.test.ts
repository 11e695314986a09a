// Sizes and durations in flags and settings.

import { expect, test } from "vitest";
import { parseValue } from "../src/index.ts";

const parse = (type: "bytes" | "ms" | "count", text: string, max = Number.MAX_SAFE_INTEGER) =>
  parseValue("x", { type, min: -1, max, default: 0, restart: false, about: "" }, text);

test.each([
  ["bytes", "1GB", 1_000_000_000],
  ["bytes", "1.5GiB", 1_610_612_736],
  ["bytes", "64 kib", 65_536],
  ["bytes", "-1B", -1],
  ["ms", "1h30m", 5_400_000],
  ["ms", "1w", 604_800_000],
  ["ms", "0.5s", 500],
  ["ms", "-1", -1],
  ["ms", "9223372036854775807", Number.MAX_SAFE_INTEGER],
  ["count", "-0", 0],
] as const)("%s %j is %i", (type, text, value) => {
  expect(parse(type, text)).toEqual({ value });
});

test.each([
  ["bytes", ["1G", "1,5GB", "1.5", "1.5B", "1constructor", "1h", ""]],
  ["ms", ["1M", "1h30", "1.500", "1.500ms", "--1", "99999999999999999999"]],
  ["count", ["1.000", "1kB"]],
] as const)("ambiguous or malformed %s values are rejected", (type, texts) => {
  for (const text of texts) expect(parse(type, text), text).toHaveProperty("problem");
});

test("Long.MAX_VALUE does not lift a real limit", () => {
  expect(parse("bytes", "9223372036854775807", 100)).toHaveProperty("problem");
});
