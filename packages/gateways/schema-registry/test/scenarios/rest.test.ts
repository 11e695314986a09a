// Confluent's REST API on a simulated node: versions, levels, references, deletes, modes and bad input.

import { erasedIdLimits } from "@varve/api";
import { describe, expect, test } from "vitest";
import { scaled } from "../../../../../test/sim/scaled-limits.ts";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { avro, optional, type RegistryCall, registryClient } from "../driver.ts";

const stage = await Stage.start(1, {}, ["registry"]);
const client = registryClient(stage.world.node("client").ports.tcp, "n1:18081");
const call: RegistryCall = (...request) => stage.run(client(...request));
/** The response's JSON, or the code of its error. */
const ask = async (line: string, body?: unknown) => {
  const { status, json } = await call(line, body);
  return status === 200 ? json : json.error_code;
};
const register = async (subject: string, body: object) => {
  const result = await ask(`POST /subjects/${subject}/versions`, body);
  return typeof result === "number" ? { error: result } : result;
};
const required = (name: string) => ({ name, type: "int" });

test("an empty registry responds before its table exists", async () => {
  expect(await ask("GET /subjects")).toEqual([]);
  expect(await ask("GET /config")).toEqual({ compatibilityLevel: "BACKWARD" });
  expect(await ask("GET /schemas/ids/1")).toBe(40403);
  expect(await ask("GET /associations/resources/a/b")).toBe(404);
});

test("equal schemas share an id, in any subject and spelling", async () => {
  expect(await register("a%2Fb", { schema: '{ "type": "string" }' })).toMatchObject({
    subject: "a/b",
    id: 1,
    version: 1,
  });
  const lenient = { schema: '"string"', schemaType: null, references: null, metadata: {}, id: -1, unknown: 1 };
  expect(await ask("POST /subjects/c/versions?normalize=False", lenient)).toMatchObject({ id: 1, version: 1 });
  expect(await register("c", lenient)).toMatchObject({ id: 1, version: 1 });
  expect(await ask("POST /subjects/c", lenient)).toMatchObject({ subject: "c", id: 1, version: 1 });
  expect(await ask("POST /subjects/c", { schema: '"int"' })).toBe(40403);
  expect(await ask("GET /schemas/ids/1/subjects")).toEqual(["a/b", "c"]);
  expect(await ask("GET /schemas/ids/1/versions?offset=1")).toEqual([{ subject: "c", version: 1 }]);
  expect(await ask("GET /subjects?subjectPrefix=a")).toEqual(["a/b"]);
  expect(await ask("GET /subjects/c/versions/latest/schema")).toEqual({ type: "string" });
});

describe("compatibility", () => {
  test("an incompatible schema is rejected with the field and the rule", async () => {
    await register("orders", avro());
    const { status, json } = await call("POST /subjects/orders/versions", avro(required("total")));
    expect({ status, ...json }).toEqual({
      status: 409,
      error_code: 409,
      message: expect.stringMatching(/Order\.total: .*READER_FIELD_MISSING_DEFAULT_VALUE.*version 1/),
    });
    const check = (path: string) => ask(`POST /compatibility/subjects/${path}`, avro(required("total")));
    expect(await check("orders/versions/1?verbose=true")).toEqual({
      is_compatible: false,
      messages: [expect.any(String)],
    });
    expect(await check("new/versions/latest")).toEqual({ is_compatible: true });
    expect(await check("orders/versions/2")).toBe(40402);
  });

  // Version 1 has a required field `a`, and version 2 an optional field `b`.
  const candidates = [avro(), avro(required("b")), avro(required("a")), avro(optional("a"), optional("b", "string"))];
  test.each([
    ["NONE", [true, true, true, true]],
    ["BACKWARD", [true, true, false, false]],
    ["BACKWARD_TRANSITIVE", [true, false, false, false]],
    ["FORWARD", [true, true, true, false]],
    ["FORWARD_TRANSITIVE", [false, false, true, false]],
    ["FULL", [true, true, false, false]],
    ["FULL_TRANSITIVE", [false, false, false, false]],
  ])("level %s", async (level, expected) => {
    for (const body of [avro(required("a"), optional("old")), avro(optional("b"))]) await register(level, body);
    expect(await ask(`PUT /config/${level}`, { compatibility: level })).toEqual({ compatibility: level });
    const results = [];
    for (const body of candidates)
      results.push((await ask(`POST /compatibility/subjects/${level}/versions`, body)).is_compatible);
    expect(results).toEqual(expected);
    expect((await register(level, candidates[1]!)).error).toBe(expected[1] ? undefined : 409);
  });

  test("a subject's level overrides the global one until it is deleted", async () => {
    expect(await ask("GET /config/s")).toBe(40408);
    await ask("PUT /config", { compatibility: "full" });
    await ask("PUT /config/s", { compatibility: "NONE" });
    expect(await ask("DELETE /config/s")).toEqual({ compatibilityLevel: "NONE" });
    expect(await ask("GET /config/s?defaultToGlobal=true")).toEqual({ compatibilityLevel: "FULL" });
    expect(await ask("DELETE /config")).toEqual({ compatibilityLevel: "FULL" });
  });
});

