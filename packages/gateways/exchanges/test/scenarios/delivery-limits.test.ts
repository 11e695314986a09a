// Delivery limits of AMQP's and STOMP's queues.

import { expect, test } from "vitest";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { getAll, sendAll, single, textOf, toDead } from "./steps.ts";
import { type ExchangesWorld, inExchangesWorld, type TestClient } from "./world.ts";

const quorum = { "x-queue-type": "quorum" };

test("a message on its last delivery holds up no other while its consumer runs a long job", () =>
  inExchangesWorld(single, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(client.queue("q", {}, { ...quorum, "x-delivery-limit": 3n }));
    const consumer = await run(client.consume("q", { accepts: false }));
    await run(sendAll(client, "q", ["long", "failing"]));
    for (let round = 0; round < 4; round += 1) {
      await pass(200);
      consumer.received.at(-1)!.delivery.settle("release");
    }
    await run(sendAll(client, "q", numbered("m", 20)));
    await pass(200);
    expect(consumer.texts).toEqual(["long", ...Array(4).fill("failing"), ...numbered("m", 20)]);
  }));

test("a consumer that acks in batches gets its whole prefetch of last deliveries after a short wait", () =>
  inExchangesWorld(single, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(client.queue("q", {}, { ...quorum, "x-delivery-limit": 1n }));
    const all = numbered("m", 30);
    await run(sendAll(client, "q", all));
    const first = await open(1);
    await run(first.consume("q", { accepts: false }));
    await pass(200);
    await run(first.session.close());
    const consumer = await run(client.consume("q", { accepts: false }));
    let acked = 0;
    consumer.credit = () => 10 - (consumer.received.length - acked);
    await pass(2_000);
    for (; acked < all.length; consumer.handle.wake()) {
      await pass(200);
      expect(consumer.texts).toEqual(all.slice(0, acked + 10));
      for (const { delivery } of consumer.received.slice(acked)) delivery.settle("accept");
      acked += 10;
    }
  }));

interface Crashes {
  readonly nodes: number;
  /** How long an innocent message takes. Infinity for a worker that acks only once it has all of them. */
  readonly workMs: number;
  /** How long after the poison message the worker dies. */
  readonly crashMs: number;
}

test.each<Crashes>([
  { nodes: 1, workMs: 3_000, crashMs: 100 },
  { nodes: 1, workMs: 30_000, crashMs: 20_000 },
  { nodes: 3, workMs: 6_000, crashMs: 4_000 },
  { nodes: 1, workMs: Infinity, crashMs: 100 },
])("a message that kills a concurrent worker is the only dead letter: %o", ({ nodes, workMs, crashMs }) =>
  inExchangesWorld(nodes === 1 ? single : {}, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(Promise.all([client.queue("dead"), client.queue("q", {}, { "x-delivery-limit": 2n, ...toDead })]));
    const innocent = numbered("m", 6);
    await run(sendAll(client, "q", innocent.toSpliced(3, 0, "poison")));
    const finished: string[] = [];
    const stepMs = 100;
    for (let crashes = 0, hasCrashed = true; hasCrashed; crashes += 1) {
      expect(crashes).toBeLessThan(25);
      const worker = await open(1 + (crashes % nodes));
      const consumer = await run(worker.consume("q", { accepts: false }));
      const startedMs: number[] = [];
      hasCrashed = false;
      for (let nowMs = 0; nowMs < 70_000 && !hasCrashed; nowMs += stepMs) {
        await pass(stepMs);
        const { texts, received } = consumer;
        const isBatchFull = workMs === Infinity && texts.length === innocent.length && !texts.includes("poison");
        for (const [at, text] of texts.entries()) {
          startedMs[at] ??= nowMs;
          const ageMs = nowMs - startedMs[at];
          if (text === "poison") hasCrashed = ageMs === crashMs;
          else if (ageMs === workMs || (isBatchFull && !finished.includes(text))) {
            finished.push(text);
            received[at]!.delivery.settle("accept");
          }
        }
      }
      await run(worker.session.close());
    }
    expect(await run(getAll(client, "dead"))).toEqual(["poison"]);
    expect(finished.toSorted()).toEqual(innocent);
    expect(await run(getAll(client, "q"))).toEqual([]);
  }),
);

