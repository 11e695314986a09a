// One key over HTTP: pages, downloads and streams, and its version as ETag and If-Match.

import { partitionOfKey } from "@varve/client";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { basic, httpClient, type Response } from "./http.ts";
import { openSocket, openSse } from "./stream-clients.ts";

const admin = { username: "admin", password: "admin-secret" };
const cluster = await startCluster({ brokers: 3, http: true, superUser: admin });
afterAll(() => cluster[Symbol.asyncDispose]());
const varve = await cluster.connect();
const urls = cluster.httpUrls;
const login = basic(admin);
const call = httpClient(urls[0]!, { headers: login });

let topics = 0;
async function create(isIndexed: boolean, partitions = 3) {
  const name = `t${++topics}`;
  const path = `/v1/topics/${name}/records`;
  await varve.admin.createTopic({ name, partitions, config: { "key.index": isIndexed } });
  return {
    name,
    path,
    get: (query: string) => call(`GET ${path}?${query}`),
    post: (body: unknown, etag?: string) => call(`POST ${path}`, body, etag === undefined ? {} : { "if-match": etag }),
    /** Writes each value to the key "a", and then records of other keys. */
    async fill(...values: string[]) {
      for (const value of values) {
        const others = ["aa", "b", "c", "d", "e", "f"].map((key) => ({ key, value: "other" }));
        expect((await call(`POST ${path}`, [{ key: "a", value }, ...others])).status).toBe(200);
      }
    },
  };
}

const valuesOf = ({ json }: Response) => json.records.map(({ value }: { value: string }) => value);
const record = { key: "a", value: "new" };

test.for([true, false])("pages and downloads select one key (index: %s)", async (isIndexed) => {
  const { get, fill } = await create(isIndexed);
  await fill("1", "2", "3", "4", "5");
  const first = await get("key=a&limit=2");
  expect(valuesOf(first)).toEqual(["1", "2"]);
  const rest = await get(`key=a&cursor=${first.json.cursor}`);
  expect(valuesOf(rest)).toEqual(["3", "4", "5"]);
  expect(rest.json.more).toBe(false);
  expect("etag" in rest.headers).toBe(isIndexed);
  const newest = await get("key=a&from=end&limit=2");
  expect(valuesOf(newest)).toEqual(["4", "5"]);
  expect(valuesOf(await get(`key=a&cursor=${newest.json.previous}`))).toEqual(["1", "2", "3"]);
  expect(valuesOf(await get("key=a&filter=value > 3"))).toEqual(["4", "5"]);
  expect(valuesOf(await get("key=a&from=-1h&until=-30m"))).toEqual([]);
  expect(valuesOf(await get(`key=a&partition=${(partitionOfKey("a", 3) + 1) % 3}`))).toEqual([]);
  expect((await get("key=none")).json).toMatchObject({ records: [], more: false });
  expect((await get("key=a&format=jsonl")).text.trim().split("\n")).toHaveLength(5);
});

test("keyB64 gives a binary key, and an empty key is not a missing one", async () => {
  const { get, post } = await create(false);
  await post([{ key: { b64: "+/8=" }, value: "binary" }, { key: "", value: "empty" }, { value: "none" }]);
  for (const text of ["%2B%2F8%3D", "+/8=", "-_8"]) expect(valuesOf(await get(`keyB64=${text}`))).toEqual(["binary"]);
  expect(valuesOf(await get("key="))).toEqual(["empty"]);
  expect((await get("keyB64=!")).json).toMatchObject({ status: 400, detail: "keyB64 is not base64" });
  expect((await get("key=a&keyB64=YQ")).status).toBe(400);
});

test("a cursor finds a key that has moved since the topic grew", async () => {
  const { name, get, post } = await create(false, 2);
  await post({ key: "a", value: "before" });
  const { cursor } = (await get("key=a")).json;
  const count = [3, 4, 5, 6].find((each) => partitionOfKey("a", each) !== partitionOfKey("a", 2))!;
  await varve.admin.createPartitions(name, count, { force: true });
  await varve.send(name, { key: "a", value: "after", partition: partitionOfKey("a", count) });
  await expect.poll(async () => valuesOf(await get(`key=a&cursor=${cursor}`))).toEqual(["after"]);
  expect(valuesOf(await get("key=a"))).toEqual(["before", "after"]);
});

