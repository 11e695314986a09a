// The WebSocket: produce, consume with credit, close codes and access.

import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { socketMessageBytesMax, socketProducesMax } from "../src/index.ts";
import { basic, type Call, httpClient } from "./http.ts";
import { openSocket, openSse, type SocketClient } from "./stream-clients.ts";

const admin = { username: "admin", password: "admin-password" };
const handshake = {
  connection: "upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": "MDEyMzQ1Njc4OWFiY2RlZg==",
};

let cluster: TestCluster;
let url: string;
let call: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, http: true, superUser: admin });
  url = cluster.httpUrls[0]!;
  call = httpClient(url, { headers: basic(admin) });
  for (const name of ["exact", "ordered", "credited", "shared", "metered", "h2c"])
    await call("POST /v1/topics", { name, partitions: 1 });
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function valuesFrom(client: SocketClient, count: number): Promise<{ values: string[]; cursor: string }> {
  const values: string[] = [];
  for (;;) {
    const { records = [], cursor } = await client.next();
    values.push(...records.map(({ value }: { value: string }) => value));
    if (values.length >= count) return { values, cursor };
  }
}

test("a produce is acked with its offsets, and values are kept as written", async () => {
  using client = await openSocket(url, basic(admin));
  client.socket.send('{"type":"produce","id":"a","topic":"exact","records":[{"value":{"n":12345678901234567890}}]}');
  expect(await client.next()).toEqual({ type: "ack", id: "a", records: [{ partition: 0, offset: 0 }] });
  expect((await call("GET /v1/topics/exact/records")).json.records).toMatchObject([
    { value: '{"n":12345678901234567890}' },
  ]);
});

test("pipelined messages are stored in order, beyond the in-flight limit, and a bad one fails alone", async () => {
  using client = await openSocket(url, basic(admin));
  const count = 3 * socketProducesMax;
  const bad = new Map<number, object>([
    [5, { partition: 9, value: "x" }],
    [1_500, { key: "no value" }],
  ]);
  for (let id = 0; id < count; id += 1)
    client.send({ type: "produce", id, topic: "ordered", records: [bad.get(id) ?? { value: id }] });
  const responses = [];
  while (responses.length < count) responses.push(await client.next());
  responses.sort((one, other) => one.id - other.id);
  expect(responses.filter(({ type }) => type === "problem")).toMatchObject(
    [...bad.keys()].map((id) => ({ id, problem: { index: 0 } })),
  );
  expect(responses.flatMap(({ records }) => records?.[0].offset ?? [])).toEqual(
    Array.from({ length: count - 2 }, (_, at) => at),
  );
});

test("records stop at the credit, and the cursor resumes on another node and over SSE", async () => {
  await call(
    "POST /v1/topics/credited/records",
    [..."abcdef"].map((value) => ({ value })),
  );
  using client = await openSocket(url, basic(admin));
  client.send({ type: "subscribe", id: 1, topics: ["credited"], from: "start", credit: 2 });
  expect((await valuesFrom(client, 2)).values).toEqual(["a", "b"]);
  client.send({ type: "credit", id: 1, credit: 1 });
  const { values, cursor } = await valuesFrom(client, 1);
  expect(values).toEqual(["c"]);
  client.send({ type: "unsubscribe", id: 1 });
  expect(await client.next()).toEqual({ type: "unsubscribed", id: 1 });

  using other = await openSocket(cluster.httpUrls[1]!, basic(admin));
  other.send({ type: "subscribe", id: 1, topics: ["credited"], cursor, credit: 100 });
  expect((await valuesFrom(other, 3)).values).toEqual(["d", "e", "f"]);
  using stream = await openSse(url, "topic=credited", { ...basic(admin), "last-event-id": cursor });
  expect(await stream.take(1)).toMatchObject([{ data: { value: "d" } }]);
});

test("a bad message with an id gets a problem, and the socket stays open", async () => {
  using client = await openSocket(url, basic(admin));
  for (const [message, detail] of [
    [{ type: "publish" }, "is not one of subscribe"],
    [{ type: "subscribe", topics: ["exact"] }, "credit"],
    [{ type: "subscribe", topics: ["absent"], credit: 1 }, "does not exist"],
    [{ type: "credit", credit: -1 }, "credit must be >= 0"],
    [{ type: "produce", topic: "exact", records: 7 }, "an object such as"],
  ] as const) {
    client.send({ id: 7, ...message });
    expect(await client.next()).toMatchObject({
      type: "problem",
      id: 7,
      problem: { detail: expect.stringContaining(detail) },
    });
  }
});