test("a message that kills a worker only in a full batch is dead-lettered in the end, and no message is lost", () =>
  inExchangesWorld(single, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(Promise.all([client.queue("dead"), client.queue("q", {}, { "x-delivery-limit": 2n, ...toDead })]));
    const all = ["poison", ...numbered("m", 4)];
    await run(sendAll(client, "q", all));
    const finished: string[] = [];
    for (let crashes = 0, hasCrashed = true; hasCrashed; crashes += 1) {
      expect(crashes).toBeLessThan(30);
      const worker = await open(1);
      const consumer = await run(worker.consume("q", { accepts: false }));
      let acked = 0;
      consumer.credit = () => 2 - (consumer.received.length - acked);
      hasCrashed = false;
      for (let idleMs = 0; idleMs < 70_000 && !hasCrashed; idleMs += 500) {
        await pass(500);
        const batch = consumer.texts.slice(acked);
        hasCrashed = batch.length === 2 && batch.includes("poison");
        if (batch.length < 2 || hasCrashed) continue;
        finished.push(...batch);
        for (const { delivery } of consumer.received.slice(acked)) delivery.settle("accept");
        acked += 2;
        consumer.handle.wake();
      }
      await run(worker.session.close());
    }
    await pass(1_000);
    const dead = await run(getAll(client, "dead"));
    expect(dead).toContain("poison");
    expect(finished.length).toBeGreaterThanOrEqual(2);
    expect([...dead, ...finished, ...(await run(getAll(client, "q")))].sort()).toEqual(all.toSorted());
  }));

test.each([
  { batchSize: 2, poisonAt: 0, nodes: 1 },
  { batchSize: 2, poisonAt: 1, nodes: 1 },
  { batchSize: 2, poisonAt: 9, nodes: 1 },
  { batchSize: 2, poisonAt: 25, nodes: 1 },
  { batchSize: 5, poisonAt: 3, nodes: 1 },
  { batchSize: 2, poisonAt: 5, nodes: 3 },
  { batchSize: 2, poisonAt: 5, nodes: 1, followsGroups: true },
  { batchSize: 2, poisonAt: 0, nodes: 1, isSingle: true },
  { batchSize: 2, poisonAt: 5, nodes: 1, isSingle: true },
])("a message that kills a batching worker leaves soon, and alone: %o", (plan) =>
  inExchangesWorld(plan.nodes === 1 ? single : {}, async ({ open, run, pass }) => {
    const { batchSize, poisonAt, nodes, followsGroups, isSingle = false } = plan;
    const client = await open(1);
    await run(client.queue("dead"));
    await run(
      client.queue("q", {}, { ...quorum, "x-delivery-limit": 3n, "x-single-active-consumer": isSingle, ...toDead }),
    );
    const innocent = numbered("m", 30);
    await run(sendAll(client, "q", innocent.toSpliced(poisonAt, 0, "poison")));
    const finished: string[] = [];
    let crashes = 0;
    const startWorker = async () => {
      const connection = await open(1 + (crashes % nodes));
      const consumer = await run(connection.consume("q", { accepts: false, followsGroups }));
      consumer.credit = () => 10 - consumer.received.length;
      return { connection, consumer };
    };
    let worker = await startWorker();
    for (let nowMs = 0; nowMs < (isSingle ? 60_000 : 20_000); nowMs += 100) {
      await pass(100);
      if (nowMs % 1_000 === 0) await run(client.publish("", "q", "later"));
      const { texts, received, handle } = worker.consumer;
      if (texts.length < batchSize) continue;
      if (texts.includes("poison")) {
        crashes += 1;
        await run(worker.connection.session.close());
        worker = await startWorker();
        continue;
      }
      finished.push(...texts);
      for (const { delivery } of received.splice(0)) delivery.settle("accept");
      handle.wake();
    }
    expect(await run(getAll(client, "dead"))).toEqual(["poison"]);
    expect(finished).toEqual(expect.arrayContaining(innocent));
    // Each node learns of the suspects by itself. A single active consumer keeps its order for three more crashes.
    expect(crashes).toBeLessThanOrEqual(4 + 3 * nodes + (isSingle ? 3 : 0));
  }),
);

/** Requeues one message until it is gone, or 30 times. @returns its deliveries. */
async function deliveriesOfPoison({ run }: ExchangesWorld, client: TestClient, queue: string): Promise<number> {
  await run(client.publish("", queue, queue));
  for (let count = 0; count < 30; count += 1) {
    const got = await run(client.session.get(queue));
    if (got === undefined) return count;
    got.delivery.settle("release");
  }
  return 30;
}

test("a new quorum queue dead-letters a message after 21 deliveries, and that default loses none", () =>
  inExchangesWorld(single, async (fixture) => {
    const { open, run, pass, kill, start } = fixture;
    let client = await open(1);
    const queues = {
      routed: { ...quorum, ...toDead },
      unrouted: quorum,
      unlimited: { ...quorum, ...toDead, "x-delivery-limit": -1n },
      classic: toDead,
    };
    for (const [name, table] of Object.entries(queues)) await run(client.queue(name, {}, table));
    kill(1);
    await start(1);
    client = await open(1);
    await run(client.queue("routed", {}, queues.routed));
    const deliveries: Record<string, number> = {};
    for (const name of Object.keys(queues)) deliveries[name] = await deliveriesOfPoison(fixture, client, name);
    expect(deliveries).toEqual({ routed: 21, unrouted: 30, unlimited: 30, classic: 30 });

    await pass(3_000);
    await run(client.queue("dead"));
    await pass(5_000);
    const { message } = (await run(client.session.get("dead")))!;
    expect(textOf(message)).toBe("routed");
    expect(message.deaths).toMatchObject([{ reason: "delivery_limit" }]);
  }));
