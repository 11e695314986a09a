// The topic routes, and that any node serves any partition.

import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Call, httpClient } from "./http.ts";

let cluster: TestCluster;
let nodes: Call[];
let call: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, http: true });
  nodes = cluster.httpUrls.map((url) => httpClient(url));
  call = nodes[0]!;
});
afterAll(() => cluster[Symbol.asyncDispose]());

test("any node produces to and reads from every partition", async () => {
  expect(await call("POST /v1/topics", { name: "spread", partitions: 3 })).toMatchObject({
    status: 201,
    json: { partitionCount: 3 },
  });
  for (const [at, node] of nodes.entries()) {
    const { json } = await node(
      "POST /v1/topics/spread/records",
      [0, 1, 2].map((partition) => ({ partition, value: `via ${at}` })),
    );
    expect(json).toEqual({ topic: "spread", records: [0, 1, 2].map((partition) => ({ partition, offset: at })) });
  }
  for (const node of nodes)
    expect((await node("GET /v1/topics/spread/records?from=start")).json.records).toHaveLength(9);
  const { partitions } = (await call("GET /v1/topics/spread")).json;
  expect(partitions.map(({ leader }) => leader).sort()).toEqual([1, 2, 3]);
  expect(partitions[0]).toMatchObject({
    startOffset: 0,
    endOffset: 3,
    inSyncReplicas: expect.arrayContaining([1, 2, 3]),
  });
});

test("a bad topic name is explained in words, in a body and in a path", async () => {
  const problem = "has a character outside a-z, A-Z, 0-9, '.', '_' and '-'";
  expect((await call("POST /v1/topics", { name: "my orders" })).json.detail).toBe(`name "my orders" ${problem}`);
  expect((await call("GET /v1/topics/orders%20")).json.detail).toBe(`topic "orders " ${problem}`);
});

test("the list is searched and paged by name", async () => {
  for (const name of ["shop.c", "shop.a", "Shop.b", "mail"]) await call("POST /v1/topics", { name, partitions: 1 });
  const first = (await call("GET /v1/topics?search=SHOP&limit=2")).json;
  expect(first).toMatchObject({ topics: [{ name: "Shop.b" }, { name: "shop.a" }], total: 3, next: "shop.a" });
  expect((await call(`GET /v1/topics?search=SHOP&limit=2&after=${first.next}`)).json).toMatchObject({
    topics: [{ name: "shop.c" }],
    next: null,
  });
});

test("settings are set and reset, partitions added, and the topic deleted", async () => {
  await call("POST /v1/topics", { name: "life", partitions: 1, config: { "retention.ms": 60_000 } });
  expect(
    (await call("PATCH /v1/topics/life/settings", { "retention.ms": null, "cleanup.policy": "compact" })).status,
  ).toBe(204);
  const { settings } = (await call("GET /v1/topics/life/settings")).json;
  expect(settings.filter(({ isSet }) => isSet)).toMatchObject([{ key: "cleanup.policy", value: "compact" }]);
  expect((await call("POST /v1/topics/life/partitions", { partitions: 2 })).json.detail).toContain("is compacted");
  expect((await call("POST /v1/topics/life/partitions", { partitions: 2, force: true })).status).toBe(204);
  expect((await call("POST /v1/topics/life/records", { key: "k", value: 1, partition: 1 })).json.records).toEqual([
    { partition: 1, offset: 0 },
  ]);
  expect((await call("DELETE /v1/topics/life")).status).toBe(204);
  expect((await call("GET /v1/topics/life")).status).toBe(404);
  await call("POST /v1/topics", { name: "life", partitions: 1 });
  expect((await call("POST /v1/topics/life/records", { value: 1 })).json.records).toEqual([
    { partition: 0, offset: 0 },
  ]);
});

test("the list has sizes, policy and health on request, and sorts by them across pages", async () => {
  const configs = { "disk.a": { "cleanup.policy": "compact" }, "disk.b": { "retention.ms": -1 }, "disk.c": {} };
  for (const [at, [name, config]] of Object.entries(configs).entries()) {
    await call("POST /v1/topics", { name, partitions: 1, config });
    await call(`POST /v1/topics/${name}/records`, Array([3, 20, 1][at]).fill({ key: "k", value: "v" }));
  }
  const list = async (query: string) => (await call(`GET /v1/topics?search=disk.&${query}`)).json;
  const names = async (query: string) => (await list(query)).topics.map(({ name }) => name);
  expect((await list("")).topics[0]).not.toHaveProperty("bytes");
  const first = await list("details=true&sort=bytes&descending=true&limit=2");
  const { bytes } = (await call("GET /v1/topics/disk.b")).json.partitions[0];
  expect(bytes).toBeGreaterThan(61);
  expect(first.topics).toMatchObject([
    { name: "disk.b", records: 20, bytes, diskBytes: 3 * bytes, retentionMs: -1, health: "healthy" },
    { name: "disk.a", records: 3, cleanupPolicy: "compact" },
  ]);
  expect(await names(`sort=bytes&descending=true&after=${first.next}`)).toEqual(["disk.c"]);
  expect(await names("sort=policy")).toEqual(["disk.c", "disk.b", "disk.a"]);
  expect(await names("descending=true&after=disk.c")).toEqual(["disk.b", "disk.a"]);
});