test("reads of a key pass over an aborted transaction at the end of the log", async () => {
  const { name, get, post, fill } = await create(true, 1);
  await fill("1");
  const aborted = varve.transaction(async (tx) => {
    await tx.send(name, { key: "a", value: "aborted" });
    throw new Error("abort");
  });
  await expect(aborted).rejects.toThrow("abort");
  using stream = await openSse(urls[1]!, `topic=${name}&key=a&from=start`, login);
  expect(valuesOf(await get("key=a"))).toEqual(["1"]);
  await expect.poll(async () => (await post(record, (await get("key=a")).headers.etag)).status).toBe(200);
  expect((await stream.take(2)).map(({ data }) => data.value)).toEqual(["1", "new"]);
});

test.for([true, false])("a key's stream resumes after each event, on any node (index: %s)", async (isIndexed) => {
  const { name, get, fill } = await create(isIndexed);
  await fill("1", "2");
  const query = `topic=${name}&key=a&from=start`;
  using stream = await openSse(urls[0]!, query, login);
  const events = await stream.take(2);
  await fill("3", "4");
  events.push(...(await stream.take(2)));
  for (const [at, { id }] of events.slice(0, -1).entries()) {
    const later = ["2", "3", "4"].slice(at);
    using resumed = await openSse(urls[at]!, query, { ...login, "last-event-id": id! });
    expect((await resumed.take(later.length)).map(({ data }) => data.value)).toEqual(later);
    expect(valuesOf(await get(`key=a&cursor=${id}`))).toEqual(later);
  }
  using socket = await openSocket(urls[1]!, login);
  socket.send({ type: "subscribe", id: 1, topics: [name], keyB64: "YQ==", credit: 10 });
  expect(await socket.next()).toMatchObject({ type: "position" });
  await fill("5");
  expect(await socket.next()).toMatchObject({ type: "records", records: [{ key: "a", value: "5" }] });
});

test("If-Match appends only to an unchanged key, and its ETag is the SDK's version", async () => {
  const { name, get, post } = await create(true);
  const empty = (await get("key=a")).headers.etag;
  await post(["b", "c", "d", "e"].map((key) => ({ key, value: "other" })));
  const stored = await post([record, { ...record, headers: { h: "1" }, timestamp: Date.now() }], empty);
  const { offset } = stored.json.records[0];
  expect(stored.json.records).toEqual(
    [offset, offset + 1].map((offset) => ({ partition: partitionOfKey("a", 3), offset })),
  );
  expect((await post(record, empty)).json).toMatchObject({ status: 412, retriable: false, outcome: "refused" });
  expect((await post(record, stored.headers.etag)).status).toBe(200);
  const { records, version } = await varve.key(name, "a").read();
  expect(records).toHaveLength(3);
  expect((await get("key=a")).headers.etag).toBe(`"${version}"`);
});

test("writers that compete through three nodes lose and repeat nothing", async () => {
  const { path, get } = await create(true);
  const count = async (url: string) => {
    const node = httpClient(url, { headers: login });
    for (let left = 5; left > 0;) {
      const { json, headers } = await node(`GET ${path}?key=a`);
      const next = { key: "a", value: String(json.records.length) };
      const { status } = await node(`POST ${path}`, next, { "if-match": headers.etag! });
      expect([200, 412]).toContain(status);
      if (status === 200) left -= 1;
    }
  };
  await Promise.all(urls.map(count));
  expect(valuesOf(await get("key=a"))).toEqual(Array.from({ length: 15 }, (_, at) => String(at)));
});

test("an ETag never stands for a record that the client has not been shown", async () => {
  const { path, get, post, fill } = await create(true, 1);
  await fill("1", "2", "3");
  for (const query of ["filter=value > 2", "from=end&limit=1", "from=7", "from=-1h&until=-1s", "format=jsonl"])
    expect((await get(`key=a&${query}`)).headers.etag, query).toBeUndefined();
  expect((await get("from=start")).headers.etag).toBeUndefined();
  expect((await call(`HEAD ${path}?key=a`)).headers.etag).toBeUndefined();
  for (const query of ["limit=2", "until=10"])
    expect((await post(record, (await get(`key=a&${query}`)).headers.etag ?? "")).status, query).toBe(412);
  for (const query of ["limit=3", "from=end", `cursor=${(await get("key=a&limit=1")).json.cursor}`])
    expect((await post(record, (await get(`key=a&${query}`)).headers.etag ?? "")).status, query).toBe(200);
});

