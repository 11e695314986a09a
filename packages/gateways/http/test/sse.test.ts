// Server-sent events: frames, resuming on another node, and errors.

import { streamCursorLengthMax } from "@varve/gateway";
import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Call, httpClient } from "./http.ts";
import { openSse } from "./stream-clients.ts";

let cluster: TestCluster;
let urls: readonly string[];
let call: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, http: true });
  urls = cluster.httpUrls;
  call = httpClient(urls[0]!);
});
afterAll(() => cluster[Symbol.asyncDispose]());

const create = (name: string, partitions = 1) => call("POST /v1/topics", { name, partitions });
const produce = (topic: string, ...values: unknown[]) =>
  call(
    `POST /v1/topics/${topic}/records`,
    values.map((value) => ({ value, partition: 0 })),
  );

test("every event's id resumes right after it, on any node", async () => {
  await create("orders", 3);
  const records = Array.from({ length: 9 }, (_, at) => ({ value: `r${at}`, partition: at % 3 }));
  await call("POST /v1/topics/orders/records", records);
  using stream = await openSse(urls[0]!, "topic=orders&from=start");
  expect(stream.response.headers).toMatchObject({
    "content-type": "text/event-stream; charset=utf-8",
    "cache-control": "no-store",
  });
  const events = await stream.take(9);
  for (const [at, { id }] of events.slice(0, -1).entries()) {
    using resumed = await openSse(urls[at % 3]!, "topic=orders&from=start", { "last-event-id": id! });
    const values = [...events.slice(0, at + 1), ...(await resumed.take(8 - at))].map(({ data }) => data.value);
    expect(values.sort()).toEqual(records.map(({ value }) => value));
  }
});

test("the first event has an id, so records that arrive during an early reconnect are not lost", async () => {
  await create("quiet");
  await produce("quiet", "old");
  using stream = await openSse(urls[0]!, "topic=quiet");
  const first = await stream.next();
  expect(first).toMatchObject({ event: "position", data: {} });
  await produce("quiet", "new");
  using resumed = await openSse(urls[1]!, "topic=quiet", { "last-event-id": first!.id! });
  expect(await resumed.take(1)).toMatchObject([{ data: { topic: "quiet", partition: 0, offset: 1, value: "new" } }]);
});

test("a page's cursor continues as a stream, and the stream's id as a page", async () => {
  await create("tail", 2);
  await produce("tail", "a");
  const page = await call("GET /v1/topics/tail/records?from=end");
  await produce("tail", "b", "c");
  using stream = await openSse(urls[2]!, `topic=tail&cursor=${page.json.cursor}`);
  const [event] = await stream.take(1);
  expect(event!.data.value).toBe("b");
  expect((await call(`GET /v1/topics/tail/records?cursor=${event!.id}`)).json.records).toMatchObject([{ value: "c" }]);
});

test.each(["text", "json"])("record contents cannot forge a frame with values=%s", async (format) => {
  const topic = `forged-${format}`;
  await create(topic);
  const values = [
    "x\n\nevent: problem\nid: 0\ndata: {}\n\n",
    "\rid: 0\r\r",
    '{"a":\n\n1}',
    '[1,\r"id: 0"]',
    "\0\u2028\ufeff",
  ];
  await call(
    `POST /v1/topics/${topic}/records`,
    values.map((value) => ({ key: value, value, headers: [[value, value]] })),
  );
  using stream = await openSse(urls[0]!, `topic=${topic}&from=start&values=${format}`);
  expect(await stream.take(5)).toMatchObject(
    values.map((value) => ({ event: "message", data: { key: value, value } })),
  );
});

test("batch=true sends arrays of the records that pass the filter", async () => {
  await create("batched");
  await produce("batched", { n: 1 }, { n: 2 }, "not JSON", { n: 3 });
  using stream = await openSse(
    urls[0]!,
    `topic=batched&from=start&batch=true&values=json&filter=${encodeURIComponent("value.n != 2")}`,
  );
  expect(await stream.take(1)).toMatchObject([{ data: [{ value: { n: 1 } }, { value: { n: 3 } }] }]);
});

test("a record that is too large for the filter ends the stream after the earlier matches, and is named", async () => {
  await create("large");
  await produce("large", [1], Array(40_000).fill(1));
  const filter = encodeURIComponent("value.exists(item, item == 1)");
  using stream = await openSse(urls[0]!, `topic=large&from=start&filter=${filter}`);
  expect(await stream.take(1)).toMatchObject([{ data: { value: "[1]" } }]);
  const events = await stream.take(1);
  expect(events).toMatchObject([{ event: "problem", data: { status: 400, retriable: false } }]);
  expect(JSON.stringify(events)).toContain("partition 0 offset 1 cannot be tested");
});

test("a deleted topic ends the stream with a problem, and its cursor does not fit the next one", async () => {
  await create("doomed");
  using stream = await openSse(urls[0]!, "topic=doomed");
  const { id } = (await stream.next())!;
  await call("DELETE /v1/topics/doomed");
  expect(await stream.take(1)).toMatchObject([
    { event: "problem", id: undefined, data: { status: 404, retriable: false } },
  ]);
  expect(await stream.next()).toBeUndefined();
  await create("doomed");
  expect((await call(`GET /v1/stream?topic=doomed&cursor=${id}`)).json).toMatchObject({
    status: 409,
    code: "INCONSISTENT_TOPIC_ID",
  });
});

test.each([
  ["", 400],
  ["topic=absent", 404],
  ["topic=a/b", 400],
  ["topic=orders&partition=7", 404],
  ["topic=ord*&partition=0", 400],
  ["topic=orders&cursor=nonsense", 400],
  ["topic=orders&from=0:1&partition=1", 400],
  ["topic=orders&from=soon", 400],
  ["topic=orders&filter=1%2B", 400],
  ["topic=orders&sample=0", 400],
])("the query %j gets status %i", async (query, status) => {
  expect((await call(`GET /v1/stream?${query}`, undefined, { accept: "text/event-stream" })).json).toMatchObject({
    status,
  });
});

test("the longest cursor fits in a request header", async () => {
  const { json } = await call("GET /v1/stream?topic=orders", undefined, {
    "last-event-id": "x".repeat(streamCursorLengthMax),
  });
  expect(json.detail).toContain("the cursor is malformed");
});

test("a client that does not read holds up no other, and later gets every record", async () => {
  await create("bulk");
  using stalled = await openSse(urls[0]!, "topic=bulk");
  using reading = await openSse(urls[0]!, "topic=bulk");
  const offsets = Array.from({ length: 150 }, (_, offset) => offset);
  for (let round = 0; round < 3; round += 1) await produce("bulk", ...Array(50).fill("x".repeat(100_000)));
  expect((await reading.take(150)).map(({ data }) => data.offset)).toEqual(offsets);
  expect((await stalled.take(150)).map(({ data }) => data.offset)).toEqual(offsets);
});

test("a node that shuts down tells the client to reconnect", async () => {
  using stream = await openSse(urls[2]!, "topic=orders");
  const [events] = await Promise.all([stream.take(1), cluster.stop(3)]);
  expect(events).toMatchObject([{ event: "problem", data: { code: "BROKER_NOT_AVAILABLE", retriable: true } }]);
});
