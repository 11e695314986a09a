// Jobs that are added in transactions and pipelines.

import { defineQueue } from "@varve/client";
import { keyedState } from "@varve/client/state";
import { expect, test } from "vitest";
import { z } from "zod";
import { queueWorld } from "./queue-world.ts";

const definition = defineQueue("q", { jobs: { a: { data: z.string(), result: z.string() } } });
const job = (data, rest = {}) => ({ name: "a", data, ...rest });

async function transactionWorld(options = {}) {
  const world = await queueWorld(options);
  const { varve, run, cluster } = world;
  const queue = varve.queue(definition);
  await run(varve.admin.createTopic({ name: "in", partitions: 1 }));
  /** Starts a worker, and returns the data of the jobs that it has run after a while. */
  async function work(): Promise<string[]> {
    const ran: string[] = [];
    void queue.work({ a: ({ data }) => String(ran.push(data)) }, { prefetch: 0 });
    await cluster.pass(10_000);
    return ran;
  }
  return { ...world, queue, work, transact: (body) => run(varve.transaction(body)) };
}

test("adds that are not awaited commit with their transaction, in call order, or not at all", async () => {
  await using world = await transactionWorld();
  const addAll = (tx, tag) => {
    void world.queue.add("a", `${tag}1`, { tx, id: "same" });
    void world.queue.addBulk([job(`${tag}2`), job(`${tag}3`)], { tx });
    return world.queue.addFlow(job(`${tag}5`, { children: [job(`${tag}4`)] }), { tx });
  };
  await expect(world.transact((tx) => addAll(tx, "x").then(() => Promise.reject(new Error("no"))))).rejects.toThrow(
    "no",
  );
  await world.transact((tx) => void addAll(tx, "y"));
  expect(await world.work()).toEqual(["y1", "y2", "y3", "y4", "y5"]);
  expect(await world.run(world.queue.job("same").result())).toBe("1");
  expect(world.warnings).toEqual([]);
});

test("ids, deduplication, delays and priorities apply after the commit", async () => {
  await using world = await transactionWorld();
  const debounced = { deduplication: { id: "d", mode: "debounce", maxWaitMs: 5_000 }, delayMs: 5_000 };
  const list = [job("old", debounced), job("new", debounced), job("first", { id: "i" }), job("again", { id: "i" })];
  await world.transact((tx) => void world.queue.addBulk([...list, job("urgent", { priority: 9 })], { tx }));
  expect(await world.work()).toEqual(["urgent", "first", "new"]);
});

test("an invalid add aborts its transaction, also if it is not awaited", async () => {
  await using world = await transactionWorld();
  const { queue } = world;
  const foreign = (await world.connect()).queue(definition);
  const cases = [
    [(tx) => queue.add("a", 7, { tx }), "invalid"],
    [(tx) => queue.add("b", "", { tx }), "no job named"],
    [(tx) => queue.add("a", "", { tx, priority: 999 }), "priority is 999"],
    [(tx) => queue.add("a", "", { tx, delayMs: 4e10 }), "shorten the delay"],
    [(tx) => queue.add("a", "", { tx, signal: tx.signal }), "either tx or signal"],
    [(tx) => queue.addFlow(job("x".repeat(1_100_000)), { tx }), "put large data elsewhere"],
    [(tx) => foreign.add("a", "", { tx }), "another client"],
  ];
  for (const [add, cause] of cases)
    await expect(world.transact((tx) => queue.add("a", "valid", { tx }).then(() => void add(tx)))).rejects.toThrow(
      cause,
    );
  const ended = await world.transact((tx) => tx);
  await expect(queue.add("a", "", { tx: ended })).rejects.toMatchObject({ code: "INVALID_TXN_STATE" });
  await expect(queue.add("a", { tx: ended })).rejects.toThrow("add(name, null, { tx })");
  await expect(queue.add("a", "", { tx: null })).rejects.toThrow("tx is not");
  expect(await world.work()).toEqual([]);
});

test("the flows of concurrent transactions stay whole, below and above the size of a batch", async () => {
  await using world = await transactionWorld();
  const flowOf = (size) => job("root", { children: Array.from({ length: size }, () => job("x".repeat(3_000))) });
  const sizes = [5, 5, 5, 5, 5, 5, 30, 5];
  const addAll = (tx) => Promise.all(sizes.map((size) => world.queue.addFlow(flowOf(size), { tx })));
  await world.run(Promise.all([1, 2, 3].map(() => world.varve.transaction(addAll))));
  await world.work();
  expect(await world.run(world.queue.counts())).toMatchObject({ accepted: 3 * 73, depth: 0, deadLetters: 0 });
});

test("flows and jobs that are too large only together are stored in several batches, each flow whole", async () => {
  await using world = await transactionWorld();
  await world.run(world.varve.admin.createTopic({ name: "q", partitions: 1, config: { "max.message.bytes": 5_000 } }));
  const data = "x".repeat(900);
  const flow = job(data, { children: [job(data), job(data)] });
  const addAll = (tx) =>
    Promise.all(
      [1, 2, 3, 4].flatMap(() => [world.queue.addFlow(flow, { tx }), world.queue.addFlow(job(data), { tx })]),
    );
  await world.transact(addAll);
  await world.transact(addAll);
  await world.work();
  expect(await world.run(world.queue.counts())).toMatchObject({ accepted: 32, depth: 0, deadLetters: 0 });
});