test.each([
  ["a binary frame", new Uint8Array(3), 1003],
  ["text that is not JSON", "hello ✓", 1007],
  ["deep nesting", `{"id":1,"topics":${"[".repeat(1_000)}${"]".repeat(1_000)}}`, 1007],
  ["a message without an id", '{"type":"credit"}', 1007],
  ["an oversized message", " ".repeat(socketMessageBytesMax + 1), 1009],
])("%s closes the socket", async (_, frame, code) => {
  using client = await openSocket(url, basic(admin));
  client.socket.send(frame);
  expect(await client.closed).toMatchObject({ code });
});

test("the handshake needs a login and this node's origin", async () => {
  expect(await httpClient(url)("GET /v1/socket", undefined, handshake)).toMatchObject({
    status: 401,
    headers: { connection: "close" },
  });
  expect((await call("GET /v1/socket", undefined, { ...handshake, origin: "https://other.example" })).status).toBe(403);
  expect((await call("GET /v1/socket")).status).toBe(426);
});

test("a POST that offers an upgrade to h2c keeps its body", async () => {
  const { json } = await call("POST /v1/topics/h2c/records", { value: "x" }, { connection: "upgrade", upgrade: "h2c" });
  expect(json.records).toEqual([{ partition: 0, offset: 0 }]);
});

test("a revoked ACL ends one user's subscription to a shared read, and a removed user's socket closes", async () => {
  const bob = { username: "bob", password: "bob-password" };
  const acl = { principal: "User:bob", operation: "read", resourceType: "topic", resourceName: "shared" } as const;
  const { security } = (await cluster.connect({ auth: admin })).admin;
  await security.createUser(bob.username, bob.password);
  await security.createAcls([acl]);
  using limited = await openSocket(url, basic(bob));
  using unlimited = await openSocket(url, basic(admin));
  for (const client of [limited, unlimited]) {
    client.send({ type: "subscribe", id: 1, topics: ["shared"], credit: 10 });
    expect(await client.next()).toMatchObject({ type: "position" });
  }
  limited.send({ type: "produce", id: 2, topic: "shared", records: [{ value: "denied" }] });
  expect(await limited.next()).toMatchObject({ id: 2, problem: { status: 403 } });
  await call("POST /v1/topics/shared/records", { value: "before" });
  expect((await valuesFrom(limited, 1)).values).toEqual(["before"]);

  await security.deleteAcls({ principal: acl.principal });
  await call("POST /v1/topics/shared/records", { value: "after" });
  expect(await limited.next()).toMatchObject({
    type: "problem",
    id: 1,
    problem: { code: "TOPIC_AUTHORIZATION_FAILED" },
  });
  expect((await valuesFrom(unlimited, 2)).values).toEqual(["before", "after"]);
  await security.deleteUser(bob.username);
  expect(await limited.closed).toEqual({ code: 4401, reason: expect.stringContaining("removed") });
});

test("a subscriber's quota slows only that subscriber", async () => {
  const carol = { username: "carol", password: "carol-password" };
  const { security } = (await cluster.connect({ auth: admin })).admin;
  await security.createUser(carol.username, carol.password);
  await security.createAcls([
    { principal: "User:carol", operation: "read", resourceType: "topic", resourceName: "metered" },
  ]);
  await security.setQuota(carol.username, { consumer_byte_rate: 1_024 });
  using limited = await openSocket(url, basic(carol));
  using unlimited = await openSocket(url, basic(admin));
  await call("POST /v1/topics/metered/records", Array(3).fill({ value: "x".repeat(500_000) }));
  for (const client of [limited, unlimited])
    client.send({ type: "subscribe", id: 1, topics: ["metered"], from: "start", credit: 10 });
  expect((await valuesFrom(unlimited, 3)).values).toHaveLength(3);
  expect((await valuesFrom(limited, 1)).values).toHaveLength(1);
  limited.send({ type: "unsubscribe", id: 1 });
  expect(await limited.next()).toEqual({ type: "unsubscribed", id: 1 });
});

test("a node that shuts down closes with 1001", async () => {
  using client = await openSocket(cluster.httpUrls[2]!, basic(admin));
  await cluster.stop(3);
  expect(await client.closed).toEqual({ code: 1001, reason: "this node is shutting down" });
});
