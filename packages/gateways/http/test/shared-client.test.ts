// Records and jobs go through the node's own client, which must enforce what the brokers would.

import { Gateway } from "@varve/gateway";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test, vi } from "vitest";
import { basic, httpClient } from "./http.ts";

const acquire = vi.spyOn(Gateway.prototype, "acquire");
const admin = { username: "admin", password: "admin-secret" };
const records = "/v1/topics/t/records";

async function setUp() {
  const config = { "share.coordinator.state.topic.num.partitions": 1 };
  const cluster = await startCluster({ brokers: 1, http: true, superUser: admin, config });
  const varve = await cluster.connect();
  const { security } = varve.admin;
  await varve.admin.createTopic({ name: "t", partitions: 1 });
  await varve.admin.queues.create("q", { topics: "t" });
  const aclOf = (user: string, operation: "read" | "write", resourceName: "t" | "q") =>
    ({
      principal: `User:${user}`,
      resourceType: resourceName === "t" ? "topic" : "group",
      resourceName,
      operation,
    }) as const;
  const login = async (username: string) => {
    await security.createUser(username, "a-password");
    return httpClient(cluster.httpUrls[0]!, { headers: basic({ username, password: "a-password" }) });
  };
  const worker = async (user: string) => {
    await security.createAcls([aclOf(user, "write", "t"), aclOf(user, "read", "t"), aclOf(user, "read", "q")]);
    return login(user);
  };
  return { cluster, varve, security, aclOf, login, worker };
}

const current = await setUp();
afterAll(() => current.cluster[Symbol.asyncDispose]());

/** @returns the users for which the node used a client of their own. */
async function writeReadAndWork({ worker }: typeof current): Promise<string[]> {
  const call = await worker("ann");
  acquire.mockClear();
  expect((await call(`POST ${records}`, { value: "job" })).status).toBe(200);
  expect((await call(`GET ${records}?from=start`)).json.records).toMatchObject([{ value: "job" }]);
  const { jobs } = (await call("POST /v1/queues/q/take", { topic: "t", waitMs: 20_000 })).json;
  expect((await call("POST /v1/queues/q/acks", { receipts: [jobs[0].receipt] })).status).toBe(204);
  return [...new Set(acquire.mock.calls.map(([{ user }]) => user))];
}

test("writing, reading and working need no client for the caller", async () => {
  expect(await writeReadAndWork(current)).toEqual([]);
});

test("a receipt grants nothing, and a take cannot create a queue that its caller may not", async () => {
  const { worker, login, security, varve } = current;
  const [call, stranger] = [await worker("bo"), await login("eve")];
  await call(`POST ${records}`, { value: "job" });
  const { jobs } = (await call("POST /v1/queues/q/take", { topic: "t", waitMs: 20_000 })).json;
  const acks = { receipts: [jobs[0].receipt] };
  expect((await stranger("POST /v1/queues/q/acks", acks)).json).toMatchObject({
    status: 403,
    failed: [{ index: 0, code: "GROUP_AUTHORIZATION_FAILED", outcome: "refused" }],
  });
  expect((await call("POST /v1/queues/q/acks", acks)).status).toBe(204);
  await security.createAcls([{ principal: "User:bo", resourceType: "group", resourceName: "new", operation: "read" }]);
  expect((await call("POST /v1/queues/new/take", { topic: "t" })).status).toBe(403);
  expect(await varve.admin.queues.list()).toMatchObject([{ groupId: "q" }]);
});

test("a key prefix confines a write, and one foreign key rejects the whole request", async () => {
  const { login, security, aclOf, varve } = current;
  await security.createAcls([{ ...aclOf("cy", "write", "t"), keyPrefix: "é/cy/" }]);
  const call = await login("cy");
  const own = { key: "é/cy/heat", value: "1" };
  const [{ offset }] = (await call(`POST ${records}`, own)).json.records;
  for (const foreign of [{ key: "é/bo/heat", value: "2" }, { value: "no key" }]) {
    expect((await call(`POST ${records}`, [own, foreign])).json).toMatchObject({
      status: 403,
      detail: expect.stringContaining("record 2"),
    });
  }
  expect(await varve.admin.listOffsets("t", "latest")).toMatchObject([{ offset: offset + 1 }]);
  expect((await call(`GET ${records}`)).status).toBe(403);
  expect((await call(`POST ${records}`, { ...own, delayMs: 1_000 })).status).toBe(200);
  expect((await call(`POST ${records}`, { ...own, delayMs: 30 * 86_400_000 })).json).toMatchObject({
    status: 403,
    detail: expect.stringContaining("a delay beyond its retention.ms"),
  });
});

test("a deny of describe blocks writing, reading and working, as it does at the brokers", async () => {
  const { worker, security, aclOf } = current;
  const call = await worker("di");
  expect((await call(`POST ${records}`, { value: "job" })).status).toBe(200);
  await security.createAcls([{ ...aclOf("di", "read", "t"), operation: "describe", permission: "deny" }]);
  const denial = { status: 403, detail: expect.stringContaining("lacks the describe permission") };
  expect((await call(`POST ${records}`, { value: "job" })).json).toMatchObject(denial);
  expect((await call(`GET ${records}`)).json).toMatchObject(denial);
  expect((await call("POST /v1/queues/q/take", { topic: "t" })).json).toMatchObject(denial);
});

test("a key prefix also confines job ids, reply subjects and the other control headers", async () => {
  const { login, worker, security, aclOf } = current;
  await security.createAcls([
    { ...aclOf("fay", "write", "t"), keyPrefix: "fay/" },
    { ...aclOf("fay", "read", "t"), resourceName: "mqtt", keyPrefix: "fay/" },
  ]);
  const [limited, whole] = [await login("fay"), await worker("gus")];
  const own = { key: "fay/a", value: "1" };
  const harmless = { "varve.reply.subject": "fay/inbox", "varve.correlation.id": "7", trace: "x" };
  for (const fields of [{ jobId: "fay/1", priority: -1, keepResult: true }, { headers: harmless }])
    expect((await limited(`POST ${records}`, { ...own, ...fields })).status).toBe(200);
  for (const [fields, cause] of [
    [{ jobId: "gus/1" }, "a job id"],
    [{ headers: { "varve.job.id": "gus/1" } }, "a job id"],
    [{ priority: 1 }, "a priority above 0"],
    [{ headers: { "varve.deliver.at": "99999999999999" } }, "a delay beyond"],
    [{ headers: { "varve.reply.subject": "gus/door" } }, "a reply subject"],
    [{ headers: { "varve.dlq.topic": "other" } }, "varve.dlq.topic"],
    [{ headers: { "varve.request.id": "1" } }, "varve.request.id"],
  ] as const) {
    const { json } = await limited(`POST ${records}`, { ...own, ...fields });
    expect(json).toMatchObject({ status: 403, detail: expect.stringContaining(cause) });
    expect((await whole(`POST ${records}`, { ...own, ...fields })).status).toBe(200);
  }
});
