// The replay routes: runs, their owners and limits, and diffs.

import { setTimeout } from "node:timers/promises";
import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { basic, type Call, httpClient } from "./http.ts";

const patiently = { timeout: 60_000 };
const superUser = { username: "admin", password: "admin-password" };
let cluster: TestCluster;
let varve: Varve;
let call: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, http: true, superUser });
  varve = await cluster.connect();
  call = httpClient(cluster.httpUrls[0]!, { headers: basic(superUser) });
  await varve.admin.createTopic({ name: "orders", partitions: 2 });
  await varve.send(
    "orders",
    Array.from({ length: 20 }, (_, id) => ({ partition: id % 2, key: `k${id}`, value: JSON.stringify({ id }) })),
  );
});
afterAll(() => cluster[Symbol.asyncDispose]());

const into = (topic: string, more = {}) => ({ topic: "orders", to: { topic }, ...more });
const slowlyInto = (topic: string) => into(topic, { rate: 0.001 });
const runOf = async (as: Call, id: string) => (await as(`GET /v1/replays/${id}`)).json;

async function newUser(username: string): Promise<Call> {
  const login = { username, password: `${username}-password` };
  await varve.admin.security.createUser(username, login.password);
  await varve.admin.security.createAcls([
    { principal: `User:${username}`, operation: "all", resourceType: "topic", resourceName: "*" },
  ]);
  return httpClient(cluster.httpUrls[0]!, { headers: basic(login) });
}

test("a plan changes nothing, a run copies the selection, and a diff finds what it left out", async () => {
  const spec = into("copy", { from: "2", filter: "value.id != 10" });
  expect((await call("POST /v1/replays/plan", spec)).json).toMatchObject({
    total: 16,
    partitions: [{ from: 2, until: 10 }, { from: 2 }],
  });
  expect((await call("GET /v1/topics/copy")).status).toBe(404);
  const { status, headers, json } = await call("POST /v1/replays", spec);
  expect([status, headers.location, json.spec]).toEqual([202, `/v1/replays/${json.id}`, spec]);
  await expect
    .poll(() => runOf(call, json.id), patiently)
    .toMatchObject({ state: "finished", warnings: [], progress: { written: 15, filtered: 1, remaining: 0 } });
  expect((await call(`POST /v1/replays/${json.id}/cancel`)).json.state).toBe("finished");
  expect(
    (await call("POST /v1/replays/diff", { source: { topic: "orders", from: "2" }, target: { topic: "copy" } })).json,
  ).toMatchObject({
    equal: false,
    differences: [{ kind: "missing", key: "k10", source: { partition: 0, offset: 5 }, target: null }],
  });
});

test.each([
  { to: { file: "replayed.jsonl" } },
  { to: { url: "replayed" } },
  { to: { topic: "never", handler: "process.exit()" } },
  { stateDirectory: "state" },
  { filter: "value.a.exists(x, value.a.exists(y, x == y))" },
  { from: "8", until: "2" },
  { partitions: [5] },
])("the replay %j is rejected and leaves nothing behind", async (change) => {
  const before = (await call("GET /v1/replays")).json;
  expect((await call("POST /v1/replays", into("never", change))).status).toBe(400);
  expect((await call("GET /v1/replays")).json).toEqual(before);
  expect((await call("GET /v1/topics/never")).status).toBe(404);
});

test("a run that the target rejects fails with the reason", async () => {
  await varve.admin.createTopic({ name: "keyless", partitions: 1 });
  await varve.admin.createTopic({ name: "compacted", partitions: 1, config: { "cleanup.policy": "compact" } });
  await varve.send("keyless", { value: "a" });
  const { id } = (await call("POST /v1/replays", { topic: "keyless", to: { topic: "compacted" } })).json;
  await expect
    .poll(() => runOf(call, id), patiently)
    .toMatchObject({
      state: "failed",
      error: { code: "INVALID_RECORD", detail: expect.stringContaining("offset 0 of keyless-0") },
    });
});

