// The forms of an offsets file that are read, and the errors for those that are not.

import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { parseOffsets } from "../src/commands/group/offsets-file.ts";

const parse = (content: string | Buffer) => parseOffsets("f", Buffer.from(content)).offsets;

test.each([
  ["exported text", "orders 0 1200\norders 1 7\n"],
  ["comments and alignment", "# backup\n\n orders\t0  1200\rorders  1     7"],
  ["Kafka's CSV", "orders,0,1200\norders,1,7\n"],
  ["a spreadsheet's CSV", '\ufeffOffset;Topic;Partition;\r\n1200;"orders";0;\r\n;;;\r\n7;"orders";1;\r\n'],
  ["UTF-16", Buffer.from("\ufefforders 0 1200\r\norders 1 7\r\n", "utf16le")],
  [
    "a CSV with Latin-1 notes",
    Buffer.from("topic;partition;offset;note\norders;0;1200;Zürich\norders;1;7;ok", "latin1"),
  ],
  ["JSON", '[{"topic":"orders","partition":0,"offset":1200},{"topic":"orders","partition":1,"offset":"7"}]'],
])("reads %s", (_, content) => {
  expect(parse(content)).toEqual([
    { topic: "orders", partition: 0, offset: 1200, metadata: "" },
    { topic: "orders", partition: 1, offset: 7, metadata: "" },
  ]);
});

test.each([
  ["no offsets", "\n"],
  ["line 3: expected 3 fields, found 2", "orders 0 1\r\n\r\norders 1"],
  ["line 1: expected 3 fields, found 4", "orders,0,1,200"],
  ['not "1.200"', "orders;0;1.200"],
  ['not "-1"', "orders 0 -1"],
  ['not "9007199254740993"', "orders 0 9007199254740993"],
  ["line 2: orders-0 is listed twice", "orders 0 1\norders 0 2"],
  ['not "\\u001b[2J"', "\u001b[2J 0 1"],
  ["invalid JSON", '[{"topic":'],
  ["entry 1: the offset", '[{"topic":"orders","partition":0,"offset":null}]'],
  ["entry 1: the topic", "[null]"],
  ["not a text file", gzipSync("orders 0 1")],
  ["in Latin-1", Buffer.from('[{"topic":"a","partition":0,"offset":1,"metadata":"Zürich"}]', "latin1")],
  ["at most 10000 entries", Array.from({ length: 10_001 }, (_, partition) => `orders ${partition} 0`).join("\n")],
])("rejects with: %s", (message, content) => {
  expect(() => parse(content)).toThrow(message);
});

test.each(['# subscription {"pattern":1,"unreadTopics":[]}', '# subscription {"pattern"'])(
  "the corrupt line %s is rejected",
  (line) => expect(() => parse(`orders 0 1\n${line}`)).toThrow(/the subscription must have|invalid JSON/),
);
