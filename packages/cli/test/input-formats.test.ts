// Files as people save them give the right records, or an error with the line, however they are chunked.

import { Readable } from "node:stream";
import { gzipSync, zstdCompressSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type Field, InputError, type InputRecord } from "../src/commands/produce/input-record.ts";
import { type ProduceFlags, readerFor } from "../src/commands/produce/reader.ts";
import { Warnings } from "../src/commands/produce/warnings.ts";
import { jsonField, toJson } from "../src/parsing/line-formats.ts";

type Flags = Partial<ProduceFlags>;
const json: Flags = { input: "json" };
const csv: Flags = { input: "csv" };
const text = (field: Field | undefined) => (field instanceof Uint8Array ? Buffer.from(field).toString() : field);
const latin1 = (content: string) => Buffer.from(content, "latin1");

async function readChunks(chunks: Iterable<Buffer>, flags: Flags) {
  const warnings = new Warnings();
  const reader = readerFor(
    { input: "text", "skip-lines": 0, "line-bytes-max": 10_000, ...flags } as ProduceFlags,
    warnings,
  );
  const records: InputRecord[] = [];
  let error: string | undefined;
  try {
    for await (const batch of reader(Readable.from(chunks))) for (const record of batch) records.push(record);
  } catch (thrown) {
    if (!(thrown instanceof InputError)) throw thrown;
    error = `${thrown.line}: ${thrown.message}`;
  }
  const [keys, values] = [records.map(({ key }) => text(key)), records.map(({ value }) => text(value))];
  return { records, keys, values, error, warnings: warnings.describe(false).join("\n") };
}

/** Reads the content in one chunk and byte by byte, which must agree. */
async function read(content: string | Uint8Array, flags: Flags = {}) {
  const bytes = Buffer.from(content);
  const whole = await readChunks([bytes], flags);
  expect(
    await readChunks(
      Array.from(bytes, (byte) => Buffer.of(byte)),
      flags,
    ),
  ).toEqual(whole);
  return whole;
}

describe.each<[string, string, Flags]>([
  ["text", "a,café\nb,oats\n", { "key-separator": "," }],
  ["JSON lines", '{"key":"a","value":"café"}\n\n{"key":"b","value":"oats"}\n \n', json],
  ["a JSON array", '[\n {"key":"a",\n "value":"café"},{"key":"b","value":"oats"}\n]\n', json],
  ["pretty JSON", '{\n "key":"a",\n "value":"café"\n}\n{\n "key":"b","value":"oats"\n}\n', json],
  ["CSV", '\n"id";item;\na;"café";\n;;\n\nb;oats;\n', { ...csv, "key-column": "id", "value-column": "item" }],
])("%s", (_, clean, flags) => {
  test.each<[string, string | Buffer, Flags?]>([
    ["no final newline", clean.trimEnd()],
    ["a BOM and CRLF", `\ufeff${clean.replaceAll("\n", "\r\n")}`],
    ["CR", clean.replaceAll("\n", "\r")],
    ["UTF-16LE", Buffer.from(`\ufeff${clean}`, "utf16le")],
    ["UTF-16BE", Buffer.from(`\ufeff${clean}`, "utf16le").swap16()],
    ["two gzip members", Buffer.concat([gzipSync(clean.slice(0, 3)), gzipSync(clean.slice(3))])],
    ["Windows-1252", latin1(clean), { encoding: "windows-1252" }],
    ["a title", `Orders\n\n${clean}`, { "skip-lines": 2 }],
  ])("with %s gives the same records", async (...[, content, more]) => {
    expect(await read(content, { ...flags, ...more })).toMatchObject({
      keys: ["a", "b"],
      values: ["café", "oats"],
      error: undefined,
      warnings: "",
    });
  });
});

const numbers = '{"9":2.0, "1":0.10,"id":9007199254740993,"far":1e999}';
const tab: Flags = { "key-separator": "\\t" };

