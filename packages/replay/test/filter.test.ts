// CEL filters: what matches, what is counted as a failure, and what is rejected up front.

import type { RecordView } from "@varve/client";
import { expect, test } from "vitest";
import { compileFilter } from "../src/index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

function record(value: string | null): RecordView {
  const headers = ["a", "b"].map((tenant) => ({ key: "tenant", value: bytes(tenant) }));
  return {
    offset: 7,
    timestamp: 1_000,
    key: bytes("c42"),
    value: value === null ? null : bytes(value),
    headers: () => headers,
  };
}

test.each([
  ["value.total > 100", '{"total":100.5}', true],
  ["value.total > 100", '{"total":100}', false],
  ["value.total > 100", '\ufeff{"total":101}', true],
  ['text == "paid"', "\ufeffpaid", false],
  ['keyText == "c42" && valueText == ""', null, true],
  ["value.total == 100 && value.total in [1, 100]", '{"total":100}', true],
  ["value.total * 2 + 1 == 7 && value.total % 2 == 1 && 6 / value.total == 2", '{"total":3}', true],
  ["double(value.n) == 7 && 7 == double(value.n) && double(value.n) != 8 && uint(value.n) == 7", '{"n":"7"}', true],
  ["double(value.n) == 7 || int(value.n) == 7.5", '{"n":7.5}', false],
  ["!(value.n in value.list) && 2 in value.list && value.m in value.list", '{"n":1,"m":2,"list":[0,"1",true,2]}', true],
  [
    'text.upperAscii() == "MüLLER ß" && "MÜLLER".lowerAscii() == "mÜller" && key.upperAscii() == "C42"',
    "Müller ß",
    true,
  ],
  ['value.exists(name, name.upperAscii().matches("^Mü"))', '["mü"]', true],
  ["value.id == 9007199254740993", '{"id":9007199254740993}', true],
  ["value.id == 9007199254740992", '{"id":9007199254740993}', false],
  [
    'value.s.endsWith("993") && value.a == -9007199254740993 && value.b > 1e29',
    '{"s":"\\"9007199254740993","a":-9007199254740993,"b":1e30}',
    true,
  ],
  ['value.constructor == "x" && value.n == 1', '{"constructor":"x","n":1}', true],
  ["value.items.exists(item, item.count >= 2)", '{"items":[{"count":1},{"count":2}]}', true],
  ["has(value.refund) && value.refund > 0", "{}", false],
  ['key.startsWith("c") && headers.tenant == "a" && !("trace" in headers)', "not JSON", true],
  ['value.total > 1 || text.contains("JSON")', "not JSON", true],
  ['key.matches("^c[0-9]+$") && text.matches("JS")', "not JSON", true],
  ['value.exists(x, x.matches("^(a+)+$"))', `["${"a".repeat(100)}!"]`, false],
  ["partition == 3 && offset == 7 && timestamp >= 1000", "", true],
  ["value == null && key != null", null, true],
])("%s on %s is %s", async (expression, value, expected) => {
  const filter = await compileFilter(expression);
  expect([filter.matches(3, record(value)), filter.warning()]).toEqual([expected, undefined]);
});

test("records that cannot be evaluated do not match and are counted by cause", async () => {
  const filter = await compileFilter("value.total > 100");
  for (const value of ["{}", null, "plain", "", '{"total":"many"}'])
    expect(filter.matches(0, record(value))).toBe(false);
  expect(filter.failures).toEqual({ notJson: 2, missingField: 2, otherError: 1 });
  expect(filter.warning()).toMatch(/2 not JSON, 2 missing a field.*partition 0 offset 7: No such key: total/);
});

test.each([
  ["value.total >", /invalid filter/],
  ["", /invalid filter/],
  ["total > 1", /Unknown variable: total.*can use key, value/s],
  ['key.matches("(?=a)")', /invalid filter/],
  ["offset + 1", /must be true or false/],
])("the filter %j is rejected", async (expression, message) => {
  await expect(compileFilter(expression)).rejects.toThrow(message);
});

test.each([
  String.raw`key == b"\x00\x00\x00\xc8"`,
  String.raw`b"\x00\x00\x00\xc9" != key`,
  String.raw`bytes(key) == b"\x00\x00\x00\xc8"`,
  String.raw`key in [b"a", b"\x00\x00\x00\xc8"]`,
  String.raw`value == b"\x00\x00\x00\xc8" && bytes(text).size() == 4`,
  String.raw`headers.id == b"\x00\x00\x00\xc8" && bytes(headers["id"]).hex() == "000000c8"`,
])("%s tells apart bytes that are not UTF-8", async (expression) => {
  const filter = await compileFilter(expression);
  const matches = [200, 201].map((last) => {
    const id = Uint8Array.of(0, 0, 0, last);
    return filter.matches(0, {
      offset: 0,
      timestamp: 0,
      key: id,
      value: id,
      headers: () => [{ key: "id", value: id }],
    });
  });
  expect(matches).toEqual([true, false]);
  expect(filter.warning()).toBeUndefined();
});

test("a field or a loop variable is still converted from its text", async () => {
  const filter = await compileFilter('bytes(value.id) == b"x" && value.keys.exists(key, bytes(key) == b"y")');
  expect(filter.matches(0, record('{"id":"x","keys":["y"]}'))).toBe(true);
});

test("a chain of terms works up to a limit that the error names", async () => {
  const chain = (length: number) => Array.from({ length }, (_, at) => `key == "c${at}"`).join(" || ");
  expect((await compileFilter(chain(1_500))).matches(0, record("{}"))).toBe(true);
  for (const length of [1_501, 30_000])
    await expect(compileFilter(chain(length))).rejects.toThrow(/1500 operators|maxAstNodes/);
  await expect(compileFilter(chain(5_000))).rejects.toThrow("it chains more than 1500 operators");
});
