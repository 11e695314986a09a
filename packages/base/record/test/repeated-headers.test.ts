import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { BatchBuilder, type HeaderList, type RecordField, RecordReader, RepeatedHeaders } from "../src/index.ts";

/** Each record's headers from `RepeatedHeaders`, which must equal the reader's own. */
function read(records: readonly (readonly [RecordField, HeaderList])[], codec: "none" | "gzip" = "none") {
  const builder = new BatchBuilder({ bytesTarget: 8_000_000, bytesMax: 8_000_000 }, nodeCompression);
  for (const [value, headers] of records) builder.append(0, "key", value, headers);
  const repeated = new RepeatedHeaders();
  const reader = new RecordReader(nodeCompression);
  reader.open(builder.finish({ codec }));
  return records.map(() => {
    reader.next();
    const headers = repeated.read(reader, reader.value);
    expect(headers).toEqual(reader.headers());
    return headers;
  });
}

const json = ["content-type", "application/json"] as const;

test("consecutive records share the headers that they repeat", () => {
  const [first, same, other] = read([
    ["a", [json, ["id", "1"]]],
    ["bb", [json, { key: "id", value: "1" }]],
    ["c", [json, ["id", "2"]]],
  ]);
  expect(same).toBe(first);
  expect(other![0]).toBe(first![0]);
});

test.each(["none", "gzip"] as const)("any change of a header is noticed, with the codec %s", (codec) => {
  const lists: HeaderList[] = [[], [json], [json, json], [["a", ""]], [["a", null]], [["é", null]], [["a", "b"], json]];
  const records = lists.flatMap((one) => lists.flatMap((other) => [["", one] as const, ["v", other] as const]));
  read([...records, [null, [json]], ["x".repeat(1_100_000), [json]], ["after a window", [json]]], codec);
});
