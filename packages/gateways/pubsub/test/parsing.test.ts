// The filter grammar, the list of push hosts and the protobuf codec.

import { compileJobFilter } from "@varve/model";
import { expect, test } from "vitest";
import { parseFilter } from "../src/filter.ts";
import { AllowedHosts } from "../src/resources/allowed-hosts.ts";
import { decode } from "../src/wire/decode.ts";
import { encode } from "../src/wire/encode.ts";
import { pubsubMessage, streamingPullRequest } from "../src/wire/messages.ts";

test.each([
  ["attributes:name", true],
  ['attributes:"a.b/c"', true],
  ["attributes:my-flag", true],
  ["NOT attributes:name", false],
  ["-attributes:absent", true],
  ['attributes.name = "com"', true],
  ['attributes.name != "com"', false],
  ['attributes.absent != "com"', true],
  ['attributes."a.b/c" = "\\u307F\\""', true],
  ['hasPrefix(attributes.name, "co")', true],
  ['hasPrefix(attributes.absent, "")', false],
  ['attributes:name AND (attributes.name="net" OR attributes.name="com")', true],
  ['attributes:absent OR NOT (attributes:name AND attributes.name = "com")', false],
])("the filter %s is %s", (filter, expected) => {
  const attributes = { name: "com", "a.b/c": 'み"', "my-flag": "" };
  const headers = Object.entries(attributes).map(([key, text]) => ({ key, value: new TextEncoder().encode(text) }));
  expect(compileJobFilter(JSON.stringify(parseFilter(filter)))({ key: null, headers })).toBe(expected);
});

test.each([
  ["attributes:a AND attributes:b OR attributes:c", "needs parentheses"],
  ["attributes:a and attributes:b", 'expected AND, OR or the end, but found "and"'],
  ["attributes.a = b", "expected a quoted string"],
  ['attributes.a = "open', "expected a quoted string"],
  ["(attributes:a", "found its end"],
  [`${"-".repeat(20)}attributes:a`, "nested"],
  [`attributes.a = "${"é".repeat(130)}"`, "at most 256 bytes"],
])("the filter %s is rejected", (filter, message) => {
  expect(() => parseFilter(filter)).toThrow(message);
});

test.each([
  ["http://localhost:3000/push?a=b", true],
  ["HTTPS://Hooks.Test", true],
  ["http://hooks.test", false],
  ["https://a.b.internal.test/", true],
  ["https://notinternal.test/", false],
  ["http://[::1]:81/", true],
  ["http://127.0.0.2/", false],
  ["http://localhost.other.test/", false],
  ["http://localhost@other.test/", false],
  ["http://other.test\\.internal.test/", false],
  ["http://other.test#.internal.test", false],
  ["http://other.test:80@localhost/", false],
  ["http://localhost./", false],
  ["http://local%68ost/", false],
  ["http://localhost\t.other.test/", false],
  ["http://2130706433/", false],
  ["http://[::ffff:127.0.0.2]/", false],
  ["https://hooks.test:444/", false],
  ["https://hooks.test:0443/", true],
  ["http://localhost:99999/", false],
  ["file://localhost/a", false],
])("a push to %s is allowed: %s", (endpoint, isAllowed) => {
  const hosts = new AllowedHosts(["localhost", "hooks.test:443", "*.internal.test", "[::1]"]);
  expect(hosts.problemWith(endpoint) === undefined).toBe(isAllowed);
});

test("a message survives encoding, however small the first buffer", () => {
  const attributes = new Map([
    ["\ufeffé", ""],
    ["long", "x".repeat(300)],
  ]);
  const message = {
    data: new Uint8Array(200).fill(7),
    attributes,
    messageId: "1",
    publishTime: 1.8e12 + 5,
    orderingKey: "",
  };
  expect(decode(pubsubMessage, encode(pubsubMessage, message, 1))).toEqual(message);
});

test("integers may be packed or not, and the largest int64 is no error", () => {
  const bytes = Uint8Array.of(0x1a, 2, 1, 2, 0x18, 3, 0x38, ...Array(8).fill(0xff), 0x7f);
  expect(decode(streamingPullRequest, bytes)).toMatchObject({
    modifyDeadlineSeconds: [1, 2, 3],
    maxOutstandingMessages: Number.MAX_SAFE_INTEGER,
  });
});
