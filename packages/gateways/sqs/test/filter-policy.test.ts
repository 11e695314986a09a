// The operators and the limits of SNS's filter policies.

import { expect, test } from "vitest";
import { compileFilterPolicy } from "../src/sns/filter-policy.ts";

const compile = (policy: unknown, FilterPolicyScope = "MessageBody") =>
  compileFilterPolicy({ FilterPolicy: JSON.stringify(policy), FilterPolicyScope })!;

test.each<[unknown, unknown[], unknown[]]>([
  ["red", ["red", ["blue", "red"], [["red"]]], ["Red", undefined, [], { red: 1 }]],
  [5, [5], ["5", 6]],
  [null, [null], [undefined, "null"]],
  [{ prefix: "ab" }, ["abc"], ["cab", 1]],
  [{ suffix: ".png" }, ["a.png"], ["a.png.x"]],
  [{ "equals-ignore-case": "Tea" }, ["tEA"], ["teas"]],
  [{ wildcard: "a*b*ba" }, ["abba", "a-b-ba"], ["aba", "xabba", "abbax"]],
  [{ "anything-but": ["a", 1] }, ["b", 2, ["a", "b"]], ["a", 1, undefined]],
  [{ "anything-but": { prefix: "a" } }, ["b"], ["ab", undefined]],
  [{ numeric: [">", 0, "<=", 5] }, [0.1, 5], [0, 6, "3"]],
  [{ numeric: ["=", 3] }, [3], [4]],
  [{ exists: true }, ["", 0, null], [undefined, [], { a: 1 }]],
  [{ exists: false }, [undefined, []], [false]],
  [{ cidr: "10.0.0.0/24" }, ["10.0.0.255"], ["10.0.1.0", "10.0.0.256", "::1"]],
  [{ cidr: "2001:db8::/32" }, ["2001:DB8:1::5"], ["2001:db9::", "2001:db8::1::2"]],
])("the condition %j", (condition, matching, others) => {
  const matches = compile({ key: [condition] });
  expect([...matching, ...others].filter((key) => matches(key === undefined ? {} : { key }))).toEqual(matching);
});

test("keys must all match, within one object of an array, and $or needs one branch", () => {
  const matches = compile({
    items: { kind: ["tea"], size: [1] },
    $or: [{ a: [1] }, { b: { c: [{ exists: false }] } }],
  });
  const items = [{ kind: "cup" }, { kind: "tea", size: 1 }];
  expect(matches({ items })).toBe(true);
  expect(matches({ items, a: 1, b: { c: 1 } })).toBe(true);
  expect(matches({ items, b: { c: 1 } })).toBe(false);
  expect(matches({ items: [{ kind: "tea" }, { size: 1 }] })).toBe(false);
  expect(compile({ constructor: [{ exists: false }] })({})).toBe(true);
});

test.each<[unknown, string]>([
  [{ a: "b" }, "an object or an array"],
  [{ a: [] }, "must not be empty"],
  [{ a: [["b"]] }, "must not contain another"],
  [{ a: [{ like: "b" }] }, "not an operator"],
  [{ a: [{ prefix: "b", suffix: "c" }] }, "exactly one operator"],
  [{ a: [{ numeric: [">", 3, "<", 1] }] }, "numeric takes"],
  [{ a: [{ cidr: "10.0.0.0/33" }] }, "not a CIDR range"],
  [Object.fromEntries([..."abcdef"].map((key) => [key, [1]])), "5 keys"],
  [{ a: { b: Array(76).fill(1) } }, "not 152"],
  [JSON.parse(`${'{"a":'.repeat(40)}[1]${"}".repeat(40)}`), "levels deep"],
])("invalid policy %# is rejected", (policy, cause) => {
  expect(() => compile(policy)).toThrow(cause);
});

test("only a policy for the body may nest", () => {
  expect(() => compile({ a: { b: [1] } }, "MessageAttributes")).toThrow("MessageBody");
});

test("a dot in a key also leads into nested objects", () => {
  const matches = compile({ "a.b.c": [1] });
  expect([{ "a.b.c": 1 }, { a: [{ b: { c: 1 } }] }, { "a.b": { c: 1 } }].every(matches)).toBe(true);
  expect(matches({ a: { c: 1 } })).toBe(false);
});
