import { expect, test } from "vitest";
import { compileJobFilter } from "../src/index.ts";

const bytes = (text) => (text === null ? null : new TextEncoder().encode(text));
const headers = [
  ["region", "us"],
  ["region", "eu-west"],
  ["total", "12.5"],
  ["to", Array.from({ length: 33 }, (_, at) => `q${at}`).join()],
  ["empty", ""],
  ["null", null],
];
const record = {
  key: bytes("home/kitchen/temp"),
  headers: headers.map(([key, value]) => ({ key, value: bytes(value) })),
};

test.each([
  [{ header: "region", equals: "eu-west" }, true],
  [{ header: "region", equals: "us" }, false],
  [{ header: "region", prefix: "eu" }, true],
  [{ header: "total", min: 12.5, max: 13 }, true],
  [{ header: "total", min: 13 }, false],
  [{ header: "empty", max: 1 }, false],
  [{ header: "empty", exists: true }, true],
  [{ header: "null", exists: false }, true],
  [{ header: "missing", prefix: "" }, false],
  [{ subject: "home/+/temp" }, true],
  [{ subject: "home/kitchen/temp/#" }, true],
  [{ subject: "#" }, true],
  [{ subject: "home/+" }, false],
  [{ subject: "home/+/temp/+" }, false],
  [{ all: [{ prefix: "home" }, { not: { header: "missing", exists: true } }] }, true],
  [{ any: [] }, false],
  [{ header: "to", lists: "q31" }, true],
  [{ header: "to", lists: "q32" }, false],
  [{ header: "to", lists: "q" }, false],
  [{ header: "region", lists: "eu-west" }, true],
])("the filter %j gives %s", (filter, expected) => {
  expect(compileJobFilter(JSON.stringify(filter))(record)).toBe(expected);
});

test.each([
  ["{", /not JSON/],
  ["[]", /expected an object/],
  ["{}", /no test/],
  ['{"equal":"a"}', /"equal" is not one of/],
  ['{"__proto__":"a"}', /is not one of/],
  ['{"min":"1"}', /takes a number/],
  ['{"subject":"a/#/b"}', /whole last level/],
  ['{"not":{"exists":true},"equals":"a"}', /only field/],
  [`${'{"not":'.repeat(20)}{"exists":true}${"}".repeat(20)}`, /nested more than 16/],
  [" ".repeat(5_000), /exceeds 4096/],
])("filter %# is rejected with the cause", (text, cause) => {
  expect(() => compileJobFilter(text)).toThrow(cause);
});
