// The queue routes, with HTTP callers as the only workers.

import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Call, httpClient } from "./http.ts";

const patiently = { timeout: 60_000 };
let cluster: TestCluster;
let call: Call;
let other: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, http: true });
  [call, other] = cluster.httpUrls.map((url) => httpClient(url));
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** A topic with these jobs, spread over its partitions, and calls for the queue of the same name. */
async function queueOf(name: string, values: readonly unknown[], partitions = 1) {
  await call("POST /v1/topics", { name, partitions });
  const add = (value: unknown, at = 0) =>
    call(`POST /v1/topics/${name}/records`, { value, partition: at % partitions });
  for (const [at, value] of values.entries()) await add(value, at);
  return {
    add,
    take: async (options = {}) => (await call(`POST /v1/queues/${name}/take`, { topic: name, ...options })).json.jobs,
    ack: (jobs: readonly { receipt: string }[], options = {}) =>
      other(`POST /v1/queues/${name}/acks`, { receipts: jobs.map(({ receipt }) => receipt), ...options }),
    get: async (path = "") => (await call(`GET /v1/queues/${name}${path}`)).json,
  };
}
const valuesOf = (jobs: readonly { record: { value: unknown } }[]) => jobs.map(({ record }) => record.value);

test("jobs of all leaders are taken once at one node, and accepted at another", async () => {
  const queue = await queueOf("mail", ["a", "b", "c", "d", "e"], 3);
  const [first, second] = [await queue.take({ limit: 4 }), await queue.take({ limit: 4 })];
  expect([first.length, second.length]).toEqual([4, 1]);
  expect(valuesOf([...first, ...second]).sort()).toEqual(["a", "b", "c", "d", "e"]);
  expect(await queue.take()).toEqual([]);
  expect(await queue.get()).toMatchObject({ topics: ["mail"], deadLetterTopic: "dlq.mail", depth: 5, locked: 5 });
  expect((await queue.ack([...first.slice(1), ...second])).status).toBe(204);
  expect((await call("GET /v1/queues?search=mail")).json).toMatchObject({
    queues: [{ groupId: "mail", depth: 1, locked: 1 }],
    total: 1,
  });
});

test("a waiting take gets a job that arrives later", async () => {
  const queue = await queueOf("late", ["old"], 3);
  expect(await queue.take({ from: "end" })).toEqual([]);
  const taking = queue.take({ waitMs: 30_000, values: "json" });
  await queue.add({ id: 7 }, 2);
  expect(await taking).toMatchObject([
    { deliveryCount: 1, lockMs: 30_000, record: { partition: 2, value: { id: 7 } } },
  ]);
});

test("the receipt of an earlier delivery fails, and the others of its request succeed", async () => {
  const queue = await queueOf("retried", ["a"]);
  const [stale] = await queue.take();
  await queue.ack([stale], { action: "release", delayMs: 0 });
  await queue.add("b");
  const [again, fresh] = await queue.take({ limit: 2 });
  expect(again).toMatchObject({ deliveryCount: 2, record: { value: "a" } });
  expect((await queue.ack([fresh, stale])).json).toMatchObject({
    status: 409,
    failed: [{ index: 1, code: "INVALID_RECORD_STATE", outcome: "refused" }],
  });
  expect((await queue.ack([again], { action: "renew" })).status).toBe(204);
  expect((await queue.get("/jobs")).jobs).toMatchObject([
    { state: "locked", deliveryCount: 2, record: { value: "a" } },
  ]);
});

test.each([{ receipts: ["nonsense"] }, { cause: "it failed" }, { action: "reject", delayMs: 5 }])(
  "the ack %j finishes nothing",
  async (body) => {
    const queue = await queueOf(`bad-${Object.keys(body)[0]}`, ["a"]);
    expect((await queue.ack(await queue.take(), body)).status).toBe(400);
    expect((await queue.get()).depth).toBe(1);
  },
);

test("a rejected job is a dead letter until it is redriven", async () => {
  const queue = await queueOf("bounced", ["a"]);
  await queue.ack(await queue.take(), { action: "reject", cause: "no such address" });
  await expect
    .poll(async () => (await queue.get("/dead-letters")).jobs, patiently)
    .toMatchObject([
      { state: "dead-lettered", error: "no such address", record: { topic: "dlq.bounced", value: "a" } },
    ]);
  expect((await call("POST /v1/queues/bounced/redrive", { dryRun: true })).json.redriven).toBe(1);
  expect(await queue.take()).toEqual([]);
  expect((await call("POST /v1/queues/bounced/redrive", {})).json).toMatchObject({ redriven: 1, more: false });
  expect(valuesOf(await queue.take({ waitMs: 30_000 }))).toEqual(["a"]);
  expect((await queue.get("/dead-letters")).jobs).toEqual([]);
});

