// The routes for the steps and events of a job.

import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Call, httpClient } from "./http.ts";

const patience = { timeout: 60_000 };
let cluster: TestCluster;
let varve: Varve;
let call: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, http: true });
  varve = await cluster.connect();
  call = httpClient(cluster.httpUrls[0]!);
});
afterAll(() => cluster[Symbol.asyncDispose]());

const problem = (status: number, text: string) => ({ status, text: expect.stringContaining(text) });

function queueWith(name: string, order) {
  const queue = varve.queue(name, { steps: true, retry: { attempts: 1 } });
  const worker = queue.work({ order }, { onError() {} });
  onTestFinished(() => worker.close());
  return queue;
}

test("a job's description has its steps, and an event ends its wait", async () => {
  const queue = queueWith("shop", async (job) => {
    await job.step("label", () => Uint8Array.of(1, 2));
    for (let page = 0; page < 5; page++) await job.step(`page ${page}`, () => "x".repeat(250_000));
    return job.waitFor("shipped");
  });
  const job = await queue.add("order", null, { id: "o1" });
  await expect.poll(async () => (await job.status()).state, patience).toBe("delayed");
  const { steps } = (await call("GET /v1/queues/shop/job?id=o1")).json;
  expect(steps[0]).toMatchObject({ kind: "step", name: "label", state: "done", result: { b64: "AQI=" } });
  expect(steps.filter((step) => step.isResultOmitted).map(({ name }) => name)).toEqual(["page 4"]);
  expect(steps[6]).toEqual({
    kind: "wait",
    name: "shipped",
    event: "shipped",
    state: "waiting",
    startTimeMs: expect.any(Number),
  });

  const notify = (body: object) => call("POST /v1/queues/shop/job/notify", { event: "shipped", ...body });
  expect(await notify({ id: "o1", data: "x".repeat(262_144) })).toMatchObject(problem(400, "the limit is 262144"));
  expect(await notify({ topic: "shop", partition: 0, offset: 99 })).toMatchObject({ status: 404 });
  expect(await notify({})).toMatchObject(problem(400, "name the job"));
  expect(await notify({ id: "o1", data: { carrier: "DHL" } })).toMatchObject({ status: 204 });
  expect(await job.result()).toEqual({ carrier: "DHL" });
});

test("a queue without steps takes no events and lists no steps, even with a key index", async () => {
  await varve.admin.createTopic({ name: "indexed", partitions: 3, config: { "key.index": true } });
  await varve.admin.queues.create("indexed", { topics: ["indexed"] });
  await varve.send("indexed", { key: "k", value: "v" }, { jobId: "o1" });
  const notified = await call("POST /v1/queues/indexed/job/notify", { id: "o1", event: "shipped" });
  expect(notified).toMatchObject(problem(400, "has no steps"));
  const { json } = await call("GET /v1/queues/indexed/job?id=o1");
  expect(json.state).toBe("ready");
  expect(json).not.toHaveProperty("steps");
});

test("a retry and a redrive can restart a job", async () => {
  let charges = 0;
  const queue = queueWith("failing", async (job) => {
    const charge = await job.step("charge", () => ++charges);
    await job.step("ship", () => Promise.reject(new Error(`failed after charge ${charge}`)));
  });
  const errors = async () => (await call("GET /v1/queues/failing/dead-letters")).json.jobs?.map(({ error }) => error);
  const failsAfter = (charge: number) =>
    expect.poll(errors, patience).toEqual([expect.stringContaining(`charge ${charge}`)]);
  await queue.add("order", null, { id: "o1" });
  await failsAfter(1);
  await call("POST /v1/queues/failing/redrive", { restart: true });
  await failsAfter(2);
  await expect.poll(async () => (await queue.job("o1").status()).state, patience).toBe("deadLettered");
  await call("POST /v1/queues/failing/job/retry", { id: "o1", restart: true });
  await failsAfter(3);
});

test("jobs and schedules that could end a job half-way are rejected", async () => {
  const queue = varve.queue("strict", { steps: true });
  await queue.ready();
  const produce = (record: object) => call("POST /v1/topics/strict/records", { value: "v", ...record });
  const deduplicated = (mode: string) => ({ headers: { "varve.dedup.id": "a", "varve.dedup.mode": mode } });
  expect(await produce({ expiresInMs: 60_000 })).toMatchObject(problem(400, "cannot expire"));
  expect(await produce(deduplicated("replace"))).toMatchObject(problem(400, "cannot be replaced"));
  expect(await produce(deduplicated("drop"))).toMatchObject({ status: 200 });

  const schedule = (rules: object) => queue.schedule("yearly", { cron: "@yearly", job: "order", ...rules });
  await expect(schedule({ expiresInMs: 60_000 })).rejects.toThrow("cannot expire");
  await expect(schedule({ overlap: "keepLast" })).rejects.toThrow("cannot be replaced");
  await schedule({ overlap: "skip" });
  expect(await queue.schedules()).toMatchObject([{ overlap: "skip" }]);
});
