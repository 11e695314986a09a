// Concurrent requests to a URL: their order, their checkpoint, and records that are set aside.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { Hash } from "../src/hash.ts";
import { onStage, orders, type Stage } from "./stage.ts";

const url = "http://127.0.0.1/orders";
const upTo = (count: number) => Array.from({ length: count }, (_, total) => total);
const sorted = (totals: readonly number[]) => totals.toSorted((one, other) => one - other);

interface Endpoint {
  /** The totals of the accepted orders, in the order of the responses. */
  readonly accepted: number[];
  readonly startsMs: number[];
  concurrencyMax: number;
  statusOf: (total: number) => number;
  delayMsOf: (total: number) => number;
}

/** Serves the replay's requests, and fails one that overlaps another of its key. */
function serve({ varve, ports }: Stage): Endpoint {
  const { clock } = varve.raw.ports;
  const endpoint: Endpoint = {
    accepted: [],
    startsMs: [],
    concurrencyMax: 0,
    statusOf: () => 200,
    delayMsOf: () => 100,
  };
  const busy = new Set<string>();
  ports.fetch = async (_url, request) => {
    const headers = new Headers(request!.headers);
    const key = headers.get("varve-key") ?? headers.get("varve-partition")!;
    if (busy.has(key)) return new Response(`two requests for ${key}`, { status: 403 });
    const { total } = JSON.parse(Buffer.from(request!.body as Uint8Array).toString());
    endpoint.startsMs.push(clock.monotonicMs());
    endpoint.concurrencyMax = Math.max(endpoint.concurrencyMax, busy.add(key).size);
    await sleep(clock, endpoint.delayMsOf(total), request!.signal!).finally(() => busy.delete(key));
    const status = endpoint.statusOf(total);
    if (status === 200) endpoint.accepted.push(total);
    return new Response(null, { status });
  };
  return endpoint;
}

function expectKeyOrder(accepted: readonly number[]): void {
  for (const totals of Map.groupBy(accepted, (total) => total % 7).values()) expect(totals).toEqual(sorted(totals));
}

test.for([
  { concurrency: undefined, expected: 8 },
  { concurrency: 20, expected: 20 },
  { concurrency: 1, expected: 1 },
])("requests for different keys overlap: %j", ({ concurrency, expected }) =>
  onStage(async (stage) => {
    const records = orders(100).map((record, at) => ({ ...record, key: `c${at}` }));
    await stage.create("orders", records, { partitions: 1 });
    const endpoint = serve(stage);
    expect(await stage.replay({ to: { url, concurrency } })).toMatchObject({ written: 100 });
    expect(endpoint.concurrencyMax).toBe(expected);
    expect(endpoint.accepted).toEqual(upTo(100));
  }),
);

test("records without a key keep their partition's order", () =>
  onStage(async (stage) => {
    const records = orders(70).map(({ value }, at) => ({ value, partition: at % 7 }));
    await stage.create("orders", records, { partitions: 7 });
    const endpoint = serve(stage);
    await stage.replay({ to: { url } });
    expect(endpoint.concurrencyMax).toBe(7);
    expectKeyOrder(endpoint.accepted);
  }));

test("a rate is reached with a slow endpoint, and is kept after a stall", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(400), { partitions: 1 });
    const endpoint = serve(stage);
    endpoint.delayMsOf = (total) => (total >= 200 && total < 207 ? 5_000 : 100);
    await stage.replay({ to: { url }, rate: 40 });
    const { startsMs } = endpoint;
    expect(startsMs[160]! - startsMs[0]!).toBeLessThan(4_200);
    // The pacer makes up for a quarter of a second.
    for (const at of upTo(340)) expect(startsMs[at + 60]! - startsMs[at]!).toBeGreaterThan(1_000);
  }));

