// Publish and Subscribe, called by grpc-js on three brokers.

import { status } from "@grpc/grpc-js";
import { gatewayMethods } from "@varve/proto";
import { startCluster } from "@varve/testing";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { publishRecordsMax } from "../src/limits.ts";
import { RecordsClient } from "./client.ts";

const cluster = await startCluster({ brokers: 3, ports: true });
const varve = await cluster.connect();
const nodes = cluster.bootstrap.map((address) => new RecordsClient(address));
const [client] = nodes;
afterAll(async () => {
  for (const node of nodes) node[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

const createTopic = (name: string, partitions = 1) => varve.admin.createTopics([{ name, partitions }]);
const recordsOf = (...values: string[]) => values.map((value) => ({ value }));

test("any broker publishes to and reads from every partition", async () => {
  await createTopic("spread", 3);
  const partitions = [0, 1, 2];
  for (const [offset, node] of nodes.entries()) {
    const records = partitions.map((partition) => ({ partition, value: `via ${offset}` }));
    expect(await node.publish("spread", records)).toMatchObject({
      failed: 0,
      results: partitions.map((partition) => ({ partition, offset })),
    });
  }
  for (const node of nodes) expect(await node.read({ topics: ["spread"], start: "start", limit: 9 })).toHaveLength(9);
  expect(await client.read({ topics: ["spread"], partitions: [2], start: "@1", limit: 1 })).toMatchObject([
    { topic: "spread", partition: 2, offset: 1, value: "via 1" },
  ]);
});

test("text, bytes, empty and null fields are kept apart", async () => {
  await createTopic("forms");
  const binary = Buffer.from([0xff, 0]);
  const timestamp = Date.now() - 1_000;
  const headers = [{ name: "a", value: "é" }, { name: "a", valueBytes: binary }, { name: "null" }];
  await client.publish("forms", [
    { key: "k", value: "\ufeffü", headers, timestamp },
    { keyBytes: binary, value: "" },
    {},
  ]);
  const [text, empty, nulls] = await client.read({ topics: ["forms"], start: "start", limit: 3 });
  expect(text).toMatchObject({ key: "k", value: "\ufeffü", headers, timestamp });
  expect(empty).toMatchObject({ keyForm: "keyBytes", valueForm: "value", value: "" });
  expect([nulls.keyForm, nulls.valueForm, text.headers[2].valueForm]).toEqual([undefined, undefined, undefined]);
  const [bytes] = await client.read({ topics: ["forms"], start: "start", limit: 1, asBytes: true });
  expect([bytes.keyBytes, bytes.headers[0].valueBytes].map((field) => Buffer.from(field).toString())).toEqual([
    "k",
    "é",
  ]);
  for await (const record of varve.consume("forms", { from: "earliest" })) {
    expect(Buffer.from(record.value).toString()).toBe("\ufeffü");
    break;
  }
});

test("a delay is stored as the SDK stores it", async () => {
  await createTopic("delayed");
  await client.publish("delayed", [{ value: "later", delayMs: 5_000 }]);
  const [{ headers }] = await client.read({ topics: ["delayed"], start: "start", limit: 1 });
  const expected = await varve.delayed("delayed", { value: "later" }, { delayMs: 5_000 });
  expect(headers.map(({ name }) => name)).toEqual(expected.headers.map(([name]) => name));
  expect(headers).not.toEqual([]);
});

test("a bad request gets a standard status with the error's name, and stores nothing", async () => {
  await createTopic("strict");
  const good = { value: "good" };
  const manyHeaders = { headers: Array(1_000).fill({}) };
  const cases = [
    ["absent", [good], status.NOT_FOUND, /^UNKNOWN_TOPIC_OR_PARTITION: topic absent/],
    ["", [good], status.INVALID_ARGUMENT, /^INVALID_REQUEST: the request names no topic/],
    ["strict", [], status.INVALID_ARGUMENT, /no records/],
    ["strict", [good, { partition: 1 }], status.INVALID_ARGUMENT, /^INVALID_RECORD: record 2: there is no partition 1/],
    ["strict", [good, { partition: -1 }], status.INVALID_ARGUMENT, /record 2: its partition/],
    ["strict", [good, { timestamp: 2 ** 60 }], status.INVALID_ARGUMENT, /record 2: its timestamp/],
    ["strict", [good, { delayMs: -1 }], status.INVALID_ARGUMENT, /record 2: its delay_ms/],
    ["strict", [good, { value: "x".repeat(2_000_000) }], status.INVALID_ARGUMENT, /^MESSAGE_TOO_LARGE: record 2/],
    [
      "strict",
      [good, { headers: Array(1_001).fill({}) }],
      status.INVALID_ARGUMENT,
      /record 2: it has more than 1000 headers/,
    ],
    ["strict", Array(101).fill(manyHeaders), status.INVALID_ARGUMENT, /more than 100000 headers/],
    ["strict", Array(publishRecordsMax + 1).fill(good), status.INVALID_ARGUMENT, /more than 10000 records/],
  ] as const;
  for (const [topic, records, code, details] of cases) {
    const error = await client.publish(topic, records).catch((rejection) => rejection);
    expect(error).toMatchObject({ code, details: expect.stringMatching(details) });
    expect(error.metadata.get("varve-error")).toEqual([error.details.split(":")[0]]);
  }
  expect(await client.publish("strict", [good])).toMatchObject({ results: [{ offset: 0 }] });
});

test("a bad subscription fails before its first response", async () => {
  await createTopic("known");
  const cases = [
    [{ topics: ["absent"] }, status.NOT_FOUND],
    [{ topics: [] }, status.INVALID_ARGUMENT],
    [{ topics: ["known"], start: "yesterday" }, status.INVALID_ARGUMENT],
    [{ topics: ["known"], cursor: "?" }, status.INVALID_ARGUMENT],
    [{ topics: ["known"], filter: "value." }, status.INVALID_ARGUMENT],
    [{ topics: ["known"], partitions: [4_000_000_000] }, status.NOT_FOUND],
    [{ topics: ["x".repeat(200_000)] }, status.INVALID_ARGUMENT],
  ] as const;
  for (const [request, code] of cases) {
    const { ended, responses } = await client.subscribe(request);
    expect([(await ended).code, responses], JSON.stringify(request).slice(0, 100)).toEqual([code, []]);
  }
});

test("arbitrary bytes are a client error", async () => {
  const same = (bytes: Buffer) => bytes;
  const codeOf = (path: string, bytes: Uint8Array) =>
    new Promise((resolve) =>
      client.stub.makeUnaryRequest(path, same, same, Buffer.from(bytes), (error) => resolve(error?.code)),
    );
  const paths = fc.constantFrom(gatewayMethods.publish, gatewayMethods.subscribe);
  const property = fc.property(paths, fc.uint8Array({ max: 63 }), async (path, bytes) => {
    expect([status.INVALID_ARGUMENT, status.NOT_FOUND]).toContain(await codeOf(path, bytes));
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

test("a subscription starts at the end, filters, and follows new topics of its pattern", async () => {
  await createTopic("live.a");
  await client.publish("live.a", recordsOf('{"n":100}'));
  using live = await nodes[1].subscribe({ topics: ["live.*"], filter: "value.n > 1" });
  await client.publish("live.a", recordsOf('{"n":1}', '{"n":2}'));
  await expect.poll(live.values, { timeout: 30_000 }).toEqual(['{"n":2}']);
  await createTopic("live.b");
  await client.publish("live.b", recordsOf('{"n":3}'));
  await expect.poll(live.values, { timeout: 30_000 }).toEqual(['{"n":2}', '{"n":3}']);
  expect(live.responses).toContainEqual(expect.objectContaining({ topicChange: { topic: "live.b", change: "added" } }));
});

test("a cursor resumes inside a batch, and reports deleted records as a gap", async () => {
  await createTopic("paged");
  await client.publish("paged", recordsOf("a", "b", "c", "d"));
  const first = await client.subscribe({ topics: ["paged"], start: "start", limit: 1 });
  await first.ended;
  const request = { topics: ["paged"], cursor: first.responses.at(-1).cursor, limit: 1 };
  expect([first.values(), await nodes[2].read(request)]).toMatchObject([["a"], [{ value: "b" }]]);
  await varve.admin.deleteRecords("paged", [{ partition: 0, before: 3 }]);
  // The other brokers still have these records in their subscribers' cache.
  const late = await nodes[1].subscribe(request);
  await late.ended;
  expect(late.responses.flatMap(({ gap }) => gap ?? [])).toEqual([
    { topic: "paged", partition: 0, fromOffset: 1, toOffset: 3, reason: "retention" },
  ]);
  expect(late.values()).toEqual(["d"]);
});

test("a stopping broker ends its subscriptions, which resume at another without a gap or duplicate", async () => {
  await createTopic("moving", 3);
  const before = await nodes[2].subscribe({ topics: ["moving"] });
  const publish = (round: string) =>
    client.publish(
      "moving",
      [0, 1, 2].map((partition) => ({ partition, value: `${round}${partition}` })),
    );
  await publish("a");
  await expect.poll(() => before.values().length, { timeout: 30_000 }).toBe(3);
  await cluster.stop(3);
  expect(await before.ended).toMatchObject({ code: status.UNAVAILABLE, details: "the server is shutting down" });
  await publish("b");
  const after = await nodes[1].read({ topics: ["moving"], cursor: before.responses.at(-1).cursor, limit: 3 });
  expect(after.map(({ value }) => value).sort()).toEqual(["b0", "b1", "b2"]);
});

test("a stopping broker finishes the Publish calls that it has started", async () => {
  await using single = await startCluster({ brokers: 1, ports: true });
  const sdk = await single.connect();
  await sdk.admin.createTopics([{ name: "last", partitions: 1 }]);
  using caller = new RecordsClient(single.bootstrap[0]);
  const publishing = caller.publish("last", recordsOf(...Array(publishRecordsMax).fill("x".repeat(500))));
  // The first record shows that the call is running.
  await caller.read({ topics: ["last"], start: "start", limit: 1 });
  await single.stop(1);
  expect(await publishing).toMatchObject({ failed: 0, results: { length: publishRecordsMax } });
});

test("Publish draws on the broker's request memory, and gives it back", async () => {
  await using small = await startCluster({ brokers: 1, ports: true, config: { "memory.pool.bytes": 16_777_216 } });
  const sdk = await small.connect();
  await sdk.admin.createTopics([{ name: "tight", partitions: 1 }]);
  using caller = new RecordsClient(small.bootstrap[0]);
  const heavy = Array(100).fill({ headers: Array(1_000).fill({}) });
  await expect(caller.publish("tight", heavy)).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  for (const offset of [0, 1, 2, 3].map((call) => call * publishRecordsMax))
    expect((await caller.publish("tight", Array(publishRecordsMax).fill({}))).results[0]).toMatchObject({ offset });
});

test("only a record above a client's receive limit exceeds that limit, and raising it gets the client past", async () => {
  await varve.admin.createTopics([{ name: "large", partitions: 1, config: { "max.message.bytes": "6000000" } }]);
  await client.publish("large", recordsOf("a".repeat(2_500_000), "b".repeat(2_500_000)));
  await client.publish("large", recordsOf("c".repeat(5_000_000)));
  const request = { topics: ["large"], start: "start" };
  expect(await client.read({ ...request, limit: 2 })).toHaveLength(2);
  await expect(client.read({ ...request, limit: 3 })).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  using raised = new RecordsClient(cluster.bootstrap[0]!, { "grpc.max_receive_message_length": -1 });
  expect((await raised.read({ ...request, limit: 3 })).map(({ value }) => value.length)).toEqual([
    2_500_000, 2_500_000, 5_000_000,
  ]);
});

test("the status of an invalid filter keeps its cause, and fits the 8 KiB of trailers that clients accept", async () => {
  const failure = await client
    .read({ topics: ["spread"], filter: `value.name == "${"語".repeat(900)}" &&` })
    .catch((error) => error);
  expect(failure).toMatchObject({
    code: status.INVALID_ARGUMENT,
    details: expect.stringMatching(/invalid filter: Unexpected token/),
  });
  expect(encodeURI(failure.details).length).toBeLessThanOrEqual(4_096);
});
