// The schema cache behind a decoder: what it fetches, remembers and forgets.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { expect, test } from "vitest";
import { RecordDecoder } from "../src/index.ts";
import { decodedJson, SchemaCache, schemaCacheLimits } from "../src/tooling.ts";

/** An Avro int with the value 1. */
const recordOf = (id: number) => ({ key: null, value: Uint8Array.of(0, 0, 0, 0, id, 2) });

function setUp() {
  const registry = { nowMs: 0, highestId: 0, text: '"int"', calls: [] as string[], failure: undefined as unknown };
  const respond = async <Result>(call: string, result: Result) => {
    registry.calls.push(call);
    if (registry.failure !== undefined) throw registry.failure;
    return result;
  };
  const cache = new SchemaCache({ monotonicMs: () => registry.nowMs } as Clock);
  const calls = {
    get: ({ id }: { id: number }) =>
      respond(`get ${id}`, { id, format: "AVRO" as const, text: registry.text, references: [], dependencies: [] }),
    highestId: () => respond("highest", registry.highestId),
  };
  const read = async (id: number, need: "required" | "optional" = "required", scope = "") =>
    decodedJson(await new RecordDecoder(cache, calls, scope).decode(recordOf(id), { value: need }, registry.nowMs));
  return { registry, cache, read };
}

test("concurrent readers share one lookup, and other scopes make their own", async () => {
  const { registry, read } = setUp();
  registry.highestId = 1;
  expect(await Promise.all([read(1), read(1)])).toEqual(Array(2).fill('{"valueSchemaId":1,"value":1}'));
  registry.nowMs += 1;
  await read(1);
  expect(registry.calls).toEqual(["highest", "get 1"]);
  await read(1, "required", "another user");
  expect(registry.calls).toHaveLength(4);
});

test("unknown ids cost one call per batch, and do not hide a schema that is registered later", async () => {
  const { registry, read } = setUp();
  for (let id = 1; id <= 100; id += 1) expect(await read(id)).toBeUndefined();
  expect(registry.calls).toEqual(["highest"]);
  Object.assign(registry, { highestId: 1, nowMs: 1 });
  expect(await read(1)).toBe('{"valueSchemaId":1,"value":1}');
});

test("a failed lookup throws for a required field, and is noted on an optional one", async () => {
  const { registry, read } = setUp();
  registry.failure = new ClusterError("COORDINATOR_NOT_AVAILABLE", "no leader");
  await expect(read(1)).rejects.toMatchObject({ code: "COORDINATOR_NOT_AVAILABLE" });
  Object.assign(registry, { failure: undefined, highestId: 1, nowMs: 1 });
  expect(await read(1, "optional")).toContain('"valueError":"schema 1 could not be fetched: no leader"');
  expect(await read(1)).toBe('{"valueSchemaId":1,"value":1}');
});

test("a known schema outlasts an outage, but not a revoked permission", async () => {
  const { registry, read } = setUp();
  registry.highestId = 1;
  await read(1);
  registry.nowMs += schemaCacheLimits.schemaMs;
  registry.failure = new ClusterError("REQUEST_TIMED_OUT", "slow");
  expect(await read(1)).toBe('{"valueSchemaId":1,"value":1}');
  registry.nowMs += schemaCacheLimits.schemaMs;
  registry.failure = new ClusterError("TOPIC_AUTHORIZATION_FAILED", "denied");
  await expect(read(1)).rejects.toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
});

test("the oldest schemas make way once the text exceeds the limit", async () => {
  const { registry, read } = setUp();
  Object.assign(registry, { highestId: 9, text: JSON.stringify({ type: "int", doc: "x".repeat(1_000_000) }) });
  for (let id = 1; id <= 9; id += 1) await read(id);
  registry.calls = [];
  await read(9);
  await read(1);
  expect(registry.calls.filter((call) => call !== "highest")).toEqual(["get 1"]);
});

test("an encoder's schema is parsed once a minute", async () => {
  const { registry, cache } = setUp();
  const schema = { id: 1, format: "AVRO" as const, text: '"int"', references: [], dependencies: [] };
  const serde = await cache.serdeOf(schema);
  registry.nowMs += 1;
  expect(await cache.serdeOf(schema)).toBe(serde);
  registry.nowMs += schemaCacheLimits.schemaMs;
  expect(await cache.serdeOf(schema)).not.toBe(serde);
  await expect(cache.serdeOf({ ...schema, id: 2, text: "{" })).rejects.toThrow("not JSON");
});
