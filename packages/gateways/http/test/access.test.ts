// Logins, ACLs, quotas and the audit log apply to a caller at every broker.

import { once } from "node:events";
import { Agent } from "node:http";
import type { Varve } from "@varve/client";
import { nodeClock, nodeEntropy } from "@varve/runtime/node";
import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { StreamTickets } from "../src/access/stream-tickets.ts";
import { streamTicketMs } from "../src/limits.ts";
import { basic, type Call, httpClient } from "./http.ts";
import { openSse } from "./stream-clients.ts";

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

test("a page's request without any credentials is no failed login", async () => {
  const headers = { "sec-fetch-site": "same-origin", "sec-fetch-mode": "cors" };
  expect((await anonymous("GET /v1/session", undefined, headers)).status).toBe(401);
  expect(cluster.log(1)).not.toContain("login-failed");
});

test("a request without a valid login is rejected, with a Basic challenge except for a page's script", async () => {
  expect(await anonymous("GET /v1/topics")).toMatchObject({
    status: 401,
    headers: { "www-authenticate": expect.stringMatching(/^Basic/) },
  });
  const fromScript = await anonymous("GET /v1/session", undefined, {
    "sec-fetch-site": "same-origin",
    "sec-fetch-mode": "cors",
  });
  expect(fromScript).toMatchObject({ status: 401, headers: { "www-authenticate": 'Bearer realm="varve"' } });
  for (const authorization of [
    basic({ ...admin, password: "wrong" }).authorization,
    "Bearer varve.e30=.AAAA",
    "Relay %7B%7D",
  ]) {
    expect((await anonymous(`POST ${path}`, everywhere, { authorization })).status).toBe(401);
  }
});

test("a rejected token gets a Bearer challenge", async () => {
  const { headers } = await anonymous("GET /v1/topics", undefined, { authorization: "Bearer a.b.c" });
  expect(headers["www-authenticate"]).toBe('Bearer realm="varve", error="invalid_token"');
});

test("a login with a token over the limit is told the limit", async () => {
  const logIn = async (length: number) => (await anonymous("POST /v1/session", { token: "a".repeat(length) })).json;
  expect(await logIn(32_761)).toMatchObject({ status: 401 });
  expect(await logIn(32_762)).toMatchObject({ status: 400, detail: "token must NOT have more than 32761 characters" });
  expect(await logIn(40_000)).toMatchObject({ status: 413, advice: expect.stringContaining("fit 32768 bytes") });
});

test("HEAD gives the headers of GET, except on streams", async () => {
  const call = httpClient(cluster.httpUrls[0]!, { headers: basic(admin) });
  for (const route of ["/", "/v1/topics", `${path}?format=csv`]) {
    const [head, get] = [await call(`HEAD ${route}`), await call(`GET ${route}`)];
    expect([head.status, head.text]).toEqual([200, ""]);
    for (const name of ["content-type", "content-length", "content-disposition"])
      expect(head.headers[name]).toBe(get.headers[name]);
  }
  expect(await call("HEAD /v1/stream?topic=orders")).toMatchObject({ status: 405, headers: { allow: "GET" } });
});

test("a user may do what the ACLs allow, and a hidden topic looks the same whether or not it exists", async () => {
  const { call } = await addUser("writer", ["write"]);
  await varve.admin.createTopic({ name: "secret", partitions: 1 });
  expect((await call(`POST ${path}`, everywhere)).status).toBe(200);
  expect((await call("GET /v1/topics")).json.topics).toMatchObject([{ name: "orders" }]);
  for (const route of [
    `GET ${path}?from=now`,
    "DELETE /v1/topics/orders",
    "GET /v1/topics/secret",
    "GET /v1/topics/absent",
  ]) {
    expect((await call(route)).json).toMatchObject({ status: 403, code: "TOPIC_AUTHORIZATION_FAILED" });
  }
  expect((await call("GET /v1/topics/secret/settings")).json.detail).toMatch(/^node \d: User:writer lacks/);
  for (const topic of ["secret", "absent"])
    expect((await call(`POST /v1/topics/${topic}/records`, { value: 1 })).status).toBe(403);
});

test("the other brokers see the caller's own address", async () => {
  const { call } = await addUser("local", ["write", "read"], "127.0.0.1");
  expect((await call(`POST ${path}`, everywhere)).status).toBe(200);
  expect((await call(`GET ${path}?from=end&limit=3`)).json.records).toHaveLength(3);
  const elsewhere = await addUser("elsewhere", ["write"], "192.0.2.1");
  expect((await elsewhere.call(`POST ${path}`, everywhere)).status).toBe(403);
});