test.for([1, 2, 3, 4])("resumes after rejections repeat no record, and keep each key's order: seed %i", (seed) =>
  onStage(async (stage) => {
    await stage.create("orders", orders(3_000));
    const endpoint = serve(stage);
    let draws = 0;
    const draw = (count: number) => new Hash().number(seed).number(draws++).value % count;
    endpoint.delayMsOf = () => [1, 1, 5, 300][draw(4)]!;
    endpoint.statusOf = () => (draw(200) === 0 ? 409 : 200);
    const run = () =>
      stage.replay({ to: { url, concurrency: [1, 3, 8][draw(3)] }, where: "int(value.total) % 10 != 3" });
    let result = await run().catch((error) => error);
    while (result.kind === "rejected" && result.message.includes("status 409"))
      result = await run().catch((error) => error);
    expect(result).toMatchObject({ written: 2_700, filtered: 300 });
    expect(sorted(endpoint.accepted)).toEqual(upTo(3_000).filter((total) => total % 10 !== 3));
    expectKeyOrder(endpoint.accepted);
  }),
);

test("after a kill, no record is lost and each key ends on its last value", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(700));
    const endpoint = serve(stage);
    endpoint.delayMsOf = (total) => (total === 8 ? 9_000 : 50);
    const onProgress = ({ written }: { written: number }) =>
      written > 200 && Object.assign(stage.ports, { changesLeft: 0 });
    await expect(stage.replay({ to: { url } }, { onProgress })).rejects.toThrow("crashed");
    stage.ports.changesLeft = Number.POSITIVE_INFINITY;
    expect(await stage.replay({ to: { url } })).toMatchObject({ written: 700 });
    expect(sorted([...new Set(endpoint.accepted)])).toEqual(upTo(700));
    expect(endpoint.accepted.length).toBeLessThan(850);
    expectKeyOrder([...new Set(endpoint.accepted.toReversed())].reverse());
  }));

test("a rejection stops a replay that waits for its next record's time", () =>
  onStage(async (stage) => {
    const startMs = stage.cluster.now();
    await stage.create(
      "orders",
      orders(2).map((record, at) => ({ ...record, timestamp: startMs + at * 600_000 })),
    );
    serve(stage).statusOf = () => 422;
    await expect(stage.replay({ to: { url }, speed: 1 })).rejects.toThrow("status 422");
    expect(stage.cluster.now() - startMs).toBeLessThan(10_000);
  }));

test("a resume sets a rejected record aside, up to the limit over all runs, and repeats nothing", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(20), { partitions: 1 });
    const endpoint = serve(stage);
    endpoint.statusOf = (total) => ({ 3: 409, 17: 422 })[total] ?? 200;
    await expect(stage.replay({ to: { url } })).rejects.toThrow("offset 3 of orders-0");
    await expect(stage.replay({ to: { url, skipRejected: 1 } })).rejects.toThrow("offset 17 of orders-0");
    await expect(stage.replay({ to: { url, skipRejected: 1 } })).rejects.toThrow("offset 17 of orders-0");
    const expected = {
      written: 18,
      rejected: [
        { partition: 0, offset: 3, status: 409 },
        { partition: 0, offset: 17, status: 422 },
      ],
      warnings: [expect.stringMatching(/offset 3 of orders-0 \(status 409\), offset 17/)],
    };
    expect(await stage.replay({ to: { url, skipRejected: 2 } })).toMatchObject(expected);
    expect(await stage.replay({ to: { url } })).toMatchObject(expected);
    expect(sorted(endpoint.accepted)).toEqual(upTo(20).filter((total) => total !== 3 && total !== 17));
  }));

test.for([301, 401, 403, 429, 503])("status %i is no fault of the record, so it is never set aside", (status) =>
  onStage(async (stage) => {
    await stage.create("orders", orders(1));
    serve(stage).statusOf = () => status;
    await expect(stage.replay({ to: { url, skipRejected: 5 } })).rejects.toThrow(`status ${status}`);
  }),
);

test.for([
  { concurrency: 0 },
  { concurrency: 1.5 },
  { concurrency: 257 },
  { skipRejected: -1 },
  { skipRejected: true },
])("%j is invalid", (options) =>
  onStage(async (stage) => {
    await stage.create("orders", orders(1));
    await expect(stage.replay({ to: { url, ...options } as never })).rejects.toMatchObject({ kind: "invalid" });
  }),
);