test("a cursor that deleted records have overtaken gets no ETag", async () => {
  const { name, get, fill } = await create(true, 1);
  await fill("1", "2", "3");
  const { cursor } = (await get("key=a&limit=1")).json;
  expect((await call(`POST /v1/topics/${name}/delete-records`, { before: "14" })).status).toBe(200);
  const page = await get(`key=a&cursor=${cursor}`);
  expect(valuesOf(page)).toEqual(["3"]);
  expect(page.headers.etag).toBeUndefined();
});

test("a condition that cannot be applied stores nothing", async () => {
  const [{ path, get, post }, other, plain] = [await create(true), await create(true), await create(false)];
  const etag = (await get("key=a")).headers.etag!;
  const cases: readonly (readonly [body: unknown, etag: string, detail: string])[] = [
    [record, "*", "not * or a list"],
    [record, "", "one ETag"],
    [record, `${etag}, ${etag}`, "one ETag"],
    [record, etag.slice(1, -1), "double quotes"],
    [record, `W/${etag}`, "weak"],
    [record, '"nonsense"', "not an ETag of this key"],
    [{ ...record, key: "b" }, etag, "not an ETag of this key"],
    [record, (await other.get("key=a")).headers.etag!, "not an ETag of this key"],
    [[record, { ...record, key: "b" }], etag, "must have one key"],
    [{ value: "1" }, etag, "needs a key"],
    [[], etag, "record"],
    [{ ...record, delayMs: 5 }, etag, "no job options"],
    [{ ...record, jobId: "j" }, etag, "no job options"],
    [{ ...record, partition: (partitionOfKey("a", 3) + 1) % 3 }, etag, "belongs in partition"],
  ];
  for (const [body, given, detail] of cases)
    expect((await post(body, given)).json).toMatchObject({ status: 400, detail: expect.stringContaining(detail) });
  expect((await call(`POST ${path}`, record, { "if-none-match": "*" })).status).toBe(400);
  expect((await post({ ...record, value: "x".repeat(1_100_000) }, etag)).status).toBe(413);
  expect((await plain.post(record, etag)).json).toMatchObject({
    status: 400,
    detail: expect.stringContaining("key.index"),
  });
  expect(valuesOf(await get(""))).toEqual([]);
  expect(valuesOf(await plain.get(""))).toEqual([]);
});

test("the caller's ACLs and produce quota apply to an append", async () => {
  const { name, path, get } = await create(true);
  const { security } = varve.admin;
  await security.createUser("ann", "a-password");
  const ann = httpClient(urls[0]!, { headers: basic({ username: "ann", password: "a-password" }) });
  const append = async (key: string, value = "1") =>
    (await ann(`POST ${path}`, { key, value }, { "if-match": (await get(`key=${key}`)).headers.etag! })).status;
  await expect.poll(() => append("ann/1")).toBe(403);
  expect((await ann(`GET ${path}?key=a`)).status).toBe(403);
  await call("PATCH /v1/quotas", { user: "ann", produceBytesPerSecond: 100_000 });
  await security.createAcls([
    { principal: "User:ann", resourceType: "topic", resourceName: name, operation: "write", keyPrefix: "ann/" },
  ]);
  await expect.poll(() => append("ann/1")).toBe(200);
  expect(await append("bo/1")).toBe(403);
  const beganMs = performance.now();
  expect(await append("ann/1", "x".repeat(300_000))).toBe(200);
  expect(await append("ann/1")).toBe(200);
  expect(performance.now() - beganMs).toBeGreaterThan(1_000);
});

test("an ETag works after elections without a record between them", async () => {
  await using single = await startCluster({ brokers: 1, http: true });
  const client = await single.connect();
  await client.admin.createTopic({ name: "t", partitions: 1, config: { "key.index": true } });
  const { version } = await client.key("t", "a").append({ value: "1" });
  for (let restarts = 0; restarts < 2; restarts += 1) {
    await single.stop(1);
    await single.restart(1);
    await client.key("t", "a").read();
  }
  const node = httpClient(single.httpUrls[0]!);
  const { etag } = (await node("GET /v1/topics/t/records?key=a")).headers;
  expect(etag).toBe(`"${version}"`);
  expect((await node("POST /v1/topics/t/records", record, { "if-match": etag! })).status).toBe(200);
});