test("a finished run warns that compaction may have removed keys of its range", async () => {
  await varve.admin.createTopic({ name: "prices", partitions: 1, config: { "cleanup.policy": "compact" } });
  // The commit marker leaves an offset without a record, as compaction does.
  await varve.transaction((tx) => tx.send("prices", { key: "a", value: "1" }));
  await expect.poll(() => varve.admin.listOffsets("prices", "latest"), patiently).toMatchObject([{ offset: 2 }]);
  await varve.send("prices", { key: "a", value: "2" });
  const { id } = (await call("POST /v1/replays", { topic: "prices", until: "2", to: { topic: "old-prices" } })).json;
  await expect
    .poll(() => runOf(call, id), patiently)
    .toMatchObject({
      state: "finished",
      warning: null,
      warnings: [expect.stringMatching(/may lack keys.*prices-0 from offset 2/)],
    });
});

test("a run with a plan writes the plan's records, once", async () => {
  await varve.admin.createTopic({ name: "live", partitions: 1 });
  const send = (count: number) =>
    varve.send(
      "live",
      Array.from({ length: count }, (_, id) => ({ value: `${id}` })),
    );
  await send(5);
  const spec = { topic: "live", from: "-1h", filter: "value > 0", to: { topic: "planned" } };
  const plan = (await call("POST /v1/replays/plan", { ...spec, countMatches: true })).json;
  expect(plan).toMatchObject({ filter: "value > 0", fromMs: expect.any(Number), total: 5, matches: 4 });
  await send(500);
  for (const change of [
    { filter: "true" },
    { plan: { ...plan, resolved: "{" } },
    { plan: { ...plan, resolved: "null" } },
  ])
    expect((await call("POST /v1/replays", { ...spec, plan, ...change })).status).toBe(400);
  const { id } = (await call("POST /v1/replays", { ...spec, plan })).json;
  await expect
    .poll(() => runOf(call, id), patiently)
    .toMatchObject({ state: "finished", spec, plan: { fromMs: plan.fromMs }, progress: { written: 4 } });
  expect((await call("POST /v1/replays", { ...spec, plan })).json).toMatchObject({
    status: 409,
    detail: expect.stringContaining("already been run"),
  });

  const outdated = (await call("POST /v1/replays/plan", spec)).json;
  await varve.admin.deleteTopic("live");
  await varve.admin.createTopic({ name: "live", partitions: 1 });
  expect((await call("POST /v1/replays", { ...spec, plan: outdated })).json).toMatchObject({
    status: 409,
    code: "INCONSISTENT_TOPIC_ID",
  });
});

test("a replay that is stopped and resumed again and again counts and writes each record once", async () => {
  await varve.admin.createTopic({ name: "busy", partitions: 3 });
  const send = (count: number) =>
    varve.send(
      "busy",
      Array.from({ length: count }, (_, id) => ({ partition: id % 3, value: `${id}` })),
    );
  await send(3_000);
  const spec = { topic: "busy", to: { topic: "resumed" }, filter: "offset % 2 == 0", rate: 1_000 };
  const { id } = (await call("POST /v1/replays", spec)).json;
  const post = async (action: string) => (await call(`POST /v1/replays/${id}/${action}`)).json;
  for (let written = 0, stops = 0; stops < 5; stops += 1) {
    await expect.poll(async () => (await runOf(call, id)).progress.written, patiently).toBeGreaterThan(written);
    const run = await post("cancel");
    written = run.progress.written;
    const ends = await varve.admin.listOffsets("resumed", "latest");
    expect(written).toBe(ends.reduce((sum, { offset }) => sum + offset!, 0));
    expect(run.nextOffsets.map((next) => Math.ceil(next / 2))).toEqual(ends.map(({ offset }) => offset));
    expect(await post("diff")).toMatchObject({ missing: 1_500 - written, extra: 0 });
    await send(30);
    const states = (await Promise.all([post("resume"), post("resume")])).map(({ state, status }) => state ?? status);
    expect(states.sort()).toEqual([409, "running"]);
  }
  await expect
    .poll(() => runOf(call, id), patiently)
    .toMatchObject({ state: "finished", canResume: false, progress: { written: 1_500 } });
  expect(await post("diff")).toMatchObject({ equal: true, targetRecords: 1_500 });
  await varve.admin.deleteTopic("resumed");
  await varve.admin.createTopic({ name: "resumed" });
  expect(await post("diff")).toMatchObject({ status: 409, detail: expect.stringContaining("was deleted") });
});

