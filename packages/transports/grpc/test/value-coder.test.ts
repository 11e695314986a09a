// The conventions by which a message becomes a value in the API's terms.

import { messageCodec, type Table } from "@varve/proto";
import { expect, test } from "vitest";
import { rpcsOf } from "../src/operations/rpc.ts";

const topicId = "AAECAwQFBgcICQoLDA0ODw";
const idBytes = Uint8Array.from({ length: 16 }, (_, index) => index);
const tableOf =
  (fields: object[], rest = {}): Table =>
  () => ({ name: "Sample", fields: fields.map((field, at) => ({ number: at + 1, ...field })), ...rest });

/** The codecs of a message in both of its forms. */
function codecsOf(table: Table) {
  const plain = messageCodec(table);
  const { encode, decode } = rpcsOf({ Call: { path: "", request: plain, response: plain } }).call.request;
  return {
    toValue: (message: object, bounds = {}) => decode(plain.encode(message), bounds),
    toMessage: (value: unknown) => plain.decode(encode(value)),
  };
}

const position = [
  { name: "topicId", type: "bytes", as: "uuid", isInId: true },
  { name: "partition", type: "int32", isInId: true },
  { name: "beforeOffset", type: "int64", as: "offset", property: "before" },
];

test("a topic id and a partition are one id, and a field may have another name", () => {
  const { toValue, toMessage } = codecsOf(tableOf(position));
  const message = { topicId: idBytes, partition: 3, beforeOffset: 2 ** 40 };
  const value = { id: { topicId, partition: 3 }, before: 2 ** 40 };
  expect(toValue(message)).toStrictEqual(value);
  expect(toMessage(value)).toStrictEqual(message);
  expect(() => toValue({ ...message, beforeOffset: -1 })).toThrow("before_offset is not in [0, 2^53)");
  expect(() => toValue({})).toThrow("topic_id has 0 bytes");
});

test("an unset field is its default, undefined or absent, by its rule", () => {
  const { toValue, toMessage } = codecsOf(
    tableOf([
      { name: "plain", type: "int32" },
      { name: "optional", type: "int32", label: "optional" },
      { name: "limit", type: "int32", zeroIsUndefined: true },
      { name: "flag", type: "bool", isOptional: true },
      { name: "names", type: "string", label: "repeated", isOptional: true },
      { name: "nested", type: tableOf([]) },
    ]),
  );
  expect(toValue({ flag: false })).toStrictEqual({
    plain: 0,
    optional: undefined,
    limit: undefined,
    nested: undefined,
  });
  const full = { plain: 1, optional: 0, limit: 2, flag: true, names: [""], nested: {} };
  expect(toValue(full)).toStrictEqual(full);
  expect(toMessage(full)).toStrictEqual(full);
});

test("a message with an error is an outcome, and a failed one needs no other field", () => {
  const error = tableOf([
    { name: "code", type: "int32" },
    { name: "message", type: "string" },
  ]);
  const { toValue, toMessage } = codecsOf(tableOf([{ name: "error", type: error }, ...position]));
  const failed = { kind: "failed", failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "gone" } };
  expect(toValue({ error: { code: 3, message: "gone" } })).toStrictEqual(failed);
  expect(toMessage(failed)).toMatchObject({ error: { code: 3, message: "gone" } });
  expect(toValue({ topicId: idBytes })).toStrictEqual({
    kind: "ok",
    value: { id: { topicId, partition: 0 }, before: 0 },
  });
});

test("too long a list of messages is rejected before any of its elements is read, at any depth", () => {
  const list = tableOf([{ name: "someEntries", type: tableOf(position), label: "repeated" }], { isListWrapper: true });
  const { toValue } = codecsOf(tableOf([{ name: "list", type: list }]));
  expect(() => toValue({ list: { someEntries: [{}, {}, {}] } }, { someEntries: 2 })).toThrow(
    "some_entries has 3 elements, the limit is 2",
  );
  expect(toValue({ list: {} })).toStrictEqual({ list: [] });
});