test.each<[string, Flags, unknown, unknown]>([
  ["k\tv\tw\n", tab, "k", "v\tw"],
  ["k\tv\r\n", { ...tab, input: "exact" }, "k", "v\r\n"],
  ["\tv", tab, "", "v"],
  ["k\t\n", tab, "k", ""],
  ["k=\n", { "key-separator": "=\\n" }, undefined, "k="],
  [numbers, json, undefined, numbers],
  [numbers, { ...json, "key-column": "id" }, "9007199254740993", numbers],
  [`{"key":{"a": 1.0},"value":${numbers}}`, json, '{"a":1.0}', numbers],
  ['[{\n "a b": 1.0\n}]', json, undefined, '{"a b":1.0}'],
  [String.raw`{"key":["\u00e9\ud83d\ude00\/\\u0041\u0022"],"value":1}`, json, JSON.stringify(['é😀/\\u0041"']), "1"],
  ["sql\nSELECT 1;\n", { ...csv, delimiter: "," }, undefined, '{"sql":"SELECT 1;"}'],
  ['{"value":1}', { input: "json-value" }, undefined, '{"value":1}'],
  ['{"key":"a","value":1,"jobId":7}', json, undefined, '{"key":"a","value":1,"jobId":7}'],
  ['{"key":"a","value":1,"jobId":7}', { input: "json-envelope" }, "a", "1"],
  ['{"value":{"b64":"dGVhcw"}}', json, undefined, "teas"],
  [
    'id,7\n"Ash, Inc","two\r\n""lines"""',
    { ...csv, "key-column": "id" },
    "Ash, Inc",
    '{"id":"Ash, Inc","7":"two\\r\\n\\"lines\\""}',
  ],
  ["sep=;\na,b;c\n1,50;007", csv, undefined, '{"a,b":"1,50","c":"007"}'],
  ['size ",item\n12",a 12" pizza', csv, undefined, String.raw`{"size \"":"12\"","item":"a 12\" pizza"}`],
  ['a::b\r\n"""x"" y"::"""z"""\r\n', { ...csv, delimiter: "::" }, undefined, String.raw`{"a":"\"x\" y","b":"\"z\""}`],
  ['a\tb\n"Best" tea\t"x', { ...csv, "literal-quotes": true }, undefined, String.raw`{"a":"\"Best\" tea","b":"\"x"}`],
  ["Shop,Total\ns1,5", { ...csv, "key-column": "shop", "value-column": "TOTAL" }, "s1", "5"],
  ["ID,id\n1,2", { ...csv, "key-column": "id", "value-column": "ID" }, "2", "1"],
  ['{"Shop":"s1"}', { ...json, "key-column": "shop" }, "s1", '{"Shop":"s1"}'],
  ["€\t茶\n", { ...csv, columns: "a,b" }, undefined, '{"a":"€","b":"茶"}'],
])("%j with %j is one record", async (content, flags, key, value) => {
  expect(await read(content, flags)).toMatchObject({ keys: [key], values: [value], error: undefined });
});

test.each<[string, string | Buffer, Flags, unknown[]]>([
  ["2 lines (first: line 2): no key separator", "a,1\nb;2\nc;3", { "key-separator": "," }, ["1", "b;2", "c;3"]],
  ["-i csv does", '"a,b",1', { "key-separator": "," }, ['b",1']],
  ["line 2): not UTF-8", latin1("a\né\n"), {}, ["a", "\ufffd"]],
  ["empty record", "a\n\n", {}, ["a", ""]],
  ["stored whole", '{"value":3,"unit":"kg"}\n{"value":4}', json, ['{"value":3,"unit":"kg"}', '{"value":4}']],
  ['"topic" or "offset" is not stored', '{"topic":"attic/temp","value":18}', json, ["18"]],
  ['"topic" or "offset" is not stored', '{"offset":-3,"value":18}', json, ["18"]],
  [
    "line 2): a quoted cell spans lines",
    'a\tb\r\n1\t"x\r\n2\ty"\r\n3\tz',
    { ...csv, "value-column": "b" },
    ["x\r\n2\ty", "z"],
  ],
  ["looks like a title", "# Sales, May\na,b\n", csv, ['{"# Sales":"a","May":"b"}']],
  ["line 1): taken as the header although it looks like a title", "Guests\n\nname\n", csv, ['{"Guests":"name"}']],
  ["looks like a title", "```csv\nname\n", csv, ['{"```csv":"name"}']],
  ["null is stored", '{"key":"a"}', json, [null]],
  ["taken as the header", "a,1\nb,2", csv, ['{"a":"b","1":"2"}']],
  ["white space", "a, b\n1, 2", csv, ['{"a":"1","b":" 2"}']],
  [
    "2 lines (first: line 2): stored as a record",
    "a,b\n,kg\nx,2\nTotal,2",
    { ...csv, "value-column": "b" },
    ["kg", "2", "2"],
  ],
  ["repetition of the header", "a,b\n1,2\na,b\n", csv, ['{"a":"1","b":"2"}']],
  [
    "2 lines (first: line 1): the key column is empty",
    '{"k":""}\n{"k":null}',
    { ...json, "key-column": "k" },
    ['{"k":""}', '{"k":null}'],
  ],
])("warns: %s", async (warning, content, flags, values) => {
  expect(await read(content, flags)).toMatchObject({
    values,
    error: undefined,
    warnings: expect.stringContaining(warning),
  });
});

