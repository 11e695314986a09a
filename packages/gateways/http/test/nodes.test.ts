// The routes for nodes, history, leaders and open transactions, on three nodes without access control.

import { once } from "node:events";
import { connect } from "node:net";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { httpClient } from "./http.ts";

const patience = { interval: 50, timeout: 60_000 };
const cluster = await startCluster({
  brokers: 3,
  http: true,
  kafka: true,
  config: { "auto.leader.rebalance.enable": false },
});
const varve = await cluster.connect();
const [call, atSecond] = cluster.httpUrls.map((url) => httpClient(url));
afterAll(async () => {
  await varve.close({ signal: AbortSignal.abort() }).catch(() => {});
  await cluster[Symbol.asyncDispose]();
});
await varve.admin.createTopic({ name: "orders", partitions: 3 });
await varve.send("orders", Array(5).fill({ value: "v", partition: 0 }));

const nodes = async () => (await call("GET /v1/cluster/nodes")).json;

test("each node has its listeners, partitions and disk, whichever node responds", async () => {
  const { nodes: all, quorum, isStale } = await nodes();
  expect(isStale).toBe(false);
  expect(all.map(({ nodeId, leaders, replicas }) => [nodeId, leaders, replicas])).toEqual([
    [1, 1, 3],
    [2, 1, 3],
    [3, 1, 3],
  ]);
  for (const { listeners, details } of all) {
    expect(listeners.map(({ protocol }) => protocol)).toEqual(["grpc", "kafka", "cluster"]);
    expect(Object.keys(details).sort()).toEqual([
      "diskFreeBytes",
      "diskTotalBytes",
      "logBytes",
      "memory",
      "uptimeMs",
      "version",
    ]);
    expect(details.memory.owners.find(({ owner }) => owner === "metadata").usedBytes).toBeGreaterThan(30_000);
    expect(details.memory.budgetBytes).toBeGreaterThan(details.memory.owners[0].usedBytes);
    expect(details.logBytes).toBeGreaterThan(0);
    expect(details.diskTotalBytes).toBeGreaterThan(details.diskFreeBytes);
  }
  expect(quorum.replicas.map(({ isVoter }) => isVoter)).toEqual([true, true, true]);
  expect(all.find(({ isActiveController }) => isActiveController).nodeId).toBe(quorum.leaderId);
});

test("every node has the history of the whole cluster's rates, a group's lag and a queue's depth", async () => {
  await varve.admin.groups.seek("billing", "start", { topics: ["orders"] });
  const finish = async (queue: string, topic: string, action: string) => {
    const { jobs } = (await call(`POST /v1/queues/${queue}/take`, { topic, waitMs: 20_000 })).json;
    await call(`POST /v1/queues/${queue}/acks`, { receipts: [jobs[0].receipt], action });
  };
  await finish("mailers", "orders", "accept");
  await varve.admin.createTopic({ name: "emails", partitions: 3 });
  for (const at of [call, atSecond]) {
    const history = async (path: string) => (await at(`GET /v1/${path}/history`)).json;
    // The work goes on, since any one sample may be a gap on a busy machine.
    const ratesSeen = async () => {
      await varve.send("emails", Array(2).fill({ value: "v" }));
      for (const action of ["accept", "release"]) await finish("senders", "emails", action);
      const { samples } = await history("cluster");
      return ["producedRecords", "acceptedJobs", "failedJobs"].filter((rate) => samples.some((one) => one[rate] > 0));
    };
    await expect.poll(ratesSeen, { ...patience, interval: 250 }).toHaveLength(3);
    const queueRatesSeen = async () => {
      await ratesSeen();
      const { samples } = await history("queues/senders");
      return ["acceptedJobs", "failedJobs"].filter((rate) => samples.some((one) => one[rate] > 0));
    };
    await expect.poll(queueRatesSeen, { ...patience, interval: 250 }).toHaveLength(2);
    await expect.poll(async () => (await history("groups/billing")).samples.at(-1).size, patience).toBe(5);
    await expect.poll(async () => (await history("queues/mailers")).samples.at(-1).size, patience).toBe(4);
    const { nowMs, samples } = await history("cluster");
    const times = [...samples.map(({ timeMs }) => timeMs), nowMs];
    expect(times).toEqual(times.toSorted((one, other) => one - other));
  }
});