test("a flow that waits for its topic's metadata stays whole, and behind earlier jobs", async () => {
  await using world = await transactionWorld();
  const topic = { name: "q", partitions: 1, config: { "max.message.bytes": 5_000 }, ifNotExists: true };
  const dropCachedMetadata = () => world.varve.admin.createTopic(topic);
  await world.run(dropCachedMetadata().then(() => world.queue.ready()));
  const large = job("x".repeat(3_000), { children: [job("x".repeat(3_000))] });
  const addLarge = (tx) => dropCachedMetadata().then(() => world.queue.addFlow(large, { tx }));
  await expect(world.transact(addLarge)).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
  await world.transact(async (tx) => {
    await world.queue.add("a", "1", { tx });
    await dropCachedMetadata();
    void world.queue.add("a", "2", { tx });
    await world.queue.addFlow(job("4", { children: [job("3")] }), { tx });
  });
  expect(await world.work()).toEqual(["1", "2", "3", "4"]);
});

test("flows without a transaction that exceed a segment only together are all stored", async () => {
  await using world = await transactionWorld();
  await world.run(world.varve.admin.createTopic({ name: "q", partitions: 1, config: { "segment.bytes": 4_096 } }));
  const flow = job("x".repeat(1_500), { children: [job("child")] });
  await world.run(Promise.all([1, 2, 3, 4].map(() => world.queue.addFlow(flow))));
  expect(await world.work()).toHaveLength(8);
});

test("a flow that its topic finds too large fails, and is not split", async () => {
  await using world = await transactionWorld();
  await world.run(world.varve.admin.createTopic({ name: "q", partitions: 1, config: { "max.message.bytes": 5_000 } }));
  const flow = job("x".repeat(3_000), { children: [job("x".repeat(3_000))] });
  await expect(world.transact((tx) => world.queue.addFlow(flow, { tx }))).rejects.toMatchObject({
    code: "MESSAGE_TOO_LARGE",
  });
});

test.each([false, true])(
  "a pipeline adds each job once through failed attempts and a failover (state: %s)",
  async (hasState) => {
    await using world = await transactionWorld({ brokers: 3 });
    const { varve, run } = world;
    const values = Array.from({ length: 40 }, (_, at) => `v${at}`);
    const send = (some) =>
      run(
        varve.send(
          "in",
          some.map((value) => ({ key: value, value })),
        ),
      );
    let calls = 0;
    const options = { id: "p", topics: "in", retry: { attempts: 3, backoffMs: 1 }, deadLetter: "bad", onError() {} };
    void varve.pipeline({ ...options, ...(hasState && { state: keyedState() }) }, (record, tx) => {
      const value = record.text();
      void varve.queue(definition).addFlow(job(`${value} root`, { children: [job(`${value} child`)] }), { tx });
      void varve.queue(definition).add("a", value, { tx, priority: value === "bad" ? 999 : 1 });
      if (calls++ % 4 === 0) throw new Error("a planned failure");
    });
    await send(["bad", ...values.slice(0, 20)]);
    await world.cluster.drained(["p"]);
    await send(values.slice(20));
    await world.failOver();
    await world.cluster.drained(["p"]);
    expect((await world.work()).sort()).toEqual(
      values.flatMap((value) => [value, `${value} root`, `${value} child`]).sort(),
    );
  },
);

test("an awaited add in a pipeline waits for no request", async () => {
  await using world = await transactionWorld();
  await world.run(
    world.varve.send(
      "in",
      Array.from({ length: 200 }, (_, at) => ({ value: `${at}` })),
    ),
  );
  let waits = 0;
  void world.varve.pipeline({ id: "p", topics: "in" }, async (record, tx) => {
    let hasTurnPassed = false;
    world.varve.raw.ports.clock.defer(() => {
      hasTurnPassed = true;
    });
    await world.queue.add("a", record.text(), { tx, id: record.text(), delayMs: 100 });
    if (hasTurnPassed) waits += 1;
  });
  await world.cluster.drained(["p"]);
  expect(waits).toBe(1);
  expect(await world.work()).toHaveLength(200);
});

test("a transaction creates a deleted queue again, at the latest when it is repeated", async () => {
  await using world = await transactionWorld();
  const add = (data) => world.transact((tx) => world.queue.addFlow(job(data), { tx }));
  await add("before");
  await world.run((await world.connect()).queue("q").delete());
  await add("after").catch(() => add("after"));
  expect(await world.work()).toEqual(["after"]);
});

test.each([false, true])("a pipeline creates a deleted queue again (state: %s)", async (hasState) => {
  await using world = await transactionWorld();
  const { varve, run, cluster } = world;
  const errors: unknown[] = [];
  const options = { id: "p", topics: "in", ...(hasState && { state: keyedState() }) };
  varve
    .pipeline(options, (record, tx) => world.queue.add("a", record.text(), { tx }))
    .then(undefined, (error) => errors.push(error));
  await run(varve.send("in", { key: "k", value: "before" }));
  await cluster.drained(["p"]);
  await run((await world.connect()).queue("q").delete());
  await run(varve.send("in", { key: "k", value: "after" }));
  await cluster.pass(60_000);
  expect(errors).toEqual([]);
  expect(await world.work()).toEqual(["after"]);
});