test.each<[RegExp, string | Buffer, Flags, number]>([
  [/^2: line 2 is longer than 5 bytes/, "1234\n123456", { "line-bytes-max": 5 }, 1],
  [/zstd/, zstdCompressSync("a\n"), {}, 0],
  [/UTF-16/, Buffer.from("oats\n", "utf16le"), {}, 0],
  [/^3: .*field "note"/, '{"value":1}\n\n{"value":2,"note":3}', json, 1],
  [/^2: invalid JSON/, '{"a":1}\n{"a":\n1}', json, 1],
  [/^3: .*not closed/, "[\n1,\n23", json, 1],
  [/^2: more input follows/, "[1]\n{}", json, 1],
  [/^1: .*not base64/, '{"value":{"b64":"two words"}}', json, 0],
  [/^1: .*twice/, '{"value":1,"value":2}', json, 0],
  [/^1: .*surrogate/, '{"value":"\\ud83d"}', json, 0],
  [/^1: headers are pairs/, '{"headers":[["a"]]}', json, 0],
  [/^1: timestamp must be a whole number.* not "now"/, '{"value":1,"timestamp":"now"}', json, 0],
  [/^1: invalid UTF-8/, latin1('{"value":"ü"}'), json, 0],
  [/^3: invalid UTF-8/, latin1("a\n1\nü\n2\n"), csv, 1],
  [/^4: the row has 1 field/, 'a,b\r\n1,"x\r\ny"\r\n2\r\n', csv, 1],
  [/^3: .*quote is not closed/, 'a,b\n1,2\n3,"x\n4,5\n', csv, 1],
  [/^2: .*--skip-lines/, "Orders\na;b\n1;2\n", csv, 0],
  [/^2: .*--skip-lines/, "Orders,\na,b\n1,2\n", csv, 0],
  [/^1: .*two columns named "a"/, "a,a\n1,2\n", csv, 0],
  [/^1: .*no column "id"/, "a,b\n1,2\n", { ...csv, "key-column": "id" }, 0],
  [/^1: .*no column "Id"/, "id,ID\n1,2\n", { ...csv, "key-column": "Id" }, 0],
  [/^3: .*--delimiter/, "sql\nBEGIN\nSELECT 1;\n", csv, 1],
  [/^4: .*--skip-lines 3 /, "Sales\nby shop\n\na;b\n1;2\n", csv, 0],
  [/^3: .*--skip-lines 2 /, "Sales,,\nby shop,,\na,b,c\n1,2,3\n", csv, 0],
  [/^3: .*--skip-lines 2 /, "From,May\nTo,June\na,b,c\n1,2,3\n", csv, 0],
  [/^3: .*; correct or delete the row$/, "a,b\n1,2\n3,4,5\n6,7\n", csv, 1],
  [/^3: .*text follows a closing quote/, 'a,b\n1,2\n3,"a "big" one"\n', csv, 1],
  [/^2: .*text follows a closing quote/, 'a,b\n1,"x\n2,"y"\n', csv, 0],
  [/^1: delayMs must be/, '{"value":1,"delayMs":"1m"}', json, 0],
  [/^1: headers are pairs/, '{"headers":[{"key":"a","value":"b","type":"text"}]}', json, 0],
  [/^1: the delimiter could be/, "a,b;c\n", csv, 0],
])("stops with %s", async (message, content, flags, count) => {
  const { error, records } = await read(content, flags);
  expect([error, records.length]).toEqual([expect.stringMatching(message), count]);
});

