// The routes for the cluster, consumer groups and transactions.

import type { Varve } from "@varve/client";
import { startCluster, type TestCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Call, httpClient } from "./http.ts";

const patiently = { timeout: 60_000 };
let cluster: TestCluster;
let varve: Varve;
let call: Call;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, http: true });
  varve = await cluster.connect();
  call = httpClient(cluster.httpUrls[0]!);
  await varve.admin.createTopic({ name: "orders", partitions: 3 });
  await varve.send(
    "orders",
    Array.from({ length: 30 }, (_, at) => ({ partition: at % 3, value: `order ${at}` })),
  );
});
afterAll(() => cluster[Symbol.asyncDispose]());

const seek = (group: string, body: object) => call(`POST /v1/groups/${encodeURIComponent(group)}/seek`, body);
const offsetsOf = async (group: string) => (await varve.admin.groups.offsets(group)).map(({ offset }) => offset);

test("a balance is previewed, started and followed, and an impossible decommission names its cause", async () => {
  const path = "/v1/cluster/balance";
  expect((await call(`POST ${path}`, { dryRun: true })).json).toMatchObject({
    planId: null,
    moves: 0,
    brokers: { length: 3 },
  });
  expect((await call(`GET ${path}`)).json).toEqual({ status: null });
  expect((await call(`POST ${path}`, {})).json).toMatchObject({ planId: 1 });
  await expect.poll(async () => (await call(`GET ${path}`)).json.status.state, patiently).toBe("done");
  expect((await call(`DELETE ${path}`)).json).toEqual({ status: null });
  expect(await call(`POST ${path}`, { decommission: [3] })).toMatchObject({
    status: 400,
    json: { detail: expect.stringContaining("too few brokers") },
  });
});

test("traffic counts each record once, at its leader", async () => {
  await call("GET /v1/topics/orders/records");
  const { nodes } = (await call("GET /v1/cluster/traffic")).json;
  expect(nodes.map(({ nodeId, counters }) => [nodeId, counters.producedRecords])).toEqual(
    [1, 2, 3].map((nodeId) => [nodeId, 10]),
  );
  for (const { counters } of nodes) expect(counters.fetchedBytes).toBeGreaterThanOrEqual(counters.producedBytes);
});

test("a dry run previews a seek and changes nothing", async () => {
  const { json } = await seek("preview", { to: "4", topics: ["orders"], partitions: [1], dryRun: true });
  const partition = {
    topic: "orders",
    partition: 1,
    startOffset: 0,
    endOffset: 10,
    committed: null,
    requested: 4,
    offset: 4,
    rereads: 0,
    skips: 0,
  };
  expect(json).toEqual({
    groupId: "preview",
    applied: false,
    isNewGroup: true,
    memberCount: 0,
    partitions: [partition],
  });
  expect((await call("GET /v1/groups/preview")).status).toBe(404);
});

test("a seek is listed with its offsets, and can be undone or go back to a time of handling", async () => {
  await seek("undone", { to: "2", topics: ["orders"] });
  const handledAt = new Date(cluster.now()).toISOString();
  expect((await seek("undone", { to: "now" })).json.detail).toContain("would skip 24 unread records");
  expect((await seek("undone", { to: "2099-01-01", skipUnread: true })).json.detail).toContain("in the future");
  expect((await seek("undone", { to: { handledAt } })).json).toMatchObject({ partitions: [{ offset: 2 }, {}, {}] });
  await seek("undone", { to: "now", skipUnread: true, partitions: [1] });
  expect((await call("GET /v1/groups/undone")).json.history.at(-1)).toMatchObject({
    cause: "seek",
    offsets: [{ topic: "orders", partition: 1, before: 2, offset: 10 }],
  });
  expect((await seek("undone", { to: { undo: true } })).json.partitions).toMatchObject([{ rereads: 8, skips: 0 }]);
  expect(await offsetsOf("undone")).toEqual([2, 2, 2]);
  for (const to of [{ undo: false }, { handledAt: "start" }]) expect((await seek("undone", { to })).status).toBe(400);
  await call("DELETE /v1/groups/undone");
});

test("a group with any id moves by position, shift, another group or offsets, and is deleted", async () => {
  const group = "eu/billing ü?%";
  await seek("model", { to: "7", topics: ["orders"] });
  for (const [to, offsets] of [
    ["end", [10, 10, 10]],
    [{ shift: -2 }, [8, 8, 8]],
    ["-1h", [0, 0, 0]],
    [{ group: "model" }, [7, 7, 7]],
    [{ offsets: [{ topic: "orders", partition: 2, offset: 1 }] }, [7, 7, 1]],
  ]) {
    expect((await seek(group, { to, topics: ["orders"] })).json.applied).toBe(true);
    expect(await offsetsOf(group)).toEqual(offsets);
  }
  expect((await call(`DELETE /v1/groups/${encodeURIComponent(group)}`)).status).toBe(204);
  expect(await offsetsOf(group)).toEqual([]);
});