test("a topic lists the groups and queues that read it", async () => {
  const { admin } = await cluster.connect();
  await admin.groups.seek("reader", { offset: 5 }, { topics: ["disk.b"] });
  await admin.groups.seek("other", "start", { topics: ["disk.a"] });
  await call("POST /v1/queues/worker/take", { topic: "disk.b", waitMs: 5_000 });
  expect((await call("GET /v1/topics/disk.b/consumers")).json).toEqual({
    groups: [{ groupId: "reader", state: "empty", memberCount: 0, lag: 15 }],
    queues: [{ groupId: "worker", memberCount: 0, depth: 20 }],
    unchecked: 0,
  });
});

test("records are deleted after a preview, and never past the end", async () => {
  const remove = (body: object) => call("POST /v1/topics/disk.b/delete-records", body);
  const start = async () => (await call("GET /v1/topics/disk.b")).json.partitions[0].startOffset;
  expect((await remove({ before: "end", dryRun: true })).json).toEqual({
    applied: false,
    partitions: [{ partition: 0, startOffset: 0, endOffset: 20, offset: 20 }],
  });
  expect((await remove({ before: "21" })).json).toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
  expect((await remove({ before: "-1h" })).json).toMatchObject({ partitions: [{ offset: 0 }] });
  expect(await start()).toBe(0);
  expect((await remove({ before: { offsets: [{ partition: 0, offset: 7 }] } })).json.applied).toBe(true);
  expect(await start()).toBe(7);
});

test.each([
  ["POST /v1/topics", { name: "spread" }, 409, "TOPIC_ALREADY_EXISTS", /spread/],
  [
    "POST /v1/topics",
    { name: "x", partition: 3 },
    400,
    "INVALID_REQUEST",
    /unknown field "partition"; it takes name, partitions/,
  ],
  ["POST /v1/topics", { name: "x", partitions: "3" }, 400, "INVALID_REQUEST", /partitions must be integer/],
  ["POST /v1/topics", { name: "x", config: { retention: 1 } }, 400, "INVALID_CONFIG", /retention/],
  ["POST /v1/topics", "[".repeat(100_000), 400, "INVALID_REQUEST", /nested/],
  ["POST /v1/topics", undefined, 400, "INVALID_REQUEST", /the body must be object/],
  ["GET /v1/topics?limit=0", undefined, 400, "INVALID_REQUEST", /limit must be >= 1/],
  ["GET /v1/topics/%zz", undefined, 400, "INVALID_REQUEST", /url/i],
  ["PUT /v1/topics", undefined, 405, "INVALID_REQUEST", /GET, HEAD, POST/],
  ["GET /v1/nothing", undefined, 404, "RESOURCE_NOT_FOUND", /no route/],
])("%s is rejected with a problem (%#)", async (route, body, status, code, detail) => {
  const { headers, json } = await call(route, body);
  expect(headers).toMatchObject({
    "content-type": expect.stringMatching(/^application\/problem\+json/),
    "x-content-type-options": "nosniff",
  });
  expect(json).toMatchObject({ status, code, detail: expect.stringMatching(detail), advice: expect.any(String) });
});

test("the OpenAPI description has each route with its errors", async () => {
  const { paths, components } = (await call("GET /v1/openapi.json")).json;
  const { responses } = paths["/v1/topics/{topic}/records"].post;
  expect(responses["4XX"].content["application/problem+json"].schema).toEqual({ $ref: "#/components/schemas/Problem" });
  expect(components.schemas.Problem.required).toContain("advice");
});

test("the other nodes keep serving after a kill, and the node returns on its port", async () => {
  cluster.kill(3);
  const records = [0, 1, 2].map((partition) => ({ partition, value: "after" }));
  expect((await call("POST /v1/topics/spread/records", records)).json.records.map(({ offset }) => offset)).toEqual([
    3, 3, 3,
  ]);
  const [degraded] = (await call("GET /v1/topics?search=spread&details=true")).json.topics;
  expect(degraded).toMatchObject({ health: "under-replicated", records: 12, diskBytes: 2 * degraded.bytes });
  const { admin } = await cluster.connect();
  const named = (await admin.describeHealth()).underReplicated.first.map(({ topicName }) => topicName);
  expect([named[0], named.at(-1)]).toEqual(["Shop.b", expect.stringMatching(/^__/)]);
  await expect(nodes[2]!("GET /v1/topics")).rejects.toThrow(/ECONNREFUSED/);
  await cluster.restart(3);
  expect((await nodes[2]!("GET /v1/topics/spread/records")).json.records).toHaveLength(12);
});

test("a setting that the topic inherits from the cluster says so", async () => {
  await call("POST /v1/topics", { name: "heir", partitions: 1 });
  const { admin } = await cluster.connect();
  await admin.settings.alter({ set: { "log.roll.jitter.ms": "1s" } });
  const inherited = async () =>
    (await call("GET /v1/topics/heir/settings")).json.settings.filter((setting) => "defaultSource" in setting);
  await expect
    .poll(inherited)
    .toMatchObject([
      { key: "segment.jitter.ms", value: "1000", isSet: false, defaultValue: "1000", defaultSource: "cluster" },
    ]);
});
