// The routes for users, ACLs, quotas and the caller's permissions.

import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { basic, httpClient } from "./http.ts";

const superUser = { username: "admin", password: "admin-password" };
const cluster = await startCluster({ brokers: 1, http: true, superUser });
afterAll(() => cluster[Symbol.asyncDispose]());
const url = cluster.httpUrls[0]!;

/** A cookie saves verifying the password for each request. */
async function logIn(username: string, password: string) {
  const { headers } = await httpClient(url)("POST /v1/session", { username, password });
  return httpClient(url, { headers: { cookie: headers["set-cookie"]![0]!.split(";")[0]!, origin: url } });
}
const admin = await logIn(superUser.username, superUser.password);
const statusAs = async (username: string, password: string) =>
  (await httpClient(url)("GET /v1/session", undefined, basic({ username, password }))).status;

test("a user is created, listed without secrets, given a new password and deleted", async () => {
  const name = "ops/<b>é</b>";
  const path = `/v1/users/${encodeURIComponent(name)}`;
  expect(await admin("POST /v1/users", { name, password: "first" })).toMatchObject({ status: 201, json: { name } });
  expect((await admin("POST /v1/users", { name, password: "other" })).status).toBe(409);
  const mechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512"];
  expect((await admin("GET /v1/users")).json.users).toEqual([
    { name: "admin", mechanisms, isSuperUser: true },
    { name, mechanisms, isSuperUser: false },
  ]);
  expect((await admin(`PUT ${path}/password`, { password: "second" })).status).toBe(204);
  expect([await statusAs(name, "second"), await statusAs(name, "first")]).toEqual([200, 401]);
  expect((await admin(`DELETE ${path}`)).status).toBe(204);
  expect((await admin(`DELETE ${path}`)).status).toBe(404);
});

test("a delete reaches a name that a path cannot hold, which an earlier release may have stored", async () => {
  expect((await admin("POST /v1/users", { name: "..", password: "secret" })).status).toBe(400);
  expect((await admin("DELETE /v1/users?name=..")).json.detail).toContain('there is no user ".."');
});

test("no error quotes a password", async () => {
  const password = "hunter2".repeat(200);
  for (const body of [
    { name: "eve", password },
    { name: "*", password: "hunter2" },
    '{"name":"eve","password":hunter2}',
  ]) {
    const { status, text } = await admin("POST /v1/users", body, { "content-type": "application/json" });
    expect([status, text.includes("hunter")]).toEqual([400, false]);
  }
});

test("a caller who changes its own password or deletes itself gets the response, and its login ends", async () => {
  await admin("POST /v1/users", { name: "olga", password: "first" });
  await admin("POST /v1/acls", { acls: [{ principal: "User:olga", operation: "alter", resourceType: "cluster" }] });
  const first = await logIn("olga", "first");
  expect(await first("PUT /v1/users/olga/password", { password: "second" })).toMatchObject({ status: 204 });
  expect((await first("GET /v1/session")).status).toBe(401);
  const second = await logIn("olga", "second");
  expect(await second("DELETE /v1/users/olga")).toMatchObject({ status: 204 });
  expect((await second("GET /v1/session")).status).toBe(401);
  expect((await admin("DELETE /v1/acls?principal=User:olga&operation=alter&resourceType=cluster")).status).toBe(204);
});

test("ACLs are paged and searched, and a delete removes exactly one", async () => {
  const base = { principal: "User:bob", operation: "read", resourceType: "topic", resourceName: "orders" };
  const others = [{ patternType: "prefixed" }, { permission: "deny" }, { host: "10.0.0.7" }, { resourceName: "*" }];
  const acls = [base, ...others.map((other) => ({ ...base, ...other }))];
  const invalid = await admin("POST /v1/acls", { acls: [...acls, { ...base, host: "db.internal" }] });
  expect(invalid.json.detail).toBe("ACL 6 of 6: the host must be an IP address or *");
  expect((await admin("GET /v1/acls?search=bob")).json.total).toBe(0);

  await admin("POST /v1/acls", { acls });
  const first = (await admin("GET /v1/acls?search=bob&limit=3")).json;
  const second = (await admin(`GET /v1/acls?search=bob&after=${encodeURIComponent(first.next)}`)).json;
  expect(new Set([...first.acls, ...second.acls].map((acl) => JSON.stringify(acl))).size).toBe(5);
  expect([first.total, second.acls.length, second.next]).toEqual([5, 2, null]);

  expect((await admin("DELETE /v1/acls?principal=User:bob&operation=read&resourceType=topic")).status).toBe(400);
  for (const empty of [{ principal: "" }, { host: "" }])
    expect((await admin(`DELETE /v1/acls?${new URLSearchParams({ ...base, ...empty })}`)).status).toBeOneOf([400, 404]);
  expect((await admin(`DELETE /v1/acls?${new URLSearchParams(base)}`)).status).toBe(204);
  expect((await admin(`DELETE /v1/acls?${new URLSearchParams(base)}`)).status).toBe(404);
  const left = (await admin("GET /v1/acls?search=bob")).json.acls;
  expect(left).toHaveLength(4);
  expect(left).toEqual(expect.arrayContaining(others.map((other) => expect.objectContaining(other))));
});

