// Consistent-hash exchanges, which spread ordered work over queues.

import type { Message } from "@varve/gateway-exchanges";
import { expect, test } from "vitest";
import { modelOf } from "../../src/topology/model.ts";
import { single } from "./steps.ts";
import { type ExchangesWorld, inExchangesWorld, messageOf } from "./world.ts";

const keys = Array.from({ length: 4_000 }, (_, at) => `customer-${at}`);

function queuesOf({ context }: ExchangesWorld, nodeId: number, key: string, more?: Partial<Message>): string {
  const route = modelOf(context(nodeId)).route("/", messageOf("shards", key, "", more));
  return route !== undefined && "queues" in route ? route.queues.map(({ name }) => name).join() : "error";
}

test("keys spread by weight, alike on all nodes, and a deleted queue moves only its own", () =>
  inExchangesWorld({}, async (fixture) => {
    const { run, open } = fixture;
    const [client] = [await open(1), await open(2)];
    await run(client.exchange("shards", "x-consistent-hash"));
    for (const [queue, weight] of Object.entries({ a: "1", b: "1", c: "2" }))
      await run(client.queue(queue).then(() => client.bind("shards", queue, weight)));
    const before = keys.map((key) => queuesOf(fixture, 1, key));
    expect(keys.map((key) => queuesOf(fixture, 2, key))).toEqual(before);
    const share = (queue: string) => before.filter((name) => name === queue).length / keys.length;
    expect(["a", "b", "c"].map(share)).toEqual([0.25, 0.25, 0.5].map((wanted) => expect.closeTo(wanted, 1)));
    await run(client.deleteQueue("b"));
    const after = keys.map((key) => queuesOf(fixture, 1, key));
    expect(new Set(after)).toEqual(new Set(["a", "c"]));
    expect(after.filter((queue, at) => before[at] !== "b" && before[at] !== queue)).toEqual([]);
  }));

test.each([
  [{ "hash-header": "tenant" }, (id: string): Partial<Message> => ({ headers: [["tenant", id]] })],
  [{ "hash-property": "message_id" }, (id: string): Partial<Message> => ({ properties: { messageId: id } })],
])("with %j the routing key does not count", (table, withId) =>
  inExchangesWorld(single, async (fixture) => {
    const client = await fixture.open(1);
    await fixture.run(client.exchange("shards", "x-consistent-hash", table));
    for (const queue of ["a", "b"])
      await fixture.run(client.queue(queue).then(() => client.bind("shards", queue, "1")));
    expect(new Set(keys.map((key) => queuesOf(fixture, 1, key, withId("one")))).size).toBe(1);
    expect(new Set(keys.map((id) => queuesOf(fixture, 1, "one", withId(id)))).size).toBe(2);
  }),
);

test("a binding key that is no weight, and two things to hash, are rejected", () =>
  inExchangesWorld(single, async ({ run, open }) => {
    const client = await open(1);
    await run(Promise.all([client.exchange("shards", "x-consistent-hash"), client.queue("a")]));
    for (const key of ["", "0", "orders.*", "1e3"])
      await expect(run(client.bind("shards", "a", key))).rejects.toThrow("must be a weight");
    const both = { "hash-header": "tenant", "hash-property": "message_id" };
    await expect(run(client.exchange("both", "x-consistent-hash", both))).rejects.toThrow("cannot be combined");
  }));
