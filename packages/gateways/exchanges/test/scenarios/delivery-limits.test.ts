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

test("last deliveries fill a consumer's prefetch, and its crash uses up only the oldest", () =>
  inExchangesWorld(single, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(Promise.all([client.queue("dead"), client.queue("q", {}, { "x-delivery-limit": 1n, ...toDead })]));
    const all = numbered("m", 30);
    await run(sendAll(client, "q", all));
    for (let round = 0; round < 2; round += 1) {
      const worker = await open(1);
      const consumer = await run(worker.consume("q", { accepts: false }));
      await pass(200);
      expect(consumer.texts).toEqual(all);
      await run(worker.session.close());
    }
    await pass(1_500);
    expect(await run(getAll(client, "dead"))).toEqual(all.slice(0, 1));
    expect(await run(getAll(client, "q"))).toEqual(all.slice(1));
  }));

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

test("a quorum queue gets no default limit while an older node may be in the cluster", () =>
  inExchangesWorld({ ...single, config: { "feature.level.max": 5 } }, async (fixture) => {
    const client = await fixture.open(1);
    await fixture.run(client.queue("q", {}, { ...quorum, ...toDead }));
    expect(await deliveriesOfPoison(fixture, client, "q")).toBe(30);
  }));
