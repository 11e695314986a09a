// Pausing the jobs of one key.

import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

const jobsOf = (key, count) => Array.from({ length: count }, (_, at) => ({ name: "call", key, data: `${key}${at}` }));

test.each([{}, { orderBy: "key" }, { perKey: { concurrency: 2 } }])(
  "with %j, a paused key waits through a failover and an update, while other keys run",
  async (policy) => {
    await using world = await queueWorld({ brokers: 3 });
    const { run } = world;
    const queue = world.varve.queue("q", policy);
    const ran: unknown[] = [];
    await run(queue.work({ call: ({ data }) => ran.push(data) }).ready());
    await run(Promise.all([queue.pauseKey("a"), queue.pauseKey("b")]));
    await run(queue.pauseKey("a", { delayMs: 10 }));
    await run(queue.addBulk([...jobsOf("a", 3), ...jobsOf("b", 1), ...jobsOf("c", 1)]));
    await run(queue.update());
    await world.cluster.pass(1_000);
    await world.failOver();
    expect(ran).toEqual(["c0"]);
    expect((await run(queue.describe())).partitions[0].status).toMatchObject({
      blocked: 4,
      problems: [{ kind: "paused-keys" }],
    });
    await run(queue.resumeKey("a"));
    await world.cluster.pass(1_000);
    expect(ran).toEqual(["c0", "a0", "a1", "a2"]);
    expect(await run(queue.pausedKeys())).toEqual([{ key: "b", untilMs: undefined }]);
  },
);

test.each(["its time", "resumeKey"])(
  "a handler's pause holds even prefetched jobs, until %s ends it",
  async (ending) => {
    await using world = await queueWorld();
    const queue = world.varve.queue("q", { retry: { attempts: 1 } });
    let calls = 0;
    void queue.work({ call: (job) => job.raw.keyText() === "a" && calls++ === 0 && job.pauseKey({ delayMs: 60_000 }) });
    await world.run(queue.addBulk([...jobsOf("b", 5), ...jobsOf("a", 30), ...jobsOf("c", 5)]));
    await world.cluster.pass(50_000);
    expect(calls).toBe(1);
    expect(await world.run(queue.counts())).toMatchObject({ accepted: 10, blocked: 30 });
    await (ending === "resumeKey" ? world.run(queue.resumeKey("a")) : world.cluster.pass(10_000));
    await world.cluster.pass(500);
    expect(calls).toBe(31);
    expect(await world.run(queue.counts())).toMatchObject({ accepted: 40, failedDeliveries: 0 });
    expect(await world.run(queue.pausedKeys())).toEqual([]);
  },
);

test("the jobs of a resumed key run side by side", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q");
  void queue.work({ call: () => world.sleep(5_000) }, { concurrency: 8 });
  await world.run(queue.pauseKey("a", { delayMs: 1_000 }));
  await world.run(queue.addBulk(jobsOf("a", 8)));
  await world.cluster.pass(2_000);
  expect(await world.run(queue.counts())).toMatchObject({ locked: 8 });
});

test("at the limit of paused keys a handler's job still waits, and resuming a key makes space", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { retry: { attempts: 1 } });
  const [long, errors] = ["k".repeat(31_990), []];
  await world.run(queue.pauseKey(long));
  void queue.work(
    { call: (job) => job.pauseKey({ delayMs: 5_000 }) },
    { onError: (error) => errors.push(error.message) },
  );
  await world.run(queue.addBulk(jobsOf("a", 1)));
  await world.cluster.pass(1_000);
  await world.run(queue.resumeKey(long));
  await world.cluster.pass(5_000);
  expect(errors).toEqual([expect.stringContaining("resume some keys")]);
  expect(await world.run(queue.pausedKeys())).toMatchObject([{ key: "a" }]);
});

test("resuming a key that waits for another with the same hash names that key", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q");
  await world.run(queue.pauseKey("costarring"));
  void queue.work({ a: () => "ran" });
  const added = await world.run(queue.add("a", null, { key: "liquid" }));
  await expect(world.run(queue.resumeKey("liquid"))).rejects.toThrow('the paused key "costarring"');
  await world.run(queue.resumeKey("costarring"));
  expect(await world.run(added.result())).toBe("ran");
});
