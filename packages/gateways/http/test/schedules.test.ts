// The routes for schedules, on one node without access control.

import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { httpClient } from "./http.ts";

const cluster = await startCluster({ brokers: 1, http: true });
const call = httpClient(cluster.httpUrls[0]!);
afterAll(() => cluster[Symbol.asyncDispose]());
await call("POST /v1/topics", { name: "reports", partitions: 1 });

const record = { key: { b64: "/w==" }, value: { kind: "sales" }, headers: { tenant: "a" } };
const definition = { cron: "@yearly", timeZone: "Europe/Berlin", topic: "reports", record };

test("a schedule is stored once, returns its record as JSON, runs, pauses and is deleted", async () => {
  expect(await call("PUT /v1/schedules/a", definition)).toMatchObject({ status: 201, json: { change: "created" } });
  expect(await call("PUT /v1/schedules/a", definition)).toMatchObject({ status: 200, json: { change: "unchanged" } });
  await call("PUT /v1/schedules/b", definition);
  const stored = { key: record.key, value: '{"kind":"sales"}', headers: [["tenant", "a"]] };
  const { ticksMs } = (await call("GET /v1/schedule-ticks?cron=@yearly&timeZone=Europe/Berlin&count=2")).json;
  expect(ticksMs).toHaveLength(2);
  expect((await call("GET /v1/schedules/a?count=2")).json).toMatchObject({
    record: stored,
    state: "active",
    problem: null,
    nextTicksMs: ticksMs,
  });
  expect((await call("POST /v1/schedules/a/run")).json).toEqual({ topic: "reports", partition: 0, offset: 0 });
  await call("POST /v1/schedules/a/pause");
  expect((await call("GET /v1/schedules?limit=1")).json).toMatchObject({ schedules: [{ state: "paused" }], next: "a" });
  expect((await call("GET /v1/schedules?after=a")).json).toMatchObject({ schedules: [{ name: "b" }], next: null });
  expect((await call("DELETE /v1/schedules/a")).status).toBe(204);
  expect((await call("POST /v1/schedules/a/resume")).status).toBe(404);
});

test.each([
  [{ cron: "0 0 30 2 *" }, 400, /never ticks/],
  [{ zone: "UTC" }, 400, /unknown field "zone"/],
  [{ record: { value: { id: 2 ** 60 } } }, 400, /beyond 2\^53/],
  [{ topic: "absent" }, 404, /does not exist/],
])("%j is rejected", async (change, status, detail) => {
  const response = await call("PUT /v1/schedules/bad", { ...definition, ...change });
  expect(response).toMatchObject({ status, json: { detail: expect.stringMatching(detail) } });
});