test("the audit log has the caller, and a login only on the node that checked it", async () => {
  await httpClient(cluster.httpUrls[1]!, { headers: basic(admin) })("POST /v1/topics", {
    name: "audited",
    partitions: 1,
  });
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
  expect((await anonymous("GET /v1/session", undefined, basic(login))).json).toMatchObject({
    status: 429,
    retriable: true,
  });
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
  expect(attributes).toEqual(["HttpOnly", "SameSite=Strict"]);
  const browser = httpClient(cluster.httpUrls[0]!, { headers: { cookie: `theme=dark; ${cookie}` } });
  expect((await browser("GET /v1/session")).json).toEqual(json);
  expect((await browser(`POST ${path}`, everywhere, { origin: cluster.httpUrls[0]! })).status).toBe(200);
  expect((await browser(`POST ${path}`, everywhere, { origin: "http://127.0.0.1:1" })).status).toBe(403);
  expect((await browser("DELETE /v1/session")).headers["set-cookie"]![0]).toContain("Max-Age=0");
  expect((await browser("GET /v1/session")).status).toBe(401);
});

test("a ticket opens streams with its user's rights, and nothing else", async () => {
  const url = cluster.httpUrls[0]!;
  const { call } = await addUser("viewer", ["read"]);
  const { ticket } = (await call("POST /v1/session/tickets")).json;
  using stream = await openSse(url, `topic=orders&ticket=${ticket}`);
  expect(await stream.next()).toMatchObject({ event: "position" });
  const socket = new WebSocket(`${url.replace("http", "ws")}/v1/socket?ticket=${ticket}`);
  await once(socket, "open");
  expect((await anonymous(`GET /v1/stream?topic=secret&ticket=${ticket}`)).status).toBe(403);
  for (const route of [`GET ${path}`, "POST /v1/session/tickets"])
    expect((await anonymous(`${route}?ticket=${ticket}`)).status).toBe(401);
  expect((await httpClient(cluster.httpUrls[1]!)(`GET /v1/stream?topic=orders&ticket=${ticket}`)).status).toBe(401);

  const closed = once(socket, "close");
  await varve.admin.security.deleteUser("viewer");
  expect((await closed)[0].code).toBe(4401);
  expect((await anonymous(`GET /v1/stream?topic=orders&ticket=${ticket}`)).status).toBe(401);
});

test("a logout ends the tickets of its login, and their streams", async () => {
  const cookie = (await anonymous("POST /v1/session", admin)).headers["set-cookie"]![0]!.split(";")[0]!;
  const query = `topic=orders&ticket=${(await anonymous("POST /v1/session/tickets", undefined, { cookie })).json.ticket}`;
  using stream = await openSse(cluster.httpUrls[0]!, query);
  await anonymous("DELETE /v1/session", undefined, { cookie });
  expect(await stream.take(1)).toMatchObject([{ event: "problem", data: { status: 401 } }]);
  expect((await anonymous(`GET /v1/stream?${query}`)).status).toBe(401);
});

test("a new password ends the cookies and tickets of the old one, also on a connection that logs in again", async () => {
  const { login } = await addUser("rotated", ["read"]);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const call = httpClient(cluster.httpUrls[0]!, { agent });
  const logIn = async (body: unknown) => ({
    cookie: (await call("POST /v1/session", body)).headers["set-cookie"]![0]!.split(";")[0]!,
  });
  const ticketOf = async (headers: Record<string, string>) =>
    (await call("POST /v1/session/tickets", undefined, headers)).json.ticket;
  // Without a WebSocket handshake, a valid ticket gets 426.
  const statusOf = async (ticket: string) => (await call(`GET /v1/socket?ticket=${ticket}`)).status;
  const old = await logIn(login);
  const tickets = [await ticketOf(old), await ticketOf(basic(login))];
  expect(await Promise.all(tickets.map(statusOf))).toEqual([426, 426]);

  await varve.admin.security.setPassword("rotated", "another-secret");
  const renewed = await logIn({ ...login, password: "another-secret" });
  expect(await Promise.all([...tickets, await ticketOf(renewed)].map(statusOf))).toEqual([401, 401, 426]);
  expect((await call("GET /v1/session", undefined, old)).status).toBe(401);
  agent.destroy();
});

test("a ticket expires", () => {
  let nowMs = 0;
  const tickets = new StreamTickets({
    clock: { ...nodeClock, wallMs: () => nowMs, monotonicMs: () => nowMs },
    entropy: nodeEntropy(),
  });
  const caller = {
    holder: "user ann",
    login: undefined,
    expiresMs: undefined,
    token: () => "token",
    isPasswordCurrent: () => true,
  };
  const { ticket, expiresMs } = tickets.issue(caller);
  nowMs = streamTicketMs - 1;
  expect([tickets.find(ticket).token, expiresMs]).toEqual(["token", streamTicketMs]);
  nowMs += 1;
  expect(() => tickets.find(ticket)).toThrow("expired");
});