describe("deletes", () => {
  test("a soft delete keeps the id readable, and a permanent one never frees it", async () => {
    const body = avro(optional("deleted"));
    const { id } = await register("d", body);
    expect(await ask("DELETE /subjects/d?permanent=true")).toBe(40405);
    expect(await ask("DELETE /subjects/d/versions/1?permanent=true")).toBe(40407);
    expect(await ask("DELETE /subjects/d/versions/latest")).toBe(1);
    expect([await ask("DELETE /subjects/d/versions/1"), await ask("DELETE /subjects/d")]).toEqual([40406, 40404]);
    expect([await ask("GET /subjects/d/versions"), await ask("GET /subjects?deletedOnly=true")]).toEqual([
      40401,
      ["d"],
    ]);
    expect(await ask(`GET /schemas/ids/${id}`)).toMatchObject(body);
    expect(await ask("POST /subjects/d?deleted=true", body)).toMatchObject({ id, version: 1 });
    expect(await register("d", body)).toMatchObject({ id, version: 2 });
    expect([await ask("DELETE /subjects/d"), await ask("DELETE /subjects/d?permanent=true")]).toEqual([[2], [1, 2]]);
    expect(await ask(`GET /schemas/ids/${id}`)).toBe(40403);

    stage.kill(1);
    await stage.run(stage.boot(1));
    expect(await register("d", avro(optional("next")))).toMatchObject({ id: id + 1, version: 1 });
  });

  test("erased ids take bounded space, and an import never gives one to another schema", async () => {
    using _limits = scaled(erasedIdLimits, { idsPerPage: 2, pagesMax: 3 });
    const catalogBytes = () =>
      stage.world.node("n1").ports.metrics.value("varve_memory_state_bytes", { owner: "catalog" });
    const erase = async (name: string) => {
      const { id } = await register("e", avro(optional(name)));
      for (const query of ["", "?permanent=true"]) await ask(`DELETE /subjects/e${query}`);
      await stage.settle();
      return id;
    };
    const ids: number[] = [];
    while (ids.length < 10) ids.push(await erase(`e${ids.length}`));
    const bytesAfterTen = catalogBytes();
    while (ids.length < 30) ids.push(await erase(`e${ids.length}`));
    expect(catalogBytes()).toBeLessThan(bytesAfterTen + 100);
    expect(new Set(ids).size).toBe(30);

    stage.kill(1);
    await stage.run(stage.boot(1));
    await ask("PUT /mode/imported", { mode: "IMPORT" });
    for (const id of ids)
      expect(await register("imported", { ...avro(optional("other")), id })).toEqual({ error: 42205 });
    expect(await register("imported", { ...avro(optional("e26")), id: ids[26] })).toMatchObject({ id: ids[26] });
  });

  test("a subject with more versions than one write holds is deleted whole", async () => {
    const versions = Array.from({ length: 340 }, (_, at) => at + 1);
    await ask("PUT /config/long", { compatibility: "NONE" });
    for (const version of versions) await register("long", avro(optional(`v${version}`)));
    expect(await ask("DELETE /subjects/long")).toEqual(versions);
    expect(await ask("DELETE /subjects/long?permanent=true")).toEqual(versions);
    expect([await ask("GET /subjects/long/versions?deleted=true"), await ask("GET /config/long")]).toEqual([
      40401, 40408,
    ]);
  });
});

