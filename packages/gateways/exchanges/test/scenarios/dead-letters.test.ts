// Dead letters of AMQP's and STOMP's queues.

import type { Varve } from "@varve/client";
import type { Delivery } from "@varve/gateway-exchanges";
import { expect, test } from "vitest";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { getAll, leaderOf, sendAll, single, toDead } from "./steps.ts";
import { inExchangesWorld } from "./world.ts";

test("a TTL retry loop runs on time for many rounds, and a loop without a consumer ends", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve }) => {
    const client = await open(1);
    const to = (queue: string) => ({ "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue });
    await run(client.queue("work", {}, to("wait")));
    await run(client.queue("wait", {}, { "x-message-ttl": 1_000n, ...to("work") }));
    // Long enough for the leader to unload an idle queue.
    await pass(70_000);
    const worker = await run(client.consume("work", { accepts: false }));
    await run(sendAll(client, "work", ["job"], { properties: { ttlMs: 60_000 } }));
    for (let round = 1; round <= 10; round += 1) {
      await pass(400);
      expect(worker.received).toHaveLength(round);
      worker.received.at(-1)!.delivery.settle("reject");
      await pass(900);
      expect(worker.received).toHaveLength(round);
    }
    await pass(400);
    const { message } = worker.received[10]!;
    expect([message.headers, message.properties.ttlMs]).toEqual([[], undefined]);
    expect(message.deaths).toMatchObject([
      { queue: "wait", reason: "expired", count: 10, routingKeys: ["wait"] },
      { queue: "work", reason: "rejected", count: 10, ttlMs: 60_000 },
    ]);

    await run(client.queue("ping", {}, { "x-message-ttl": 100n, ...to("pong") }));
    await run(client.queue("pong", {}, { "x-message-ttl": 100n, ...to("ping") }));
    await run(client.queue("orphan", {}, { "x-message-ttl": 0n, "x-dead-letter-exchange": "missing" }));
    await run(client.queue("dead"));
    await run(client.queue("strict", {}, { "x-delivery-limit": 1n, ...toDead }));
    await run(Promise.all(["ping", "orphan", "strict"].map((queue) => client.publish("", queue, "m"))));
    const release = async (): Promise<Delivery | undefined> => {
      const delivery = (await client.session.get("strict"))?.delivery;
      delivery?.settle("release");
      return delivery;
    };
    expect([await run(release()), await run(release()), await run(release())].map((each) => each?.count)).toEqual([
      1,
      2,
      undefined,
    ]);
    await pass(3_000);
    expect((await run(client.session.get("dead")))?.message.deaths).toMatchObject([{ reason: "delivery_limit" }]);
    const countsOf = async (queue: string) => (await run(varve.admin.queues.describe(queue))).counts;
    for (const queue of ["ping", "pong", "orphan"])
      expect(await countsOf(queue)).toMatchObject({ depth: 0, expired: 1 });
    // Its dead letter outlives a queue that ends right after the rejection.
    await run(client.queue("brief", { isAutoDelete: true }, toDead));
    await run(client.publish("", "brief", "last"));
    const last = await run(client.consume("brief", { accepts: false }));
    await run(last.handle.drain());
    last.received[0]!.delivery.settle("reject");
    await run(last.handle.cancel());
    await pass(1_000);
    expect(await run(getAll(client, "dead"))).toEqual(["last"]);
    expect(await countsOf("amqp.dead-letters")).toMatchObject({ depth: 0 });
  }));

test("a blocked dead-letter target holds up no other queue's letters, and later gets its own in order", () =>
  inExchangesWorld({}, async (fixture) => {
    const { open, run, pass, kill, start, varve } = fixture;
    let stuck = "stuck";
    const create = () => run(varve.admin.createTopic({ name: stuck, partitions: 1, replicationFactor: 1 }));
    for (await create(); (await leaderOf(fixture, stuck)) === 1; await create()) stuck += "k";
    const host = await leaderOf(fixture, stuck);
    const client = await open(1);
    await run(Promise.all([client.queue(stuck), client.queue("dead")]));
    await run(client.queue("a", {}, { "x-message-ttl": 0n, ...toDead, "x-dead-letter-routing-key": stuck }));
    await run(client.queue("b", {}, { "x-message-ttl": 0n, ...toDead }));
    const letters = await run(client.consume("dead"));
    kill(host);
    const all = numbered("a", 2_100);
    await run(sendAll(client, "a", all));
    await pass(8_000);
    await run(sendAll(client, "b", ["b"]));
    await pass(3_000);
    expect(letters.texts).toEqual(["b"]);

    await start(host);
    const late = await run(client.consume(stuck));
    await pass(8_000);
    expect(late.texts).toEqual(all);
  }));

