// A record's idempotency key stays through redeliveries, redrives and promotions, and no other record gets it.

import { type ConsumerRecord, defineQueue, topic, type Varve } from "@varve/client";
import { aggregate } from "@varve/client/state";
import { fakeJob, fakeRecord } from "@varve/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { twoSiteWorld } from "../../../packages/mirror/test/scenarios/world.ts";
import { queueWorld } from "./queue-world.ts";

type Handler = (record: Pick<ConsumerRecord, "idempotencyKey">) => void;

const orders = topic("q", z.number());
const failures = { deadLetter: "failed", retry: { attempts: 2, backoffMs: 10 }, onError() {} };
const keysOf = (varve: Varve, name: string) =>
  Array.fromAsync(varve.consume(name, { from: "earliest", until: "end" }), (record) => record.idempotencyKey);

function aggregating(varve: Varve, handler: Handler, groupBy?: () => string): unknown {
  const add = (count: number, record: ConsumerRecord) => {
    handler(record);
    return count + 1;
  };
  return aggregate(varve, { id: "q", topics: "q", ...failures, groupBy, initial: 0, add }, () => {});
}

test.each<[string, (varve: Varve, handler: Handler) => unknown]>([
  ["run", (varve, charge) => varve.run(orders, { group: "q", from: "earliest", ...failures }, charge)],
  ["a pipeline", (varve, charge) => varve.pipeline({ id: "q", topics: "q", ...failures }, charge)],
  ["an aggregate", (varve, charge) => aggregating(varve, charge)],
  ["an aggregate behind groupBy", (varve, charge) => aggregating(varve, charge, () => "all")],
  ["work", (varve, charge) => varve.work(orders, { group: "q", ...failures }, charge)],
  ["a queue", (varve, charge) => varve.queue("q", { deadLetter: "failed", retry: failures.retry }).work({ charge })],
])("in %s, a handler that charges and then throws has one key through two redrives", async (_, start) => {
  await using world = await queueWorld();
  const { varve, cluster } = world;
  await world.run(varve.admin.createTopic({ name: "q", partitions: 1 }));
  await world.run(varve.send("q", { key: "c42", value: "9", headers: { "varve.job.name": "charge" } }));
  const [key] = await world.run(keysOf(varve, "q"));
  const charged: string[] = [];
  void start(varve, (order) => {
    charged.push(order.idempotencyKey);
    throw new Error("the mail server is down");
  });
  await cluster.pass(5_000);
  for (let round = 0; round < 2; round += 1) {
    expect(await world.run(varve.admin.queues.redrive("q", { deadLetterTopic: "failed" }))).toMatchObject({
      redriven: 1,
    });
    await cluster.pass(5_000);
  }
  expect(charged).toEqual(Array(6).fill(key));
});

test("a record with a redriven record's headers has its own key, also after its own redrive", async () => {
  await using world = await queueWorld();
  const { varve, cluster } = world;
  await world.run(varve.admin.createTopics([{ name: "q" }, { name: "next" }]));
  await world.run(varve.send("q", { value: "9" }));
  const seen: ConsumerRecord[] = [];
  void varve.work(["q", "next"], { group: "q" }, (job) => {
    seen.push(job);
    return job.reject();
  });
  const redrive = async () => {
    await cluster.pass(2_000);
    await world.run(varve.admin.queues.redrive("q"));
    await cluster.pass(2_000);
  };
  await redrive();
  const headers = seen[1]!.headers.map(({ key, value }) => [key, value] as const);
  await world.run(varve.send("next", { value: "9", headers }));
  await world.run(varve.send("q", { value: "follow-up", headers }));
  await redrive();
  const deliveriesByKey = Map.groupBy(seen, (job) => job.idempotencyKey);
  expect([...deliveriesByKey.values()].map((jobs) => jobs.map((job) => `${job.topic} ${job.text()}`))).toEqual([
    ["q 9", "q 9", "q 9"],
    ["next 9", "next 9"],
    ["q follow-up", "q follow-up"],
  ]);
});

test("the same record in a recreated topic has another key", async () => {
  await using world = await queueWorld();
  const keys: string[] = [];
  for (let round = 0; round < 2; round += 1) {
    await world.run(world.varve.admin.createTopic({ name: "q", partitions: 1 }));
    await world.run(world.varve.send("q", { value: "9", timestamp: world.nowMs() - (world.nowMs() % 86_400_000) }));
    keys.push(...(await world.run(keysOf(world.varve, "q"))));
    await world.run(world.varve.admin.deleteTopic("q"));
  }
  expect(new Set(keys).size).toBe(2);
});

test("a promoted mirror keeps the keys of records and jobs, and a lost offset gets another", async () => {
  using both = twoSiteWorld();
  const { run, world } = both;
  const [east, west] = [await both.site("east"), await both.site("west")];
  const timestamp = east.varve.raw.ports.clock.wallMs();
  await run(east.admin.createTopic({ name: "orders", partitions: 1 }));
  await run(
    east.varve.send(
      "orders",
      ["a", "b"].map((value) => ({ value, timestamp })),
    ),
  );
  await run(west.mirrors.create({ name: "dr", from: east.url }));
  await world.runFor(10_000);
  await run(west.mirrors.pause("dr"));
  await world.runFor(3_000);
  await run(east.varve.send("orders", { value: "lost", timestamp }));
  const [a, b, lost] = await run(keysOf(east.varve, "orders"));
  await run(west.mirrors.promote("dr", { force: true }));
  expect(await run(west.varve.send("orders", { value: "new", timestamp }))).toMatchObject({ offset: 2 });
  const keys = await run(keysOf(west.varve, "orders"));
  expect(keys).toEqual([a, b, expect.not.stringContaining(lost!)]);
  const jobKeys: string[] = [];
  void west.varve.work("orders", { group: "g", prefetch: 0 }, (job) => void jobKeys.push(job.idempotencyKey));
  await world.runFor(10_000);
  expect(jobKeys).toEqual(keys);
});

test("each fake has its own key, unless it is given one", async () => {
  const queue = defineQueue("q");
  const fakes = (more: { idempotencyKey?: string }) =>
    Promise.all([
      fakeRecord("q", { value: "9", ...more }),
      fakeRecord(orders, { value: 9, ...more }),
      fakeJob(orders, { value: 9, ...more }),
      fakeJob(queue, { name: "charge", data: 9, ...more }),
    ]);
  expect(new Set((await fakes({})).map((fake) => fake.idempotencyKey)).size).toBe(4);
  expect((await fakes({ idempotencyKey: "k" })).map((fake) => fake.idempotencyKey)).toEqual(["k", "k", "k", "k"]);
});