test("a run whose write has failed cannot resume", async () => {
  await varve.admin.createTopic({ name: "old", partitions: 1 });
  await varve.admin.createTopic({ name: "recent", config: { "message.timestamp.before.max.ms": "1000" } });
  await varve.send("old", { value: "a", timestamp: Date.now() - 60_000 });
  const { id } = (await call("POST /v1/replays", { topic: "old", to: { topic: "recent" } })).json;
  await expect.poll(() => runOf(call, id), patiently).toMatchObject({ state: "failed", canResume: false });
  expect((await call(`POST /v1/replays/${id}/resume`)).status).toBe(409);
  expect((await call(`POST /v1/replays/${id}/diff`)).json.missing).toBe(1);
});

test("a replay that is posted twice at once runs once, and can be started again after its end", async () => {
  const spec = into("twice", { from: "-1h", rate: 0.001 });
  const responses = await Promise.all([spec, { ...spec, until: "end" }].map((body) => call("POST /v1/replays", body)));
  expect(responses.map(({ status }) => status).sort()).toEqual([202, 409]);
  await call(`POST /v1/replays/${responses.find(({ status }) => status === 202)!.json.id}/cancel`);
  const again = await call("POST /v1/replays", spec);
  expect(again.status).toBe(202);
  await call(`POST /v1/replays/${again.json.id}/cancel`);
});

test("running replays are limited per user and per node, and a cancel frees a place", async () => {
  const [ann, bob] = [await newUser("ann"), await newUser("bob")];
  await varve.admin.createTopic({ name: "slow" });
  const started = [];
  for (const [at, as] of [ann, ann, ann, bob, bob, call].entries())
    started.push({ as, ...(await as("POST /v1/replays", { ...slowlyInto("slow"), from: String(at) })) });
  expect(started.map(({ status }) => status)).toEqual([202, 202, 429, 202, 202, 429]);
  for (const { as, json } of started.filter(({ status }) => status === 202)) {
    expect((await call(`POST /v1/replays/${json.id}/cancel`)).status).toBe(404);
    expect((await as(`POST /v1/replays/${json.id}/cancel`)).json).toMatchObject({ state: "cancelled", error: null });
  }
  expect((await ann("POST /v1/replays", into("slow"))).status).toBe(202);
});

test("removing a user ends its replays, and a new user of that name does not see them", async () => {
  const eve = await newUser("eve");
  for (const from of ["1", "2"])
    expect((await eve("POST /v1/replays", { ...slowlyInto("orders"), from })).status).toBe(202);
  await varve.admin.security.deleteUser("eve");
  const successor = await newUser("eve");
  expect((await successor("GET /v1/replays")).json).toEqual({ replays: [] });
  // The limit counts by name, so this starts only once the others have ended.
  await expect.poll(async () => (await successor("POST /v1/replays", into("after"))).status, patiently).toBe(202);
});

test("a restart ends and forgets a replay, and keeps what it wrote", async () => {
  const { id } = (await call("POST /v1/replays", slowlyInto("partial"))).json;
  await expect.poll(async () => (await runOf(call, id)).progress.written, patiently).toBe(1);
  await cluster.kill(1);
  await cluster.restart(1);
  await expect
    .poll(() => runOf(call, id), patiently)
    .toMatchObject({ status: 404, advice: expect.stringContaining("restart") });
  expect((await call("GET /v1/topics/partial/records")).json.records).toHaveLength(1);
});

