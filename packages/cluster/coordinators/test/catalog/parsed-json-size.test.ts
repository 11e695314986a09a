import { expect, test } from "vitest";
import { parsedJsonBytes } from "../../src/catalog/parsed-json-size.ts";

const bytesOf = (value: object) => parsedJsonBytes(new TextEncoder().encode(JSON.stringify(value)));

test("a flat object costs its text, whatever its strings contain", () => {
  const value = { name: '\\"[{,:', count: 1 };
  expect(bytesOf(value)).toBe(JSON.stringify(value).length);
});

test("fifty short tags cost their measured 7.7 kB", () => {
  const tags = Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`100k${at}`, `100v${at}`]));
  expect(bytesOf({ tags }) / 7_700).toBeCloseTo(1, 1);
});

test("one character beyond Latin-1 doubles the cost of its string", () => {
  expect(bytesOf({ text: `${"a".repeat(1_000)}€` })).toBeGreaterThan(2_000);
});
