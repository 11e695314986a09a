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
