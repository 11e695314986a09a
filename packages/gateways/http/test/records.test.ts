// Producing and reading records, on a single node.

import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Call, httpClient } from "./http.ts";

let cluster: TestCluster;
let varve: Varve;
let call: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, http: true });
  varve = await cluster.connect();
  call = httpClient(cluster.httpUrls[0]!);
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function create(name: string, partitions = 1, config = {}): Promise<string> {
  await varve.admin.createTopic({ name, partitions, config });
  return `/v1/topics/${name}/records`;
}

const valuesOf = ({ records }: { records: { value: unknown }[] }) => records.map(({ value }) => value);

describe("produce", () => {
  test("takes any content type, gzip and byte order marks, and the SDK reads the value as written", async () => {
    const path = await create("forms");
    const body = '{"key":"c42","value":{"total":19.90,"name":"Zoë"}}';
    const requests = [
      [body, {}],
      [body, { "content-type": "application/x-www-form-urlencoded" }],
      [`\ufeff${body}`, { "content-type": "json" }],
      [Buffer.from(`\ufeff${body}`, "utf16le"), { "transfer-encoding": "chunked" }],
      [gzipSync(body), { "content-encoding": "gzip" }],
    ] as const;
    for (const [sent, headers] of requests) expect((await call(`POST ${path}`, sent, headers)).status).toBe(200);
    const read = await Array.fromAsync(
      varve.consume("forms", { from: "earliest", until: "end" }),
      (one) => `${one.keyText()} ${one.text()}`,
    );
    expect(read).toEqual(requests.map(() => 'c42 {"total":19.90,"name":"Zoë"}'));
    expect((await call(`GET ${path}?limit=1&values=json`)).text).toContain('"value":{"total":19.90,"name":"Zoë"}');
  });

  test("one bad record rejects the request before any is stored", async () => {
    const path = await create("strict", 1, { "cleanup.policy": "compact", "max.message.bytes": 1_000 });
    const cases = [
      [{ value: 1 }, 400, "needs a key"],
      [{ key: "k", value: 1, partition: 1 }, 400, "no partition 1"],
      [{ key: "k", value: "é".repeat(500) }, 413, "the topic allows 1000"],
      [{ key: "k", value: 1, timestamp: Date.now() * 1_000 }, 400, "message.timestamp.after.max.ms"],
      [{ key: "k", value: 1, delayMs: 2 ** 53 - 1 }, 400, "delayMs"],
    ] as const;
    for (const [bad, status, detail] of cases) {
      const { json } = await call(`POST ${path}`, [{ key: "k", value: "good" }, bad]);
      expect(json).toMatchObject({ status, index: 1, detail: expect.stringContaining(detail) });
    }
    expect((await call(`GET ${path}`)).json.records).toEqual([]);
    expect((await call(`POST ${path}`, { key: "k", value: "a".repeat(900) })).status).toBe(200);
  });

  test("a delay becomes the queue's header, and a timestamp in seconds gets a warning", async () => {
    const path = await create("timed");
    await call(`POST ${path}`, { value: 1, delayMs: 60_000 });
    const [{ headers, timestamp }] = (await call(`GET ${path}`)).json.records;
    expect(headers).toEqual([["varve.deliver.at", expect.any(String)]]);
    expect(headers[0][1] - timestamp).toBeGreaterThanOrEqual(60_000);
    expect((await call(`POST ${path}`, { value: 1, timestamp: 1_777_636_800 })).json.warning).toContain("not seconds");
  });

  test.each([
    ["too long", Buffer.alloc(9_000_000, " "), {}, 413],
    ["too long, without a length", Buffer.alloc(9_000_000, " "), { "transfer-encoding": "chunked" }, 413],
    ["a gzip bomb", gzipSync(Buffer.alloc(20_000_000, " ")), { "content-encoding": "gzip" }, 413],
    ["not gzip", "{}", { "content-encoding": "gzip" }, 400],
    ["not UTF-8", Buffer.from('{"value":"é"}', "latin1"), {}, 400],
  ])("a body that is %s is rejected", async (_, body, headers, status) => {
    expect(
      (await call("POST /v1/topics/forms/records", body, { connection: "keep-alive", ...headers })).json,
    ).toMatchObject({ status });
  });
});

