// The schema registry's logins and ACLs, on a simulated node.

import type { AclOperation } from "@varve/model";
import { expect, test } from "vitest";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { avro, optional, type RegistryCall, registryClient } from "../driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce" }, ["registry"]);
const client = registryClient(stage.world.node("client").ports.tcp, "n1:18081");

function as(user: string, secret = password): RegistryCall {
  return (line, body) => stage.run(client(line, body, { authorization: `Basic ${btoa(`${user}:${secret}`)}` }));
}

async function userWith(topic: string, ...operations: AclOperation[]): Promise<RegistryCall> {
  const user = await stage.user("user");
  const acl = { principal: `User:${user}`, resourceType: "topic", resourceName: topic } as const;
  await stage.grant(...operations.map((operation) => ({ ...acl, operation })));
  await stage.settle();
  return as(user);
}

const root = as(superUser.username, superUser.password);
const money = { name: "Money", subject: "money", version: 1 };
const priced = { ...avro({ name: "total", type: "Money" }), references: [money] };
await root("POST /subjects/money/versions", { schema: '{"type":"fixed","name":"Money","size":8}' });
await root("POST /subjects/orders-value/versions", priced);
await root("POST /subjects/salaries-value/versions", avro(optional("salary")));

test("a request without a valid login gets 401 and a challenge", async () => {
  const anonymous = await stage.run(client("GET /subjects"));
  expect(anonymous).toMatchObject({ status: 401, head: expect.stringContaining("Basic realm") });
  expect((await as(superUser.username, "wrong")("GET /subjects")).status).toBe(401);
  for (const authorization of ["Basic !", "Digest a"])
    expect((await stage.run(client("GET /subjects", "", { authorization }))).status).toBe(401);
});

test("a consumer reads its topic's schemas and their references, and nothing else", async () => {
  const reader = await userWith("orders", "read");
  expect((await reader("GET /subjects")).json).toEqual(["orders-value"]);
  expect((await reader("GET /schemas")).json).toMatchObject([{ id: 2 }]);
  for (const path of ["schemas/ids/1", "schemas/ids/2", "subjects/money/versions/1", "config"])
    expect((await reader(`GET /${path}`)).status, path).toBe(200);
  expect((await reader("POST /subjects/orders-value", priced)).json.id).toBe(2);
  const hidden = ["schemas/ids/3", "schemas/ids/3/subjects", "subjects/none/versions/1", "subjects/money/versions"];
  for (const path of hidden) {
    const { json } = await reader(`GET /${path}`);
    expect(json, path).toEqual({ error_code: 40301, message: expect.not.stringContaining("salaries") });
  }
  expect((await reader("POST /subjects/orders-value/versions", avro())).status).toBe(403);
});

test("a producer registers, but neither deletes, configures nor references what it cannot read", async () => {
  const writer = await userWith("events", "write");
  expect((await writer("POST /subjects/events-key/versions", avro())).status).toBe(200);
  expect((await writer("POST /subjects/events-value/versions", priced)).status).toBe(403);
  expect((await writer("DELETE /subjects/events-key")).status).toBe(403);
  expect((await writer("PUT /config/events-key", { compatibility: "NONE" })).status).toBe(403);
});

test("a topic's owner configures its subjects, but only an operator sets global settings or ids", async () => {
  const owner = await userWith("owned", "all");
  expect((await owner("PUT /config/owned-value", { compatibility: "NONE" })).status).toBe(200);
  expect((await owner("PUT /config", { compatibility: "NONE" })).status).toBe(403);
  expect((await owner("PUT /mode/owned-value", { mode: "IMPORT" })).status).toBe(403);
  await root("PUT /mode/owned-value", { mode: "IMPORT" });
  expect((await owner("POST /subjects/owned-value/versions", { ...avro(), id: 2 ** 31 - 1 })).status).toBe(403);
});

test("changes are audited with their result", async () => {
  const sinceMs = stage.world.nowMs;
  await root("POST /subjects/audited/versions", avro());
  await root("PUT /config/audited", { compatibility: "NONE" });
  await root("DELETE /subjects/audited?permanent=true");
  expect(stage.logs(sinceMs).filter(({ target }) => target === "subject audited")).toMatchObject([
    { event: "change", user: superUser.username, action: "registerSchema", result: "ok" },
    { action: "changeRegistrySettings", result: "ok" },
    { action: "deleteSchemas", result: "RESOURCE_NOT_FOUND" },
  ]);
});
