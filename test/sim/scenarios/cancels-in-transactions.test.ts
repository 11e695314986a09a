// Jobs that a transaction or a pipeline cancels.

import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

async function cancelWorld(options = {}) {
  const world = await queueWorld(options);
  const queue = world.varve.queue("q");
  await world.run(queue.ready());
  const ran = [];
  return {
    ...world,
    queue,
    ran,
    work: () => void queue.work({ a: ({ data }) => void ran.push(data) }),
    transact: (body) => world.run(world.varve.transaction(body)),
  };
}

test("a pipeline with a backlog cancels the jobs that its earlier records have added", async () => {
  await using world = await cancelWorld({ brokers: 3 });
  const { queue, varve, run } = world;
  world.work();
  await run(varve.admin.createTopic({ name: "orders", partitions: 1 }));
  const events = Array.from({ length: 10 }, (_, at) => [`placed ${at}`, `paid ${at}`]).flat();
  await run(
    varve.send(
      "orders",
      [...events, "placed unpaid"].map((value) => ({ value })),
    ),
  );
  void varve.pipeline({ id: "p", topics: "orders" }, ({ value }, tx) => {
    const [event, id] = Buffer.from(value).toString().split(" ");
    return event === "placed" ? queue.add("a", id, { tx, id, delayMs: 5_000 }) : queue.job(id).cancel({ tx });
  });
  await world.cluster.pass(20_000);
  expect(world.ran).toEqual(["unpaid"]);
  expect(await run(queue.job("3").status())).toMatchObject({ state: "cancelled" });
  expect(await run(queue.counts())).toMatchObject({ depth: 0, cancelled: 10 });
});

test("a cancel frees the id for a later job of the same transaction, and never reaches a later one", async () => {
  await using world = await cancelWorld();
  const { queue } = world;
  await world.transact(async (tx) => {
    await queue.job("x").cancel({ tx });
    for (const data of ["first", "second"]) {
      await queue.add("a", data, { tx, id: "x" });
      await queue.job("x").cancel({ tx });
    }
    await queue.add("a", "third", { tx, id: "x" });
    await queue.add("a", "duplicate", { tx, id: "x" });
  });
  world.work();
  await world.cluster.pass(5_000);
  expect(world.ran).toEqual(["third"]);
});

test("an aborted cancel has no effect, and a committed one shows in the job's handle without a worker", async () => {
  await using world = await cancelWorld();
  const { queue, run } = world;
  const job = await run(queue.add("a", "", { id: "x" }));
  const abort = (tx) =>
    queue
      .job("x")
      .cancel({ tx })
      .then(() => Promise.reject(new Error("no")));
  await expect(world.transact(abort)).rejects.toThrow("no");
  expect(await run(job.status())).toMatchObject({ state: "ready" });
  await world.transact((tx) => queue.job("x").cancel({ tx }));
  await world.cluster.pass(100);
  expect(await run(job.status())).toMatchObject({ state: "cancelled" });
});

test("a due job does not start if a record behind a long backlog cancels it", async () => {
  await using world = await cancelWorld();
  const { queue, run } = world;
  await run(queue.add("a", "cancelled", { id: "x" }));
  await run(queue.addBulk(Array(40).fill({ name: "a", data: "x".repeat(600_000) })));
  await world.transact((tx) => queue.job("x").cancel({ tx }));
  await world.cluster.pass(100);
  world.work();
  await world.cluster.pass(10_000);
  expect(world.ran).toHaveLength(40);
});

test("behind an open transaction, only a committed cancel keeps a job from starting", async () => {
  await using world = await cancelWorld({ brokers: 3 });
  const { queue, run, ran } = world;
  world.work();
  for (const id of ["kept", "committed", "aborted", "open", "committed late", "aborted late"])
    await run(queue.add("a", id, { id, delayMs: id.endsWith("late") ? 12_000 : 5_000 }));
  const begin = async (act, ms: number, aborts = false) => {
    const body = async (tx) => {
      await act(tx);
      await world.sleep(ms);
      if (aborts) throw new Error("no");
    };
    (await world.connect()).transaction(body, { timeoutMs: 600_000 }).catch(() => {});
    await world.cluster.pass(300);
  };
  const cancel = (id: string) => (tx) => tx.send("q", { value: null, headers: { "varve.job.cancel": id } });
  await begin(cancel("open"), 30_000);
  await begin(cancel("aborted"), 0, true);
  await begin(cancel("committed late"), 7_000);
  await begin(cancel("aborted late"), 7_000, true);
  await world.transact(async (tx) => {
    await queue.job("committed").cancel({ tx });
    await queue.add("a", "added again", { tx, id: "committed" });
  });
  await world.cluster.pass(20_000);
  expect(ran).toEqual(["kept", "aborted", "open", "aborted late"]);
  await world.cluster.pass(20_000);
  expect(ran.slice(4)).toEqual(["added again"]);
  expect(await run(queue.counts())).toMatchObject({ depth: 0, cancelled: 2 });
});

test.each([
  ["a position", (queue, tx) => queue.job({ topic: "q", partition: 0, offset: 0 }).cancel({ tx }), "by its id"],
  ["force", (queue, tx) => queue.job("x").cancel({ tx, force: true }), "either tx or force"],
])("a cancel in a transaction rejects %s", async (_, cancel, message) => {
  await using world = await cancelWorld();
  await expect(world.transact((tx) => cancel(world.queue, tx))).rejects.toThrow(message);
});

test("a pipeline waits for a queue that is unreachable for many of its transactions", async () => {
  await using world = await queueWorld({ brokers: 3 });
  const { cluster, varve, run } = world;
  await run(varve.admin.createTopic({ name: "orders", partitions: 1 }));
  await run(varve.admin.createTopic({ name: "q", partitions: 1, replicationFactor: 1 }));
  await run(varve.send("orders", { value: "placed" }));
  const { leader } = (await run(varve.admin.describeTopic("q"))).partitions[0];
  await run(cluster.stop(leader));
  const queue = varve.queue("q");
  const aborts = [];
  const options = { id: "p", topics: "orders", until: "end", timeoutMs: 1_000, onAbort: (error) => aborts.push(error) };
  const pipeline = varve.pipeline(options, (record, tx) => queue.add("a", record.text(), { tx }));
  await run(Promise.race([pipeline, cluster.pass(9_000)]));
  expect(aborts.length).toBeGreaterThan(3);
  await run(cluster.restart(leader));
  await run(pipeline);
  expect(await run(queue.counts())).toMatchObject({ depth: 1 });
});
