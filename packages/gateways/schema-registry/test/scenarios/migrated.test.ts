// What a registry that comes from Confluent's brings along: policies, flawed defaults, contexts and index countings.

import { expect, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { avro, optional, type RegistryCall, registryClient } from "../driver.ts";

async function start(config = {}) {
  const stage = await Stage.start(1, config, ["registry"]);
  const client = registryClient(stage.world.node("client").ports.tcp, "n1:18081");
  const call: RegistryCall = (...request) => stage.run(client(...request));
  return { stage, call };
}

const { stage, call } = await start();
const register = async (subject: string, body: object) =>
  (await call(`POST /subjects/${subject}/versions`, body)).status;
const openObject = (properties: object) => ({ schemaType: "JSON", schema: JSON.stringify({ properties }) });

test("the policy LENIENT lets an open object gain a property, until it is deleted", async () => {
  await register("open", openObject({}));
  await call("PUT /config/open", { compatibility: "BACKWARD", compatibilityPolicy: "LENIENT" });
  expect((await call("GET /config/open")).json).toEqual({
    compatibilityLevel: "BACKWARD",
    compatibilityPolicy: "LENIENT",
  });
  expect(await register("open", openObject({ a: { type: "string" } }))).toBe(200);
  await call("DELETE /config/open");
  expect(await register("open", openObject({ b: { type: "string" } }))).toBe(409);
});

test("a setting that has no effect is named in a warning", async () => {
  const body = { compatibility: "FULL", validateFields: true, validateRules: null, compatibilityPolicy: "LOOSE" };
  expect(await call("PUT /config/warned", body)).toMatchObject({
    status: 200,
    head: expect.stringContaining("no effect: validateFields, compatibilityPolicy"),
  });
  expect((await call("PUT /config/warned", { compatibility: "FULL" })).head).not.toContain("no effect");
});

test("an imported default that does not fit its type may stay, but no new one may come", async () => {
  const flawed = { name: "note", type: "string", default: null };
  await call("PUT /mode/old", { mode: "IMPORT" });
  expect(await register("old", { ...avro(flawed), id: 70 })).toBe(200);
  await call("PUT /mode/old", { mode: "READWRITE" });
  expect(await register("old", avro(flawed, optional("n")))).toBe(200);
  expect(await register("old-retry", avro(flawed))).toBe(200);
  expect(await register("old", avro(flawed, { ...flawed, name: "other" }))).toBe(422);
  expect(await register("fresh", avro(flawed, optional("m")))).toBe(422);
});

test("a subject may be qualified with the default context", async () => {
  expect((await call("POST /subjects/:.:o/versions", avro())).json).toMatchObject({ subject: "o", version: 1 });
  expect((await call("GET /subjects/:.:o/versions")).json).toEqual([1]);
  expect(
    await register("user", { schema: '["Order"]', references: [{ name: "Order", subject: ":.:o", version: 1 }] }),
  ).toBe(200);
  expect((await call("GET /config/:.:")).json).toEqual({ compatibilityLevel: "BACKWARD" });
});

test("a schema has the counting of map entries on which its subjects agree", async () => {
  const { schemas } = stage.varve.admin;
  const schema = { format: "PROTOBUF", text: "message A {}" } as const;
  const { id } = await stage.run(schemas.register("first", schema));
  await stage.run(schemas.register("second", schema));
  await stage.run(schemas.setProtobufMapEntries("first", "SKIPPED"));
  for (const query of [{ id }, { subject: "second" }])
    expect((await stage.run(schemas.get(query))).protobufMapEntries).toBe("SKIPPED");
  await call("PUT /config/second", { protobufMapEntries: "COUNTED" });
  expect((await stage.run(schemas.get({ id }))).protobufMapEntries).toBeUndefined();
});

test("a descriptor finds the .proto file in which a nested message follows a map", async () => {
  const schema = 'syntax = "proto3"; message Sale { map<string, string> tags = 1; message Paid { int32 sum = 1; } }';
  const { id } = (await call("POST /subjects/sale/versions", { schemaType: "PROTOBUF", schema })).json;
  const descriptor = {
    schemaType: "PROTOBUF",
    schema: (await call(`GET /schemas/ids/${id}?format=serialized`)).json.schema,
  };
  expect((await call("POST /subjects/sale", descriptor)).json).toMatchObject({ id, version: 1 });
  const own = (await call("POST /subjects/sale/versions", descriptor)).json;
  expect((await call("POST /subjects/sale", descriptor)).json).toMatchObject({ id: own.id, version: 2 });
});