test.each<[string, Flags]>([
  ['{"topic":"t","partition":0,"offset":7,"value":1}', json],
  ['a,b\n1,"two\nlines"\n', csv],
])("%j gets no warning", async (content, flags) => {
  expect(await read(content, flags)).toMatchObject({ records: [{}], error: undefined, warnings: "" });
});

test("headers may be objects with a key or name and a value", async () => {
  const { records } = await read('{"value":1,"headers":[{"key":"a","value":"x"},{"value":null,"name":"b"}]}', json);
  expect(records[0]!.headers).toEqual(Object.entries({ a: "x", b: null }));
});

test("truncated gzip is an error, and its partial line is no record", async () => {
  expect(await read(gzipSync("half a line").subarray(0, -10))).toMatchObject({
    values: [],
    error: expect.stringContaining("gzip"),
  });
});

test.each<[Flags, string, string]>([
  [{}, "", "x"],
  [json, "", "["],
  [json, "", " "],
  [json, '{"a":"', "x"],
  [csv, "a,b\n", ","],
  [csv, 'a,b\n"', "\n"],
])("an endless record is rejected (%j, %j, then %j)", async (flags, start, filler) => {
  function* endless() {
    yield Buffer.from(start);
    for (let count = 0; count < 100; count += 1) yield Buffer.alloc(4_096, filler);
    throw new Error("read far past the limit");
  }
  expect((await readChunks(endless(), flags)).error).toContain("--line-bytes-max");
});

test("exact keeps every byte", async () => {
  const bytes = fc.array(fc.oneof(fc.constantFrom(10, 13), fc.nat(255))).map((all) => Buffer.from(all));
  const roundTrip = fc.property(bytes, async (content) => {
    const { records } = await read(content, { input: "exact" });
    expect(Buffer.concat(records.map(({ value }) => value as Buffer))).toEqual(content);
  });
  await fc.assert(roundTrip, {
    examples: [[gzipSync("a")], [Buffer.from("\ufeffa\r\n")], [Buffer.from("\ufeffa", "utf16le")]],
  });
});

test("any record that consume writes as JSON is read back unchanged", async () => {
  const bytes = fc.option(
    fc.oneof(
      fc.uint8Array(),
      fc.json({ maxDepth: 1 }).map((content) => Buffer.from(content)),
    ),
  );
  const hex = (field: Field | undefined) => (field === null ? null : Buffer.from(field!).toString("hex"));
  const headers = fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 3 });
  await fc.assert(
    fc.property(bytes, bytes, headers, fc.nat(), async (key, value, pairs, timestamp) => {
      const line = JSON.stringify(toJson("t", 3, { offset: 7, timestamp, key, value, headers: () => pairs }));
      const record = (await readChunks([Buffer.from(line)], json)).records[0]!;
      expect([record.partition, record.timestamp, hex(record.key), hex(record.value)]).toEqual([
        3,
        timestamp,
        hex(key),
        hex(value),
      ]);
      expect(record.headers!.map(([name, field]) => [name, hex(field)])).toEqual(
        pairs.map((pair) => [pair.key, hex(pair.value)]),
      );
    }),
  );
});

test("any JSON array is split into its elements", async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 2 }), { maxLength: 3 }), fc.nat(2), async (elements, indent) => {
      const { values } = await readChunks([Buffer.from(JSON.stringify(elements, null, indent))], {
        input: "json-value",
      });
      expect(values).toEqual(elements.map((element) => JSON.stringify(element)));
    }),
  );
});

test("bytes are shown as text only where they are UTF-8", () => {
  expect([Buffer.from("ö"), Uint8Array.of(0xc3), null].map(jsonField)).toEqual(["ö", { b64: "ww==" }, null]);
});
