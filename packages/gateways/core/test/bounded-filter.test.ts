// Which filters a caller may run on a broker.

import { Environment } from "@marcbachmann/cel-js";
import { expect, test, vi } from "vitest";
import { compileBoundedFilter, simpleFilterLengthMax } from "../src/index.ts";

function record(value: unknown) {
  return {
    offset: 0,
    timestamp: 0,
    key: null,
    value: new TextEncoder().encode(JSON.stringify(value)),
    headers: () => [],
  };
}

const order = record({ id: "ab-12", items: [{ count: 2, tags: ["new"] }] });

test.each([
  ['key == "matches"', true],
  ['key.matches("a")', false],
  [`key == "\\n${"x".repeat(simpleFilterLengthMax)}"`, false],
])("only a filter that takes little memory is simple (%#)", async (expression, isSimple) => {
  expect(await compileBoundedFilter(expression)).toMatchObject({ isSimple });
});

test("only a filter that calls matches gets an environment of its own", async () => {
  using clone = vi.spyOn(Environment.prototype, "clone");
  await compileBoundedFilter('key == "a.matches(b)"');
  expect(clone).not.toHaveBeenCalled();
  await compileBoundedFilter('key.matches("a")');
  expect(clone).toHaveBeenCalledOnce();
});

test.each([
  'has(value.id) && value.id.startsWith("ab") && value.?refund.orValue(0) == 0',
  'value.id.matches("^[a-z]{2}-\\\\d+$")',
  String.raw`"C:\\path".matches(r"\\path")`,
  'value.items.exists(item, item.count > partition && item.tags.all(tag, tag in ["new", "used"]))',
  'text.contains("ab-") && string(value.items[0].tags[0]) in value.items[0].tags && !(key in value.items) && value.id in ["ab-12"]',
])("%s is accepted", async (expression) => {
  expect((await compileBoundedFilter(expression)).matches(0, order)).toBe(true);
});

test.each([
  ["value.id ==", "invalid filter"],
  ["total > 1", "Unknown variable"],
  ["value.all(a, value.all(b, a == b))", "must loop over a field of a"],
  ["value.all(a, a in value)", "also reads value"],
  ["value.all(a, a.all(b, b in a))", "also reads a"],
  ["[1, 2].all(a, true)", "must loop over a field of the record"],
  ["value.map(a, a + a).size() > 0", "cannot call map"],
  ["cel.bind(a, text + text, a + a) == text", "cannot call bind"],
  ['text.split("").join(text) == text', "cannot call join"],
  [`text${" + text".repeat(9)} == ""`, "uses + more than"],
  [`true${" || true".repeat(60)}`, "more than 100 terms"],
  ["(".repeat(1_500), "invalid filter"],
  [" ".repeat(2_001), "2001 characters"],
  ["value.a.contains(value.b)", "argument of contains"],
  [`text.contains("${"a".repeat(251)}")`, "at most 250 characters"],
  ["value.a in value.b", "could be an object"],
  ["value.all(key, key in key.list)", "could be an object"],
  ["text.matches(key)", "string literal"],
  ['text.matches("(abc){1000}")', "repeat counts"],
  ['text.matches("\\\\pL")', "Unicode class"],
  [String.raw`text.matches(r"\\\pL")`, "Unicode class"],
])("a bad or costly filter is rejected (%#)", async (expression, message) => {
  await expect(compileBoundedFilter(expression)).rejects.toMatchObject({
    code: "INVALID_REQUEST",
    message: expect.stringContaining(message),
  });
});

test("a short pattern tests a large record, and a reader without warnings fails at one that is too large", async () => {
  const filter = await compileBoundedFilter('text.matches("err(or)?")', "fail");
  expect(filter.matches(0, record(`${"x".repeat(70_000)} error`))).toBe(true);
  expect(() => filter.matches(0, record("x".repeat(2_000_000)))).toThrow(/partition 0 offset \d+ cannot be tested/);
});

test("only a filter with a loop skips a large record, and says so", async () => {
  const large = record(Array(40_000).fill(1));
  const looping = await compileBoundedFilter("value.exists(item, item == 1)");
  expect([looping.matches(0, large), looping.warning()]).toEqual([
    false,
    expect.stringContaining("at most 65536 bytes"),
  ]);
  expect((await compileBoundedFilter("1 in value")).matches(0, large)).toBe(true);
});