test("a group as target is repaired, and a cancel reaches the group", async () => {
  await varve.admin.createTopic({ name: "bills", partitions: 2 });
  await varve.send(
    "bills",
    [0, 1, 2, 3, 4].map((id) => ({ value: JSON.stringify({ id }) })),
  );
  const read = () => Array.fromAsync(varve.consume("bills", { group: "billing", from: "earliest", until: "end" }));
  await read();
  const spec = { topic: "bills", to: { group: "billing" }, filter: "value.id < 3" };
  const { json: plan } = await call("POST /v1/replays/plan", spec);
  expect(plan.repeats).toEqual({ selected: 3, later: 0 });
  const start = async (body) => {
    const { json } = await call("POST /v1/replays", body);
    expect(json).toMatchObject({ state: "running", plan: { repeats: { selected: 3 } } });
    await expect.poll(async () => (await varve.admin.groups.lag("billing")).lag, patiently).toBe(3);
    return json.id;
  };
  expect((await call(`POST /v1/replays/${await start({ ...spec, filter: "value.id <= 2" })}/cancel`)).json.state).toBe(
    "cancelled",
  );
  expect(await read()).toEqual([]);
  const id = await start({ ...spec, plan });
  expect((await read()).map((record) => record.json().id).sort()).toEqual([0, 1, 2]);
  await expect.poll(() => runOf(call, id), patiently).toMatchObject({ state: "finished" });
  expect((await call("POST /v1/replays", { ...spec, to: { group: "billing", topic: "copy" } })).status).toBe(400);
});

test("a finished and a cancelled repair count what the group has handled", async () => {
  await varve.admin.createTopic({ name: "fees", partitions: 1 });
  await varve.send(
    "fees",
    Array.from({ length: 100 }, (_, id) => ({ key: `k${id}`, value: `${id}` })),
  );
  const options = { group: "charging", from: "earliest" } as const;
  const read = () => Array.fromAsync(varve.consume("fees", { ...options, until: "end" }));
  const start = async (filter: string) => {
    const { json } = await call("POST /v1/replays", { topic: "fees", to: { group: "charging" }, filter });
    await expect.poll(async () => (await varve.admin.groups.lag("charging")).lag, patiently).toBeGreaterThan(0);
    return json;
  };
  await read();
  const few = await start("value < 4");
  expect(few.progress).toMatchObject({ total: 4, remaining: 4 });
  await read();
  await expect.poll(async () => (await runOf(call, few.id)).state, patiently).toBe("finished");
  expect((await runOf(call, few.id)).progress).toMatchObject({ written: 4, remaining: 0 });

  const { id } = await start("true");
  let handled = 0;
  // The group commits only when the cancel takes its partition away.
  const run = varve.run("fees", { ...options, commitIntervalMs: 600_000 }, async () => {
    await setTimeout(200);
    handled += 1;
  });
  await expect.poll(() => handled, patiently).toBeGreaterThan(1);
  const { progress } = (await call(`POST /v1/replays/${id}/cancel`)).json;
  run.close();
  await run;
  expect(progress).toMatchObject({ written: handled, remaining: 100 - handled });
});

test("a cancelled repair says how many records the group still gets", async () => {
  await varve.admin.createTopic({ name: "rates", partitions: 1 });
  await varve.send(
    "rates",
    ["1", "2", "3"].map((value) => ({ key: "a", value })),
  );
  await Array.fromAsync(varve.consume("rates", { group: "rating", from: "earliest", until: "end" }));
  const { id } = (await call("POST /v1/replays", { topic: "rates", to: { group: "rating" } })).json;
  await expect.poll(async () => (await varve.admin.groups.lag("rating")).lag, patiently).toBe(3);
  expect((await call(`POST /v1/replays/${id}/cancel`)).json).toMatchObject({
    progress: { written: 0, remaining: 3 },
    warnings: [expect.stringContaining("still gets 1 of the remaining records")],
  });
});
