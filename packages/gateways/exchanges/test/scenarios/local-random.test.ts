// Local-random exchanges, which give each request to one worker on the publisher's node.

import { expect, test } from "vitest";
import { single } from "./steps.ts";
import { inExchangesWorld, type TestClient } from "./world.ts";

async function startWorker(client: TestClient, queue: string, isExclusive = true) {
  await client.queue(queue, { isExclusive });
  await client.bind("calls", queue);
  return client.consume(queue);
}

test("each message goes to one queue of the publisher's node, or without one to another node's", () =>
  inExchangesWorld({}, async ({ run, pass, open }) => {
    const [first, second, third] = [await open(1), await open(2), await open(3)];
    await run(first.exchange("calls", "x-local-random"));
    expect(await run(first.publish("calls", "", "early"))).toBe("unroutable");
    const workers = await run(
      Promise.all([startWorker(first, "a"), startWorker(first, "b"), startWorker(second, "c")]),
    );
    /** @returns how many of 60 equal messages each worker got. */
    const send = async (client: TestClient) => {
      await run(Promise.all(Array.from({ length: 60 }, () => client.publish("calls", "any", "call"))));
      await pass(1_000);
      const counts = workers.map(({ received }) => received.splice(0).length);
      expect(counts.reduce((sum, count) => sum + count)).toBe(60);
      return counts;
    };
    expect((await send(first)).map(Boolean)).toEqual([true, true, false]);
    expect(await send(second)).toEqual([0, 0, 60]);
    expect((await send(third)).map(Boolean)).toEqual([true, true, true]);

    workers.push(await run(startWorker(first, "lasting", false)));
    expect(await send(third)).toEqual([0, 0, 0, 60]);
    await run(first.deleteQueue("a"));
    expect((await send(first)).map(Boolean)).toEqual([false, true, false, true]);
  }));

test("a binding with a key, or to an exchange, is rejected", () =>
  inExchangesWorld(single, async ({ run, open }) => {
    const client = await open(1);
    await run(Promise.all([client.exchange("calls", "x-local-random"), client.queue("a")]));
    await expect(run(client.bind("calls", "a", "key"))).rejects.toThrow("with an empty key");
    const toExchange = client.bind("calls", "amq.fanout", "", { destinationKind: "exchange" });
    await expect(run(toExchange)).rejects.toThrow("binds only queues");
  }));
