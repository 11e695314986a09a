// Delivery limits of AMQP's and STOMP's queues.

import { expect, test } from "vitest";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { getAll, sendAll, single, toDead } from "./steps.ts";
import { inExchangesWorld } from "./world.ts";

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