describe("references", () => {
  test("are pinned to a version, which they keep from being deleted", async () => {
    await register("money", { schema: '{"type":"fixed","name":"Money","size":8}' });
    const body = avro({ name: "total", type: "Money" });
    expect(await register("priced", body)).toEqual({ error: 42201 });
    const reference = { name: "Money", subject: "money", version: 1 };
    const { id, references } = await register("priced", { ...body, references: [{ ...reference, version: -1 }] });
    expect(references).toEqual([reference]);
    expect(await ask("GET /subjects/money/versions/1/referencedby")).toEqual([id]);
    expect(await ask("DELETE /subjects/money")).toBe(42206);
    expect([await ask("DELETE /subjects/priced"), await ask("DELETE /subjects/money")]).toEqual([[1], [1]]);
    expect(await ask("DELETE /subjects/money?permanent=true")).toBe(42206);
    expect(await register("other", { ...body, references })).toEqual({ error: 42201 });
  });

  test("with exponentially many paths are loaded once each", async () => {
    let references: object[] = [];
    for (let level = 0; level < 40; level++) {
      const subject = `level${level}`;
      const schema = JSON.stringify({ title: subject, items: level > 0 && { $ref: `level${level - 1}a` } });
      expect(await register(subject, { schemaType: "JSON", schema, references })).toMatchObject({ version: 1 });
      references = ["a", "b"].map((side) => ({ name: subject + side, subject, version: 1 }));
    }
  });

  test("a Protobuf descriptor and its text are one schema", async () => {
    const proto = (schema: string, references: object[] = []) => ({ schemaType: "PROTOBUF", schema, references });
    await register("c.proto", proto('syntax = "proto3"; package c; message C {}'));
    const references = [{ name: "c.proto", subject: "c.proto", version: 1 }];
    const { id } = await register(
      "p",
      proto('syntax = "proto3"; import "c.proto"; message P { c.C c = 1; }', references),
    );
    const { schema } = await ask(`GET /schemas/ids/${id}?format=serialized`);
    expect(schema).toMatch(/^[\w+/=]+$/);
    expect(await register("q", proto(schema, references))).toMatchObject({ id });
  });
});

describe("modes", () => {
  test("IMPORT keeps ids and versions, skips the check, and never overwrites", async () => {
    const [first, second] = [avro(required("x")), avro(required("y"))];
    expect(await register("m", { ...first, id: 5_000 })).toEqual({ error: 42205 });
    expect(await ask("PUT /mode", { mode: "IMPORT" })).toBe(42205);
    expect(await ask("PUT /mode/m", { mode: "IMPORT" })).toEqual({ mode: "IMPORT" });
    for (const _ of [1, 2])
      expect(await register("m", { ...second, id: 5_000, version: 7 })).toMatchObject({ id: 5_000, version: 7 });
    expect(await register("m", { ...first, id: 4_000, version: 3 })).toMatchObject({ id: 4_000, version: 3 });
    for (const clash of [{ id: 5_000, version: 8 }, { id: 4_500, version: 7 }, {}])
      expect(await register("m", { ...avro(required("z")), ...clash })).toEqual({ error: 42205 });
    expect(await ask("DELETE /mode/m")).toEqual({ mode: "IMPORT" });
    expect(await register("m", avro(optional("after")))).toMatchObject({ id: 5_001, version: 8 });
    expect(await ask("GET /schemas?subjectPrefix=m&latestOnly=true&limit=1")).toMatchObject([{ id: 5_001 }]);
  });

  test("READONLY rejects changes, and still finds a registered schema", async () => {
    const { id } = await register("r", avro());
    await ask("PUT /mode/r", { mode: "READWRITE" });
    await ask("PUT /mode", { mode: "READONLY" });
    expect(await register("frozen", avro())).toEqual({ error: 42205 });
    expect(await register("r", avro(optional("a")))).toMatchObject({ version: 2 });
    await ask("PUT /mode", { mode: "READONLY_OVERRIDE" });
    expect([await ask("DELETE /subjects/r"), await ask("PUT /config/r", { compatibility: "NONE" })]).toEqual([
      42205, 42205,
    ]);
    expect(await register("r", avro())).toMatchObject({ id });
    await ask("PUT /mode", { mode: "READWRITE" });
  });
});