test("the list of open transactions has their age and partitions", async () => {
  await varve.transaction((tx) => tx.send("orders", { value: "v" }), { id: "finished" });
  await new Promise((sent) => {
    const body = (tx) => tx.send("orders", { value: "v", partition: 2 }).then(() => new Promise(sent));
    varve.transaction(body, { id: "payments", timeoutMs: 600_000 }).catch(() => {});
  });
  const open = async () => (await call("GET /v1/transactions?open=true&details=true")).json.transactions;
  await expect.poll(open, patience).toMatchObject([
    {
      transactionalId: "payments",
      ageMs: expect.any(Number),
      timeoutMs: 600_000,
      partitions: [{ topic: "orders", partition: 2 }],
    },
  ]);
  await call("POST /v1/transactions/payments/abort");
  await expect.poll(open, patience).toEqual([]);
  expect((await call("GET /v1/transactions")).json.total).toBe(2);
});

test("without access control, users and ACLs are rejected, and quotas of client ids work", async () => {
  const disabled = { status: 409, json: { code: "SECURITY_DISABLED" } };
  expect(await call("GET /v1/acls")).toMatchObject(disabled);
  expect(await call("POST /v1/users", { name: "alice", password: "secret" })).toMatchObject(disabled);
  await call("PATCH /v1/quotas", { clientId: "loader", produceBytesPerSecond: 1_000 });
  expect((await call("GET /v1/quotas")).json.quotas).toMatchObject([{ user: "", clientId: "loader" }]);
});

test("connections are listed across nodes and protocols, in pages", async () => {
  const sockets = cluster.kafkaBootstrap.map((address) => {
    const socket = connect(Number(address.split(":")[1]), "127.0.0.1");
    // ApiVersions v0, from the client id "<b>".
    socket.write(Buffer.from("0000000d001200000000000100033c623e", "hex"));
    return socket;
  });
  await Promise.all(sockets.map((socket) => once(socket, "data")));
  const list = async (query: string) => (await call(`GET /v1/connections?${query}`)).json;
  const first = await list("clientId=%3Cb&limit=2");
  expect(first).toMatchObject({ counts: { kafka: 3 }, unreachable: [], connections: [{ nodeId: 1 }, { nodeId: 2 }] });
  expect(await list(`clientId=%3Cb&limit=2&after=${first.next}`)).toMatchObject({
    counts: { kafka: 3 },
    connections: [{ nodeId: 3, protocol: "kafka", clientId: "<b>", isTls: false, subscriptions: null, lag: null }],
    next: null,
  });
  expect(Object.keys((await list("limit=0")).counts).sort()).toEqual(["grpc", "http", "kafka"]);
  expect((await list("protocol=kafka&nodeId=2")).counts).toEqual({ kafka: 1 });
  expect(await list("nodeId=9")).toMatchObject({ status: 404, detail: "the cluster has no broker 9" });
  expect(await list("after=x")).toMatchObject({ status: 400 });
  for (const socket of sockets) socket.destroy();
  await expect.poll(async () => (await list("protocol=kafka")).counts, patience).toEqual({});
});

test("a node that is down has no details, and an election restores its leaders", async () => {
  expect((await call("PATCH /v1/cluster/balance", { throttleBytesPerSecond: 1 })).json).toEqual({ status: null });
  await cluster.stop(3);
  const third = async () => (await nodes()).nodes[2];
  await expect.poll(third, patience).toMatchObject({ isUp: false, leaders: 0, details: null });
  expect((await call("GET /v1/connections")).json.unreachable).toEqual([
    { nodeId: 3, code: "BROKER_NOT_AVAILABLE", message: "broker 3 is down" },
  ]);

  await cluster.restart(3);
  await expect.poll(async () => (await call("GET /v1/cluster")).json.status, patience).toBe("healthy");
  const { preferredLeaders, leaders } = await third();
  expect(leaders).toBe(0);
  expect((await call("POST /v1/cluster/elections", {})).json).toEqual({ elected: preferredLeaders });
  await expect.poll(third, patience).toMatchObject({ leaders: preferredLeaders });
});