test("records carry job options, and one bad option stores none of them", async () => {
  const queue = await queueOf("options", []);
  const post = (records: object) => call("POST /v1/topics/options/records", records);
  for (const bad of [{ priority: 300 }, { jobId: true }, { expiresAt: "tomorrow" }, { keepResult: 1 }])
    expect((await post([{ value: "a" }, { value: "b", ...bad }])).json).toMatchObject({ status: 400, index: 1 });
  const { records } = (
    await post([
      { value: "a", jobId: 'a/"1"', expiresAt: "2100-01-01T00:00:00Z" },
      { value: "b", priority: 2, keepResult: true },
    ])
  ).json;
  expect(records).toMatchObject([{ offset: 0, jobId: 'a/"1"' }, { jobId: expect.any(String) }]);
  expect(valuesOf(await queue.take())).toEqual(["b"]);
  const page = await queue.get("/jobs?limit=1");
  expect(page.jobs).toMatchObject([{ id: 'a/"1"', state: "ready", expiresAtMs: Date.UTC(2100, 0) }]);
  expect(await queue.get(`/jobs?after=${page.next}`)).toMatchObject({ jobs: [{ priority: 2 }], next: null });
  expect((await queue.get("/jobs?state=delayed")).jobs).toEqual([]);
  expect((await call("POST /v1/queues/options/pause")).status).toBe(204);
  expect([await queue.take(), (await queue.get()).isPaused]).toEqual([[], true]);
  await other("POST /v1/queues/options/resume");
  const cancel = async (job: object) => (await other("POST /v1/queues/options/job/cancel", job)).json;
  expect(await cancel({ id: records[1].jobId })).toEqual({ changed: false, outcome: "locked" });
  expect(await cancel({ id: 'a/"1"' })).toEqual({ changed: true, outcome: "cancelled" });
  expect(await cancel({ id: "a", offset: 0 })).toMatchObject({ status: 400 });
  expect(await queue.get(`/job?id=${encodeURIComponent('a/"1"')}`)).toMatchObject({ state: "cancelled", job: null });
  expect(await queue.get("/job?id=nope")).toMatchObject({ state: "unknown", position: null });
});

test("dead letters are counted, and one that two nodes retry at once runs once", async () => {
  const queue = await queueOf("chosen", ["a", "b", "c"]);
  await queue.ack(await queue.take({ limit: 3 }), { action: "reject", cause: "bounced" });
  await expect
    .poll(async () => (await call("GET /v1/queues?search=chosen")).json.queues, patiently)
    .toMatchObject([{ depth: 0, deadLetters: 3, isDeadLettersExact: true, accepted: 0, failed: 3 }]);
  const origin = { topic: "chosen", partition: 0, offset: 1 };
  expect(await queue.get("/job?topic=chosen&partition=0&offset=1")).toMatchObject({
    state: "deadLettered",
    job: { origin, error: "bounced", record: { value: "b" } },
  });
  const retries = await Promise.all([call, other].map((at) => at("POST /v1/queues/chosen/job/retry", origin)));
  expect(retries.map(({ json }) => json.outcome).sort()).toEqual(["finished", "redriven"]);
  expect((await call("POST /v1/queues/chosen/discard", {})).status).toBe(400);
  const letters = [{ partition: 0, offset: 2 }];
  expect((await call("POST /v1/queues/chosen/discard", { letters })).json.discarded).toBe(1);
  expect(valuesOf((await queue.get("/dead-letters")).jobs)).toEqual(["a"]);
  expect(valuesOf(await queue.take({ limit: 5, waitMs: 30_000 }))).toEqual(["b"]);
});

test("a peek and a take of large jobs stop at their byte limits", async () => {
  const queue = await queueOf("large", Array(5).fill("x".repeat(800_000)));
  expect(await queue.take({ limit: 5 })).toHaveLength(1);
  expect((await queue.get("/jobs")).jobs).toHaveLength(3);
});

test("a queue is configured, purged and deleted", async () => {
  const queue = await queueOf("short", ["a", "b"]);
  expect((await call("PATCH /v1/queues/short/settings", { "share.record.lock.duration.ms": "5s" })).status).toBe(204);
  expect((await call("PATCH /v1/queues/short/settings", { lock: 1 })).json.code).toBe("INVALID_CONFIG");
  expect((await queue.get("/settings")).settings).toContainEqual(
    expect.objectContaining({ isSet: true, defaultValue: "30000" }),
  );
  expect(await queue.take()).toMatchObject([{ lockMs: 5_000 }]);
  expect((await call("POST /v1/queues/short/purge", {})).json).toEqual({
    partitions: [{ topic: "short", partition: 0, startOffset: 2 }],
  });
  expect(await queue.take()).toEqual([]);
  expect((await call("DELETE /v1/queues/short")).status).toBe(204);
  expect((await queue.get()).status).toBe(404);
});

test("a take from a mistyped topic creates no queue", async () => {
  expect((await call("POST /v1/queues/typo/take", { topic: "typo" })).json.code).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  expect((await call("GET /v1/queues/typo")).status).toBe(404);
});

test("receipts and waiting takes outlive a partition's leader, which issued the receipts", async () => {
  const queue = await queueOf("failover", ["a", "b", "c"], 3);
  const { jobs } = (
    await httpClient(cluster.httpUrls[2]!)("POST /v1/queues/failover/take", { topic: "failover", limit: 3 })
  ).json;
  const waiting = queue.take({ waitMs: 30_000 });
  await cluster.kill(3);
  await expect.poll(async () => (await queue.get()).locked, patiently).toBe(3);
  expect((await queue.ack(jobs)).status).toBe(204);
  expect((await queue.get()).depth).toBe(0);
  await queue.add("d");
  expect(valuesOf(await waiting)).toEqual(["d"]);
});
