// Logins, ACLs, quotas and the audit log apply to a caller at every broker.

import { Agent } from "node:http";
import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { basic, type Call, httpClient } from "./http.ts";

const admin = { username: "admin", password: "admin-secret" };
const path = "/v1/topics/orders/records";
const everywhere = [0, 1, 2].map((partition) => ({ partition, value: "v" }));

let cluster: TestCluster;
let varve: Varve;
let anonymous: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, http: true, superUser: admin });
  varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 3 });
  anonymous = httpClient(cluster.httpUrls[0]!);
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function addUser(username: string, operations: readonly ("read" | "write")[], host = "*") {
  const login = { username, password: `${username}-secret` };
  const { security } = varve.admin;
  await security.createUser(username, login.password);
  const acl = { principal: `User:${username}`, resourceType: "topic", resourceName: "orders", host } as const;
  await security.createAcls(operations.map((operation) => ({ ...acl, operation })));
  return { login, call: httpClient(cluster.httpUrls[0]!, { headers: basic(login) }) };
}

test("a request without a valid login is rejected, with a Basic challenge except for a page's script", async () => {
  expect(await anonymous("GET /v1/topics")).toMatchObject({
    status: 401,
    headers: { "www-authenticate": expect.stringMatching(/^Basic/) },
  });
  const fromScript = await anonymous("GET /v1/session", undefined, { "sec-fetch-site": "same-origin", "sec-fetch-mode": "cors" });
  expect(fromScript).toMatchObject({ status: 401, headers: { "www-authenticate": 'Bearer realm="varve"' } });
  for (const authorization of [basic({ ...admin, password: "wrong" }).authorization, "Bearer varve.e30=.AAAA", "Relay %7B%7D"]) {
    expect((await anonymous(`POST ${path}`, everywhere, { authorization })).status).toBe(401);
  }
});

test("a user may do what the ACLs allow, and a hidden topic looks the same whether or not it exists", async () => {
  const { call } = await addUser("writer", ["write"]);
  await varve.admin.createTopic({ name: "secret", partitions: 1 });
  expect((await call(`POST ${path}`, everywhere)).status).toBe(200);
  expect((await call("GET /v1/topics")).json.topics).toMatchObject([{ name: "orders" }]);
  for (const route of [`GET ${path}?from=now`, "DELETE /v1/topics/orders", "GET /v1/topics/secret", "GET /v1/topics/absent"]) {
    expect((await call(route)).json).toMatchObject({ status: 403, code: "TOPIC_AUTHORIZATION_FAILED" });
  }
  expect((await call("GET /v1/topics/secret/settings")).json.detail).toMatch(/^node \d: User:writer lacks/);
  for (const topic of ["secret", "absent"]) expect((await call(`POST /v1/topics/${topic}/records`, { value: 1 })).status).toBe(403);
});

test("the other brokers see the caller's own address", async () => {
  const { call } = await addUser("local", ["write", "read"], "127.0.0.1");
  expect((await call(`POST ${path}`, everywhere)).status).toBe(200);
  expect((await call(`GET ${path}?from=end&limit=3`)).json.records).toHaveLength(3);
  const elsewhere = await addUser("elsewhere", ["write"], "192.0.2.1");
  expect((await elsewhere.call(`POST ${path}`, everywhere)).status).toBe(403);
});

test("the audit log has the caller, and a login only on the node that checked it", async () => {
  await httpClient(cluster.httpUrls[1]!, { headers: basic(admin) })("POST /v1/topics", { name: "audited", partitions: 1 });
  const lines = [1, 2, 3].map((node) => cluster.log(node).split("\n"));
  expect(lines.flat().find((line) => /change.*audited/.test(line))).toMatch(/admin.*127\.0\.0\.1.*http/);
  expect(lines.map((log) => log.some((line) => /login\b.*writer/.test(line)))).toEqual([true, false, false]);
});

test("a revoked ACL and a removed user lose access at once", async () => {
  const { call, login } = await addUser("leaver", ["write", "read"]);
  const { headers } = await anonymous("POST /v1/session", login);
  const cookie = headers["set-cookie"]![0]!.split(";")[0]!;
  expect((await call(`POST ${path}`, everywhere)).status).toBe(200);
  await varve.admin.security.deleteAcls({ principal: "User:leaver", operation: "write" });
  expect((await call(`POST ${path}`, everywhere)).status).toBe(403);
  await varve.admin.security.deleteUser("leaver");
  expect((await call(`GET ${path}`)).status).toBe(401);
  await varve.admin.security.createUser("leaver", login.password);
  expect((await anonymous(`GET ${path}`, undefined, { cookie })).status).toBe(401);
  expect((await call(`GET ${path}`)).status).toBe(200);
});

test("the connection quota counts HTTP connections only, and the byte rate delays records", async () => {
  const { login } = await addUser("limited", ["write"]);
  await varve.admin.security.setQuota("limited", { connections: 1, producer_byte_rate: 10_000 });
  const agent = new Agent({ keepAlive: true });
  const call = httpClient(cluster.httpUrls[0]!, { headers: basic(login), agent });
  expect((await call(`POST ${path}`, everywhere)).status).toBe(200);
  expect((await anonymous("GET /v1/session", undefined, basic(login))).json).toMatchObject({ status: 429, retriable: true });
  const startedMs = performance.now();
  for (let sent = 0; sent < 7; sent += 1) await call(`POST ${path}`, { value: "x".repeat(4_000), partition: 1 });
  // A lower bound, which a slow machine cannot break.
  expect(performance.now() - startedMs).toBeGreaterThan(300);
  agent.destroy();
});

test("a page that has waited for the read quota holds what was fetched for it", async () => {
  const { call } = await addUser("throttled", ["read"]);
  const { records } = (
    await httpClient(cluster.httpUrls[0]!, { headers: basic(admin) })(
      `POST ${path}`,
      Array(10).fill({ partition: 0, value: "x".repeat(3_000) }),
    )
  ).json;
  await varve.admin.security.setQuota("throttled", { consumer_byte_rate: 12_000 });
  const read = async () => (await call(`GET ${path}?from=0:${records[0].offset}`)).json.records.length;
  expect([await read(), await read()]).toEqual([10, 10]);
});

test("a browser logs in for a cookie, which other sites cannot use and a logout ends", async () => {
  expect((await anonymous("POST /v1/session", { ...admin, password: "wrong" })).status).toBe(401);
  const { headers, json } = await anonymous("POST /v1/session", admin);
  expect(json).toMatchObject({ user: "admin", accessControl: "enforce", nodeId: 1 });
  const [cookie, ...attributes] = headers["set-cookie"]![0]!.split("; ");
  expect(attributes).toEqual(["Path=/v1", "HttpOnly", "SameSite=Strict"]);
  const browser = httpClient(cluster.httpUrls[0]!, { headers: { cookie: `theme=dark; ${cookie}` } });
  expect((await browser("GET /v1/session")).json).toEqual(json);
  expect((await browser(`POST ${path}`, everywhere, { origin: cluster.httpUrls[0]! })).status).toBe(200);
  expect((await browser(`POST ${path}`, everywhere, { origin: "http://127.0.0.1:1" })).status).toBe(403);
  expect((await browser("DELETE /v1/session")).headers["set-cookie"]![0]).toContain("Max-Age=0");
  expect((await browser("GET /v1/session")).status).toBe(401);
});