test.each([
  { to: "soon" },
  { to: {} },
  { to: { shift: 1, group: "model" } },
  { to: "11" },
  { to: "start", dry_run: true },
])("the seek %j is rejected", async (body) => {
  expect((await seek("typo", { topics: ["orders"], ...body })).status).toBe(400);
  expect(await offsetsOf("typo")).toEqual([]);
});

test("groups are paged with their lag, and ranked by it", async () => {
  for (const [group, to] of Object.entries({ "lag.a": "9", "lag.b": "start", "lag.c": "5" }))
    await seek(group, { to, topics: ["orders"] });
  const row = (groupId: string, lag: number) => ({ groupId, state: "empty", memberCount: 0, lag, topics: ["orders"] });
  expect((await call("GET /v1/groups?search=LAG&limit=2")).json).toEqual({
    groups: [row("lag.a", 3), row("lag.b", 30)],
    total: 3,
    next: "lag.b",
  });
  expect((await call("GET /v1/groups?search=LAG&after=lag.b")).json).toEqual({
    groups: [row("lag.c", 15)],
    total: 3,
    next: null,
  });
  expect((await call("GET /v1/cluster/lag?limit=2")).json.groups).toEqual([row("lag.b", 30), row("lag.c", 15)]);
});

test("an active group shows its members and rebalances, and can be neither moved nor deleted", async () => {
  await using consumer = varve.consume("orders", { group: "live", from: "earliest" });
  const records = consumer[Symbol.asyncIterator]();
  await records.next();
  const { members, rebalances } = (await call("GET /v1/groups/live")).json;
  expect(members).toMatchObject([
    { topics: ["orders"], assigned: [{ topic: "orders", partitions: [0, 1, 2] }], revoking: [] },
  ]);
  expect(rebalances).toMatchObject([{ cause: "member-joined" }]);
  expect((await call("GET /v1/groups/live/lag")).json.partitions[0]).toMatchObject({
    endOffset: 10,
    memberId: members[0].memberId,
  });
  expect((await seek("live", { to: "end", topics: ["orders"], dryRun: true })).json.memberCount).toBe(1);
  expect((await seek("live", { to: "end", topics: ["orders"] })).json).toMatchObject({
    status: 409,
    code: "NON_EMPTY_GROUP",
  });
  expect((await call("DELETE /v1/groups/live")).status).toBe(409);
  await records.return?.();
});

test("an open transaction is listed, described and aborted", async () => {
  await varve.admin.createTopic({ name: "ledger", partitions: 1 });
  const transaction = varve.transaction(
    async (tx) => {
      await tx.send("ledger", { value: "debit" });
      expect((await call("GET /v1/transactions")).json.transactions).toMatchObject([
        { transactionalId: "pay", state: "Ongoing" },
      ]);
      expect((await call("GET /v1/transactions/pay")).json.partitions).toEqual([{ topic: "ledger", partition: 0 }]);
      expect((await call("POST /v1/transactions/pay/abort")).json).toEqual({ aborted: true });
    },
    { id: "pay" },
  );
  await expect(transaction).rejects.toMatchObject({ code: "TRANSACTION_ABORTABLE" });
  expect((await call("POST /v1/transactions/pay/abort")).json).toEqual({ aborted: false });
  expect((await call("GET /v1/transactions/other")).status).toBe(404);
});

test("health names a lost node, and traffic and lag are still served", async () => {
  await expect
    .poll(async () => (await call("GET /v1/cluster")).json, patiently)
    .toMatchObject({ status: "healthy", problems: [] });
  await cluster.kill(3);
  expect((await call("GET /v1/cluster/traffic")).json.nodes.filter(({ counters }) => counters !== null)).toHaveLength(
    2,
  );
  await expect
    .poll(async () => (await call("GET /v1/cluster")).json, patiently)
    .toMatchObject({
      status: "degraded",
      nodes: [true, true, false].map((isUp) => ({ isUp })),
      problems: expect.arrayContaining([{ what: "broker 3 is down", next: expect.stringContaining("start it") }]),
    });
  await expect.poll(async () => (await call("GET /v1/groups?search=lag.b")).json.groups?.[0].lag, patiently).toBe(30);
});

test("a group names its dead-letter topic, and is listed with the count of its letters", async () => {
  const options = { from: "earliest", until: "end", deadLetter: "orders.dlq", retry: { attempts: 1 } } as const;
  await varve.run("orders", { ...options, group: "failing", onError() {} }, ({ offset }) => {
    if (offset === 0) throw new Error("a bug");
  });
  await varve.run("orders", { ...options, group: "working" }, () => {});
  expect((await call("GET /v1/groups/failing")).json.deadLetterTopic).toBe("orders.dlq");
  await expect
    .poll(async () => (await call("GET /v1/cluster/lag?deadLetters=true")).json.deadLetters, patiently)
    .toEqual([{ groupId: "failing", deadLetterTopic: "orders.dlq", count: 3, isExact: true }]);
});