test("an ACL with a key prefix is listed with it, and deleted only by it", async () => {
  const whole = { principal: "User:dev", operation: "read", resourceType: "topic", resourceName: "mqtt" };
  const narrowed = { ...whole, keyPrefix: "a/" };
  await admin("POST /v1/acls", { acls: [narrowed] });
  expect((await admin("GET /v1/acls?search=dev")).json.acls).toMatchObject([narrowed]);
  for (const [acl, status] of [
    [whole, 404],
    [{ ...whole, keyPrefix: "" }, 404],
    [narrowed, 204],
  ] as const)
    expect((await admin(`DELETE /v1/acls?${new URLSearchParams(acl)}`)).status).toBe(status);
});

test("a user's ACLs include those for every user, which do not apply to anonymous clients", async () => {
  const shared = { operation: "read", resourceType: "group", resourceName: "shared" };
  const acls = ["User:*", "User:ann", "User:anna"].map((principal) => ({ ...shared, principal }));
  await admin("POST /v1/acls", { acls });
  expect((await admin("GET /v1/acls?user=ann")).json.acls).toMatchObject(acls.slice(0, 2));
  expect((await admin("GET /v1/acls?user=ANONYMOUS")).json.acls).toEqual([]);
});

test("a quota change keeps the other limits, and null removes one", async () => {
  const quotas = async () => (await admin("GET /v1/quotas")).json.quotas;
  await admin("PATCH /v1/quotas", { user: "bob", produceBytesPerSecond: 1_000, connections: 5 });
  await admin("PATCH /v1/quotas", { user: "bob", consumeBytesPerSecond: 2_000, connections: null });
  await admin("PATCH /v1/quotas", { user: "bob", clientId: "loader", produceBytesPerSecond: 7 });
  expect(await quotas()).toEqual([
    { user: "bob", clientId: null, produceBytesPerSecond: 1_000, consumeBytesPerSecond: 2_000, connections: null },
    { user: "bob", clientId: "loader", produceBytesPerSecond: 7, consumeBytesPerSecond: null, connections: null },
  ]);
  for (const body of [
    { user: "bob" },
    { connections: 1 },
    { user: "bob", connections: 0 },
    { clientId: "a", connections: 1 },
  ])
    expect((await admin("PATCH /v1/quotas", body)).status, JSON.stringify(body)).toBe(400);
  await admin("DELETE /v1/quotas?user=bob&clientId=loader");
  expect(await quotas()).toMatchObject([{ clientId: null }]);
});

test("a caller learns what it may do with a resource, or with some resource of a type", async () => {
  await admin("POST /v1/users", { name: "carol", password: "secret" });
  const acl = { principal: "User:carol", operation: "read", resourceType: "topic", resourceName: "orders" };
  await admin("POST /v1/acls", { acls: [acl] });
  const carol = await logIn("carol", "secret");
  const expected = {
    "describe topic orders": true,
    "write topic orders": false,
    "read topic payroll": false,
    "read topic": true,
    "create topic": false,
    "describe cluster": false,
  };
  const checks = Object.keys(expected)
    .map((words) => words.split(" "))
    .map(([operation, resourceType, resourceName]) => ({ operation, resourceType, resourceName }));
  const { results } = (await carol("POST /v1/session/permissions", { checks })).json;
  expect(results.map(({ isAllowed }) => isAllowed)).toEqual(Object.values(expected));
  expect([
    (await carol("GET /v1/session")).json.isSuperUser,
    (await admin("GET /v1/session")).json.isSuperUser,
  ]).toEqual([false, true]);
});