test("only a queue's own messages pass its dead-letter exchange", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve }) => {
    const client = await open(1);
    await run(client.queue("dead"));
    await run(Promise.all([client.queue("q", {}, toDead), client.queue("brief", { isAutoDelete: true }, toDead)]));
    await run(varve.admin.createTopic({ name: "mine" }));
    await run(varve.send("mine", [{ value: "smuggled" }]));
    const { jobs } = varve.raw;
    const [job] = await run(jobs.take("q", "mine", { limit: 1, waitMs: 1_000, from: "earliest", isPrepared: true }));
    await run(jobs.acknowledge("q", [job!.location], { kind: "reject", cause: "" }));
    // No filter reads so many headers, so the record is dead in every group.
    const headers = numbered("h", 10_001).map((name) => [name, ""] as const);
    await run(varve.send("amqp.temporary", [{ value: "another queue's", headers }]));
    for (const queue of ["q", "brief"]) {
      await run(client.publish("", queue, queue));
      await run(client.session.get(queue)).then((got) => got!.delivery.settle("reject"));
      await pass(1_500);
    }
    expect(await run(getAll(client, "dead"))).toEqual(["q", "brief"]);
    expect((await run(varve.admin.queues.describe("amqp.dead-letters"))).counts).toMatchObject({ accepted: 4 });
  }));

const atLeastOnce = { "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish" };
async function depthsOf({ admin }: Varve) {
  const depthOf = async (queue: string) => (await admin.queues.describe(queue)).counts.depth;
  return { staging: await depthOf("amqp.dead-letters"), waiting: await depthOf("amqp.waiting-letters") };
}

const short = { "x-max-length": 2n, "x-overflow": "reject-publish" };

test("an at-least-once letter waits for a full target, and reaches each of its targets once", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve }) => {
    const client = await open(1);
    await run(client.exchange("dlx", "fanout"));
    await run(client.queue("q", {}, { ...atLeastOnce, "x-message-ttl": 1n, "x-dead-letter-exchange": "dlx" }));
    await run(Promise.all([client.queue("short", {}, short), client.queue("long")]));
    await run(client.queue("own", { isExclusive: true }));
    for (const queue of ["short", "long", "own"]) await run(client.bind("dlx", queue));
    const others = [await run(client.consume("long")), await run(client.consume("own"))];
    const all = numbered("m", 10);
    await run(sendAll(client, "q", all));
    await pass(5_000);
    for (const { texts } of others) expect(texts).toEqual(all);

    const late = await run(client.consume("short"));
    await pass(30_000);
    expect(late.texts.toSorted()).toEqual(all.toSorted());
    expect(late.received.at(-1)!.message.deaths).toMatchObject([{ queue: "q", reason: "expired", count: 1 }]);
    for (const { texts } of others) expect(texts).toEqual(all);
    expect(await run(depthsOf(varve))).toEqual({ staging: 0, waiting: 0 });
  }));

test("at-least-once letters without a target hold up no others, survive a restart, and end with their queue", () =>
  inExchangesWorld(single, async ({ open, run, pass, kill, start, varve }) => {
    let client = await open(1);
    const expiring = { ...atLeastOnce, "x-message-ttl": 1n };
    const sources = numbered("q", 10);
    for (const queue of sources) await run(client.queue(queue, {}, { ...expiring, ...toDead }));
    await run(client.queue("orphan", {}, { ...expiring, "x-dead-letter-exchange": "missing" }));
    await run(client.queue("served", {}, { ...expiring, ...toDead, "x-dead-letter-routing-key": "there" }));
    await run(client.queue("there"));
    for (const queue of [...sources, "orphan"]) await run(sendAll(client, queue, numbered(`${queue}-`, 220)));
    await pass(2_000);
    await run(sendAll(client, "served", ["passes"]));
    await pass(1_000);
    expect(await run(getAll(client, "there"))).toEqual(["passes"]);
    // However many wait, they take none of the jobs that the staging topic's group may hold.
    await pass(3_000);
    expect(await run(depthsOf(varve))).toEqual({ staging: 0, waiting: 2_420 });

    kill(1);
    await start(1);
    client = await open(1);
    await run(Promise.all([client.queue("dead"), client.deleteQueue("orphan")]));
    const letters = await run(client.consume("dead"));
    await pass(30_000);
    expect(new Set(letters.texts).size).toBe(2_200);
    expect(await run(depthsOf(varve))).toEqual({ staging: 0, waiting: 0 });
  }));

test("an exclusive queue's at-least-once letter waits too, and moves along its topic", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve }) => {
    const client = await open(1);
    await run(client.queue("q", { isExclusive: true }, { "x-dead-letter-strategy": "at-least-once", ...toDead }));
    await run(client.publish("", "q", "m"));
    (await run(client.session.get("q")))!.delivery.settle("reject");
    for (let minute = 0; minute < 35; minute += 1) await pass(60_000);
    expect((await run(varve.admin.queues.describe("amqp.waiting-letters"))).partitions).toMatchObject([
      { status: { startOffset: 1, depth: 1 } },
    ]);
    await run(client.queue("dead"));
    await pass(60_000);
    expect(await run(getAll(client, "dead"))).toEqual(["m"]);
  }));
