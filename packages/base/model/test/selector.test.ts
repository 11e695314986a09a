import * as fc from "fast-check";
import { expect, test } from "vitest";
import { compileJobFilter, compileSelector } from "../src/index.ts";

const headers = {
  region: "eu",
  total: "150",
  ratio: "7.0",
  big: "9007199254740993",
  urgent: "true",
  name: "it's 50%_off",
  "content-type": "text/plain",
  "varve.via.amqp.priority": "7",
  "varve.via.amqp.mode": "2",
};
const matches = (selector, fields = headers) =>
  compileSelector(selector)((name) => (Object.hasOwn(fields, name) ? fields[name] : null));

test.each([
  "",
  "region = 'eu' and total > 100",
  "region <> 'us' AND NOT region IN ('us', 'ca')",
  "total BETWEEN 150 AND 2e2 AND total NOT BETWEEN 1 AND 149.5",
  "1 + 2 * 3 = 7 AND -total = -150 AND 10 - 4 - 3 = 3 AND total % 4 = 2",
  "7 / 2 = 3 AND ratio / 2 = 3.5 AND ratio = 7",
  "big = 9007199254740993 AND big <> 9007199254740992L AND 010 = 0x8",
  "urgent AND urgent = TRUE",
  "name LIKE 'it''s __!%!_%' ESCAPE '!' AND name NOT LIKE '%x%'",
  "missing IS NULL AND region IS NOT NULL",
  "missing = 1 OR region = 'eu'",
  "NOT (missing = 1 AND region = 'us')",
  "JMSPriority > 4 AND JMSDeliveryMode = 'PERSISTENT' AND JMSType IS NULL",
  `"content-type" = 'text/plain'`,
  "constructor IS NULL",
])("%j matches", (selector) => expect(matches(selector)).toBe(true));

test.each([
  "missing = 1",
  "NOT missing = 1",
  "missing NOT IN ('a')",
  "missing NOT LIKE 'a'",
  "NOT (missing = 1 OR region = 'us')",
  "region > 1",
  "region <> 1",
  "total / 0 = 0",
  "Region = 'eu'",
  "region",
])("%j does not match", (selector) => expect(matches(selector)).toBe(false));

test.each([
  ["region = ", "expected a name or a value, not the end"],
  ["region = 'eu", "cannot read"],
  ["region 'eu'", "expected an operator"],
  ["1 + 2", "expected a condition, not a number"],
  ["region > 'a'", "expected a number, not a string"],
  ["region IN (1)", "expected a string in single quotes"],
  ["region NOT = 'a'", "expected BETWEEN, IN or LIKE"],
  ["a = 99999999999999999999", "exceeds 64 bits"],
  [`${"(".repeat(33)}a${")".repeat(33)}`, "nested more than 32 deep"],
  [`${"NOT ".repeat(33)}a`, "nested more than 32 deep"],
  [`a LIKE '%${"_".repeat(32)}%'`, "more than 31 characters"],
  ["a".repeat(2_049), "exceeds 2048 characters"],
])("%j is rejected", (selector, reason) => expect(() => compileSelector(selector)).toThrow(reason));

test("another producer's record is persistent, and a gateway's only if its sender says so", () => {
  const records = [{}, { "varve.via.amqp.routing-key": "q" }];
  expect(records.map((fields) => matches("JMSDeliveryMode = 'PERSISTENT'", fields))).toEqual([true, false]);
});

test("LIKE agrees with a regular expression", async () => {
  const of = (characters) => fc.string({ unit: fc.constantFrom(...characters), maxLength: 8 });
  await fc.assert(
    fc.property(of("ab%_"), of("ab"), (pattern, text) => {
      const expected = new RegExp(`^${pattern.replaceAll("%", ".*").replaceAll("_", ".")}$`).test(text);
      expect(matches(`text LIKE '${pattern}'`, { text })).toBe(expected);
    }),
    { numRuns: 2_000 },
  );
});

test("a job filter applies a selector to the last header of a name", () => {
  const accepts = compileJobFilter(JSON.stringify({ not: { selector: "total > 100" } }));
  const record = (...totals) => ({
    key: null,
    headers: totals.map((total) => ({ key: "total", value: Buffer.from(total) })),
  });
  expect([accepts(record("5", "150")), accepts(record("150", "5"))]).toEqual([false, true]);
});