describe("read", () => {
  const path = "/v1/topics/skewed/records";
  const startMs = Date.now() - 3_600_000;
  const all = Array.from({ length: 300 }, (_, at) => String(at));
  beforeAll(async () => {
    await create("skewed", 4);
    const partitionOf = (at: number) => (at % 10 === 0 ? 1 : at < 50 ? 2 : 0);
    await varve.send(
      "skewed",
      all.map((value, at) => ({ value, partition: partitionOf(at), timestamp: startMs + at * 1_000 })),
    );
  });

  async function pages(route: string, from: string, link: "cursor" | "previous"): Promise<unknown[][]> {
    const found: unknown[][] = [];
    for (let start = `from=${from}`, more = true; more;) {
      const { json } = await call(`GET ${route}&${start}`);
      found.push(valuesOf(json));
      [start, more] = [`cursor=${json[link]}`, json.more];
    }
    return found;
  }

  test("pages cover every record once, in time order, in both directions", async () => {
    expect((await pages(`${path}?limit=70`, "start", "cursor")).flat()).toEqual(all);
    expect((await pages(`${path}?limit=70`, "end", "previous")).reverse().flat()).toEqual(all);
  });

  test("pages give each record of a random topic once, whatever its timestamps, while it is written to", async () => {
    const timestamp = fc.oneof(
      fc.constant(startMs),
      fc.integer({ min: startMs, max: startMs + 20 }),
      fc.constantFrom(0, startMs - 86_400_000, startMs + 3_000_000),
    );
    const writes = fc.array(
      fc.array(fc.record({ partition: fc.nat(), timestamp }), { minLength: 1, maxLength: 40, size: "max" }),
      { minLength: 1, maxLength: 3 },
    );
    let run = 0;
    const property = fc.asyncProperty(
      fc.constantFrom(1, 2, 5, 34),
      writes,
      fc.integer({ min: 3, max: 30 }),
      async (count, batches, limit) => {
        const name = `random-${run++}`;
        const route = `${await create(name, count, { "retention.ms": -1 })}?limit=${limit}`;
        const ends = Array<number>(count).fill(0);
        const write = (batch: (typeof batches)[number]) => {
          const placed = batch.map((record) => ({ ...record, partition: record.partition % count }));
          return varve.send(
            name,
            placed.map((record) => ({ ...record, value: `${record.partition}:${ends[record.partition]!++}` })),
          );
        };
        const places = (untils: number[]) =>
          untils.flatMap((end, partition) => Array.from({ length: end }, (_, at) => `${partition}:${at}`));
        // The sort is stable, so this checks each partition's order too.
        const byPartition = (found: unknown[]) =>
          (found as string[]).toSorted((one, other) => parseInt(one, 10) - parseInt(other, 10));
        for (const batch of batches) await write(batch);
        const [newest, oldest] = await Promise.all(
          ["end", "start"].map(async (from) => (await call(`GET ${route}&from=${from}`)).json),
        );
        const earlier = [...ends];
        await write(batches[0]!);
        const rest = (start: string, link: "cursor" | "previous") => pages(route, `start&${start}`, link);
        const older = await rest(`cursor=${newest.previous}`, "previous");
        expect(byPartition([...older.toReversed().flat(), ...valuesOf(newest)])).toEqual(places(earlier));
        const newer = await rest(`cursor=${oldest.cursor}`, "cursor");
        expect(byPartition([...valuesOf(oldest), ...newer.flat()])).toEqual(places(ends));
        expect(newer.slice(0, -1).filter((page) => page.length !== limit)).toEqual([]);

        const half = earlier[0]! >> 1;
        const { json } = await call(
          `GET /v1/topics/${name}/records?limit=1000&cursor=${newest.cursor}&before=0:${half}`,
        );
        expect(byPartition(valuesOf(json))).toEqual(places(earlier.with(0, half)));
        await varve.admin.deleteTopic(name);
      },
    );
    await fc.assert(property, { seed: 1, numRuns: 12 });
  });

  test("a page of many partitions reads few more records than it returns", async () => {
    const wide = await create("wide", 40);
    const values = Array.from({ length: 4_000 }, (_, at) => String(at));
    await varve.send(
      "wide",
      values.map((value, at) => ({ value, partition: at % 40, timestamp: startMs + at })),
    );
    for (const [from, expected] of [
      ["start", values.slice(0, 100)],
      ["end", values.slice(-100)],
    ] as const) {
      const { json } = await call(`GET ${wide}?from=${from}`);
      expect(valuesOf(json)).toEqual(expected);
      expect(json.scanned).toBeLessThan(600);
    }
  });

  test("the pages of a time range hold exactly its records, though one is early and one late", async () => {
    await varve.admin.createTopic({ name: "strays", partitions: 1 });
    const seconds = [0, 99, 1, 2, 3, 4, 5, 6, 7, 3, 8];
    await varve.send(
      "strays",
      seconds.map((second) => ({ value: String(second), timestamp: startMs + second * 1_000 })),
    );
    const route = `/v1/topics/strays/records?limit=2&until=${startMs + 6_000}`;
    expect((await pages(route, String(startMs + 2_000), "cursor")).flat()).toEqual(["2", "3", "4", "5", "3"]);
  });

  test.each([
    ["from=end&limit=3", ["297", "298", "299"]],
    ["from=end&limit=2&partition=1&partition=2", ["280", "290"]],
    [`from=${new Date(startMs + 298_000).toISOString().replace("Z", "+00:00")}`, ["298", "299"]],
    [`from=${startMs + 9_000}&until=${startMs + 12_000}`, ["9", "10", "11"]],
    ["from=28&partition=1", ["280", "290"]],
    ["from=1:29,2:44", ["49", "290"]],
    ["from=1:29,2:44&partition=1", ["290"]],
    ["from=1:28,2:43&until=1:29,2:44", ["48", "280"]],
    ["from=%201:@29%20", ["290"]],
    ["from=%2029%0A&partition=1", ["290"]],
    [`from=${new Date(startMs + 298_000).toISOString().replace("T", " ").replace("Z", " UTC+00:00")}`, ["298", "299"]],
    ["from=now", []],
    ["from=end&limit=2&filter=value < 20", ["18", "19"]],
  ])("%s", async (query, values) => {
    expect(valuesOf((await call(`GET ${path}?${query}`)).json)).toEqual(values);
  });

  test.each([
    ["from=yesterday", 400],
    ["from=2026-02-30", 400],
    ["form=start", 400],
    ["from=0:1&partition=1", 400],
    ["from=3:30 UTC", 400],
    ["before=0:1", 400],
    ["cursor=nonsense", 400],
    ["partition=4", 404],
    ["filter=value.all(a, a in value)", 400],
  ])("%s is rejected", async (query, status) => {
    expect((await call(`GET ${path}?${query}`)).json).toMatchObject({ status });
  });

  test("a cursor follows new records and partitions, reports deleted ones, and ends with its topic", async () => {
    const tail = await create("tail");
    const { cursor } = (await call(`GET ${tail}?from=end`)).json;
    await call("POST /v1/topics/tail/partitions", { partitions: 2 });
    await call(`POST ${tail}`, '{"value":"gone","partition":0} {"value":"new","partition":1}');
    await varve.admin.deleteRecords("tail", [{ partition: 0 }]);
    expect((await call(`GET ${tail}?cursor=${cursor}`)).json).toMatchObject({
      records: [{ value: "new" }],
      warning: expect.stringContaining("1 offsets"),
    });
    await varve.admin.deleteTopic("tail");
    await create("tail");
    expect((await call(`GET ${tail}?cursor=${cursor}`)).status).toBe(409);
  });

  test("aborted records and open transactions stay hidden", async () => {
    const ledger = await create("ledger");
    await varve.transaction((tx) => tx.send("ledger", { value: "committed" }));
    await varve
      .transaction((tx) => tx.send("ledger", { value: "aborted" }).then(() => Promise.reject(new Error())))
      .catch(() => {});
    await varve.transaction(async (tx) => {
      await tx.send("ledger", { value: "open" });
      for (const from of ["start", "end"])
        expect((await call(`GET ${ledger}?from=${from}`)).json).toMatchObject({
          records: [{ value: "committed" }],
          more: false,
        });
    });
  });

  test("a scan of compressed records stops at its budget, and its cursor leads to the match", async () => {
    const large = await create("large");
    const records = Array.from({ length: 200 }, (_, at) => ({ key: String(at), value: "x".repeat(200_000) }));
    await varve.send("large", records, { compression: "lz4" });
    for (const [from, link, key] of [
      ["start", "cursor", "199"],
      ["end", "previous", "0"],
    ] as const) {
      const found = await pages(`${large}?filter=key == "${key}"`, from, link);
      expect([found[0], found.flat().length]).toEqual([[], 1]);
    }
    expect((await call(`GET ${large}`)).json).toMatchObject({ records: { length: 11 }, more: true });
  });

  test("an export has the whole range, and can be produced again", async () => {
    const { text, headers } = await call(`GET ${path}`, undefined, { accept: "application/x-ndjson" });
    expect(headers["content-disposition"]).toBe('attachment; filename="skewed.jsonl"');
    const copy = await create("copy");
    await call(`POST ${copy}?repartition=true`, text);
    expect(valuesOf((await call(`GET ${copy}?limit=1000`)).json)).toEqual(all);
    const newest = (await call(`GET ${path}?format=jsonl&from=end&limit=270`)).text.trim().split("\n");
    expect(newest.map((line) => JSON.parse(line).value)).toEqual(all.slice(30));
  });

  test("a download tests a large record with a pattern, and fails if its filter cannot", async () => {
    const logs = await create("large-logs");
    await call(
      `POST ${logs}`,
      ["error 1", `${"x".repeat(70_000)} error 2`, "fine", "error 3"].map((value) => ({ key: "k", value })),
    );
    const download = (filter: string) => call(`GET ${logs}?format=jsonl&filter=${encodeURIComponent(filter)}`);
    expect((await download('text.matches("error [0-9]")')).text.trim().split("\n")).toHaveLength(3);
    const failed = await download('text.matches("e{1,185}rror")');
    expect(failed.status).toBe(400);
    expect(failed.text).toContain("partition 0 offset 1 cannot be tested");
  });

  test("CSV cells cannot be formulas", async () => {
    const sheet = await create("sheet");
    const values = ["=1+1", " @SUM(A1)", "-2+3", "-1.5", 'a,"b"\nc', "a;=1+1;-5;-5+1\n@b"];
    await call(
      `POST ${sheet}`,
      values.map((value) => ({ key: "+k", value, timestamp: 1_777_636_800_000 })),
    );
    const cells = ['"\'=1+1"', '"\' @SUM(A1)"', '"\'-2+3"', '"-1.5"', '"a,""b""\nc"', `"a;'=1+1;-5;'-5+1\n'@b"`];
    const rows = cells.map((cell, at) => `0,${at},2026-05-01T12:00:00.000Z,"'+k",${cell},\r\n`);
    expect((await call(`GET ${sheet}?format=csv`)).text).toBe(
      `\ufeffpartition,offset,timestamp,key,value,headers\r\n${rows.join("")}`,
    );
  });
});