test("metadata and rules are returned, and pass to the next version", async () => {
  const contract = { metadata: { properties: { owner: "a" } }, ruleSet: { domainRules: [{ name: "encrypt" }] } };
  const { id } = await register("ruled", { ...avro(), ...contract });
  expect(await ask(`GET /schemas/ids/${id}`)).toMatchObject(contract);
  expect(await ask("POST /subjects/ruled", avro())).toMatchObject({ id });
  expect(await register("ruled", avro(optional("a")))).toMatchObject({ version: 2, ...contract });
  expect((await register("unruled", avro())).id).not.toBe(id);
});

test("the response has the content type that the client accepts", async () => {
  expect((await call("GET /")).head).toContain("application/vnd.schemaregistry.v1+json");
  expect((await call("GET /", "", { accept: "application/json" })).head).toContain("application/json");
});

test.each([
  ["POST /subjects/x/versions", "{", 400],
  ["POST /subjects/x/versions", "[".repeat(100_000), 400],
  ["POST /subjects/x/versions", "[]", 422],
  ["POST /subjects/x/versions", { schema: {} }, 42201],
  ["POST /subjects/x/versions", { schema: "{" }, 42201],
  ["POST /subjects/x/versions", { schema: '"\ud800"' }, 42201],
  ["POST /subjects/x/versions", { ...avro(), schemaType: { toString: 1 } }, 42201],
  ["POST /subjects/x/versions", { ...avro(), references: [{ name: "n", subject: "none", version: 1 }] }, 42201],
  ["POST /subjects/x/versions", { ...avro(), id: 2 ** 31 }, 42201],
  ["POST /subjects/x/versions", avro({ name: "a", type: "int", default: null }), 42201],
  ["POST /subjects/x/versions", avro({ ...optional("a"), doc: "d".repeat(1_048_576) }), 42201],
  ["POST /subjects/a%00b/versions", avro(), 42208],
  ["GET /subjects/%E0/versions", "", 400],
  ["GET /subjects/__proto__/versions/0", "", 42202],
  ["GET /subjects/__proto__/versions", "", 40401],
  ["GET /subjects?limit=many", "", 400],
  ["PUT /config", { compatibility: "SIDEWAYS" }, 42203],
  ["PUT /config", { defaultRuleSet: { domainRules: [{}] } }, 422],
  ["PUT /mode/x", { mode: "READONLY_OVERRIDE" }, 42204],
  ["PATCH /subjects", "", 405],
])("bad input %#: %s", async (line, body, code) => {
  expect(await ask(line, body)).toBe(code);
});

test("an import keeps an old Avro name that a new schema may not have", async () => {
  const legacy = avro(required("order-id"));
  expect(await register("legacy", legacy)).toEqual({ error: 42201 });
  await ask("PUT /mode/legacy", { mode: "IMPORT" });
  expect(await register("legacy", { ...legacy, id: 900_000 })).toMatchObject({ id: 900_000 });
});

test("normalize=true turns a spelled-out Protobuf map into map<K, V>", async () => {
  const entry = "message TagsEntry { option map_entry = true; string key = 1; string value = 2; }";
  const schema = `syntax = "proto3"; message A { repeated TagsEntry tags = 1; ${entry} message B {} }`;
  const body = { schemaType: "PROTOBUF", schema };
  expect((await ask("POST /subjects/maps/versions", body)).schema).toBe(schema);
  expect((await ask("POST /subjects/maps/versions?normalize=true", body)).schema).toContain("map<string, string> tags");
});
