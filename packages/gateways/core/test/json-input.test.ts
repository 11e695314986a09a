// The records of a produce request: what is stored for each spelling, and what is rejected.

import { ConsumerRecord, toOffset } from "@varve/client";
import { nodeClock } from "@varve/runtime/node";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { checkJson, type JsonInputOptions, parseJsonRecords, recordJson } from "../src/index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const toBytes = (field: string | Uint8Array | null | undefined) =>
  typeof field === "string" ? bytes(field) : (field ?? null);
const parse = (body: string, options?: JsonInputOptions) => parseJsonRecords(bytes(body), nodeClock, options);

async function stored(body: string, field: "key" | "value", options?: JsonInputOptions): Promise<(string | null)[]> {
  return (await parse(body, options))
    .map((record) => toBytes(record[field]))
    .map((value) => value && new TextDecoder().decode(value));
}

test.each([
  [
    '{"value":{"b":1.0,"10":19.90,"a":12345678901234567890, "e":1e400}}',
    ['{"b":1.0,"10":19.90,"a":12345678901234567890, "e":1e400}'],
  ],
  ['{"value":"Zoë"} {"value":"a\\n\\u00e9"}{"value":""}', ["Zoë", "a\né", ""]],
  ['\r\n{"value":null}\r\n\r\n{"value":-0.50}\r\n', [null, "-0.50"]],
  ['[{"value":{ "b64":"aGk"}}, {"v\\u0061lue":{"b64":"aGk=","and":1}}]', ["hi", '{"b64":"aGk=","and":1}']],
  ['{\n  "value": { "a b": [1, 2] }\n}', ['{"a b":[1,2]}']],
  [" [ ] ", []],
])("%s stores the values %j", async (body, values) => {
  expect(await stored(body, "value")).toEqual(values);
});

test("spacing and escapes do not change a key", async () => {
  expect(await stored('{"key":{ "id" : "\\u00e9" },"value":1}{"key":7,"value":1}{"value":1}', "key")).toEqual([
    '{"id":"é"}',
    "7",
    null,
  ]);
});

test("an envelope's other fields are kept, and its partition ignored on request", async () => {
  const body =
    '{"topic":"old","offset":9,"partition":2,"timestamp":5,"delayMs":60000,"headers":{"a":"b","n":1.0},"value":1}';
  const headers = Object.entries({ a: "b", n: "1.0" });
  expect(await parse(body)).toMatchObject([{ partition: 2, timestamp: 5, delayMs: 60_000, headers }]);
  expect(await parse(body, { repartition: true })).toMatchObject([{ partition: undefined }]);
});

test.each([
  ['{"topic":"attic/temp","value":18}', 1],
  ['{"offset":-3,"value":18}', 1],
  ['{"topic":"t","partition":0,"offset":7,"value":18}', 0],
])("a topic or offset outside an export gets a warning: %s", async (body, count) => {
  const warnings: string[] = [];
  expect(await stored(body, "value", { onWarning: (warning) => warnings.push(warning) })).toEqual(["18"]);
  expect(warnings).toHaveLength(count);
});

test("headers may be objects with a key and a value", async () => {
  expect(await parse('{"value":1,"headers":[{"key":"a","value":"x"}]}')).toMatchObject([{ headers: [["a", "x"]] }]);
});

test("plain input stores each JSON text whole", async () => {
  expect(await stored('{"value":21.50,"unit":"C"}\n"a"\n7', "value", { isPlain: true })).toEqual([
    '{"value":21.50,"unit":"C"}',
    '"a"',
    "7",
  ]);
  await expect(parse("007", { isPlain: true })).rejects.toThrow("expected a line end");
});

test.each([
  ["", "the body is empty"],
  ["hello", "expected an object"],
  ['{"value":1}\n{"value":NaN}', "record 2: invalid JSON at line 2, column 10"],
  ['{"value":1,"unit":"C"}', '"unit" is not one of key, value'],
  ['{"key":"k"}', 'no "value"'],
  ['{"value":1,"value":2}', "appears twice"],
  ['{"value":{"b64":"not base64!"}}', "is not base64"],
  ['{"value":"\\ud83d"}', "half of a surrogate pair"],
  ['{"value":1,"partition":1.5}', "partition must be a whole number"],
  ['{"value":1,"timestamp":"2026-05-01"}', "timestamp must be a whole number of milliseconds"],
  ['{"value":1,"delayMs":-1}', "delayMs must be"],
  ['{"value":1,"headers":["a"]}', "headers are pairs"],
  ['[{"value":1}', "expected , or ]"],
  ['[{"value":1}] [{"value":2}]', "after the array"],
  [`{"value":${"[".repeat(1_000_000)}`, "nested more than 128"],
  ['{"value":1}'.repeat(100_001), "more than 100000 records"],
])("bad input is rejected with its cause (%#)", async (body, message) => {
  await expect(parse(body)).rejects.toThrow(message);
});

test("the scanner accepts exactly what JSON.parse accepts", async () => {
  const accepts = (check: () => unknown) => {
    try {
      check();
      return true;
    } catch {
      return false;
    }
  };
  const insertion = fc.constantFrom("", ...'{}[]",:\\-+.eE0 \n\t\u0001uné');
  await fc.assert(
    fc.property(fc.json(), fc.nat(), fc.nat(2), insertion, (json, position, removed, inserted) => {
      const at = position % (json.length + 1);
      const text = json.slice(0, at) + inserted + json.slice(at + removed);
      expect(accepts(() => checkJson(bytes(text)))).toBe(accepts(() => JSON.parse(text)));
    }),
    { numRuns: 3_000 },
  );
});

test("a record that is read and sent again keeps its bytes", async () => {
  const lookalikes = fc.constantFrom('{"b64":"aGk="}', "null", '"a"', "{} ", "[1,\n2]", "\ufeffa");
  const field = fc.option(
    fc.oneof(fc.uint8Array(), fc.oneof(fc.json(), fc.string({ unit: "grapheme" }), lookalikes).map(bytes)),
  );
  await fc.assert(
    fc.property(field, field, field, fc.boolean(), async (key, value, header, embedsJson) => {
      const record = new ConsumerRecord("t", 0, toOffset(0), 5, key, value, [{ key: "h", value: header }]);
      const [again] = await parse(recordJson(record, { embedsJson }));
      expect([again!.key, again!.value, again!.headers![0][1]].map(toBytes)).toEqual([key, value, header]);
    }),
    { numRuns: 300 },
  );
});
