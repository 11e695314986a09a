// Lookups of jobs that their queue cannot read yet, because an earlier transaction on its topic is open.

import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

async function heldWorld(options = {}) {
  const world = await queueWorld(options);
  const { varve, run } = world;
  const queue = varve.queue("q");
  void queue.work(
    { a: ({ data }) => data, flaky: (job) => (failures-- > 0 ? job.reject("no") : "fixed") },
    { onError() {} },
  );
  let failures = 1;
  await run(queue.add("a", "old", { id: "x" }));
  return {
    ...world,
    queue,
    commit: (id, rest = {}) => run(varve.transaction((tx) => queue.add("a", "new", { tx, id, ...rest }))),
    /** Opens a transaction on the queue's topic that lasts for `ms`. */
    async hold(ms: number) {
      const body = (tx) => queue.add("a", "", { tx }).then(() => world.sleep(ms));
      varve.transaction(body, { timeoutMs: 600_000 }).catch(() => {});
      await world.cluster.pass(1_000);
    },
  };
}

test("result() outlasts the transaction and returns the latest job's result, while status() does not wait", async () => {
  await using world = await heldWorld();
  const { queue, run } = world;
  await world.cluster.pass(400_000);
  await world.hold(100_000);
  await world.commit("x");
  await run(queue.add("a", "plain", { id: "y" }));
  const results = Promise.all([queue.job("x").result(), queue.job("y").result()]);
  results.catch(() => {});
  expect(await run(queue.job("x").status())).toMatchObject({ state: "ready", position: { offset: 2 } });
  expect(await run(results)).toEqual(["new", "plain"]);
});

test.each(["id", "handle"])("cancel() by %s waits for the transaction", async (form) => {
  await using world = await heldWorld();
  const { queue, run } = world;
  await world.hold(5_000);
  const delay = { delayMs: 60_000 };
  if (form === "id") await world.commit("y", delay);
  const job = form === "id" ? queue.job("y") : await run(queue.add("a", "", delay));
  expect(await run(job.cancel())).toEqual({ changed: true, outcome: "cancelled" });
});

test.each([
  ["purge()", (queue) => queue.purge()],
  ["a purge by state", (queue) => queue.purge({ states: ["delayed"] })],
  ["empty()", (queue) => queue.empty()],
])("%s waits for the transaction, and drops the jobs behind it", async (_, drop) => {
  await using world = await heldWorld();
  const { queue, run } = world;
  await world.hold(5_000);
  await run(queue.add("a", "", { delayMs: 60_000 }));
  await run(drop(queue));
  await world.cluster.pass(10_000);
  expect(await run(queue.counts())).toMatchObject({ delayed: 0 });
});

test("a transaction that begins during a purge does not prolong its wait", async () => {
  await using world = await heldWorld();
  const { queue, run } = world;
  await world.hold(5_000);
  await run(queue.add("a", "", { delayMs: 60_000 }));
  const purged = queue.purge();
  await world.cluster.pass(1_000);
  await world.hold(100_000);
  await run(queue.add("a", ""));
  await run(purged);
  expect(await run(queue.counts())).toMatchObject({ delayed: 0 });
});

test("a purge fails if the transaction outlasts it, and does not wait for the transaction's own jobs", async () => {
  await using world = await heldWorld();
  const { queue, run } = world;
  await world.hold(100_000);
  await run(queue.purge());
  await run(queue.add("a", ""));
  await expect(run(queue.purge())).rejects.toMatchObject({ code: "UNSTABLE_OFFSET_COMMIT" });
});

test("a purge by state does not wait for a job in another state", async () => {
  await using world = await heldWorld();
  const { queue, run, varve } = world;
  for (let at = 0; at < 3; at += 1) await run(queue.add("a", "", { delayMs: 600_000 }));
  await world.hold(100_000);
  const plain = await run(queue.add("a", "plain"));
  expect(await run(varve.admin.queues.purge("q", { states: ["delayed"] }))).toMatchObject([{ purged: 3 }]);
  expect(await run(queue.counts())).toMatchObject({ delayed: 0 });
  expect(await run(plain.result())).toBe("plain");
});

test("a purge drops the jobs before the transaction at once, and counts them with those behind it", async () => {
  await using world = await heldWorld();
  const { queue, run, varve } = world;
  await run(queue.add("a", "", { delayMs: 600_000 }));
  await world.hold(10_000);
  await run(queue.add("a", "", { delayMs: 600_000 }));
  const purged = varve.admin.queues.purge("q", { states: ["delayed"] });
  await world.cluster.pass(1_000);
  expect(await run(queue.counts())).toMatchObject({ delayed: 0 });
  expect(await run(purged)).toMatchObject([{ purged: 2 }]);
});

test.each([undefined, "f"])("the handle of a job with the id %s follows its unread redrive", async (id) => {
  await using world = await heldWorld();
  const job = await world.run(world.queue.add("flaky", "", { id }));
  await world.hold(1);
  await world.hold(20_000);
  expect(await world.run(job.retry())).toMatchObject({ outcome: "redriven" });
  expect(await world.run(job.result())).toBe("fixed");
});

test("a job is found right after its commit, beside a pipeline that adds jobs", async () => {
  await using world = await heldWorld({ brokers: 3 });
  const { queue, run, varve } = world;
  await run(varve.admin.createTopic({ name: "in", partitions: 1 }));
  await run(varve.send("in", Array(300).fill({ value: "1" })));
  const started = Promise.withResolvers<void>();
  void varve.pipeline({ id: "p", topics: "in" }, async (_, tx) => {
    await queue.add("a", "", { tx });
    started.resolve();
    await world.sleep(10);
  });
  await run(started.promise);
  for (let at = 0; at < 10; at += 1) {
    await world.cluster.pass(37);
    await world.commit(`y${at}`, { delayMs: 60_000 });
    expect(await run(queue.job(`y${at}`).cancel())).toMatchObject({ outcome: "cancelled" });
  }
});

test("a transaction's own lookups do not wait for uncommitted or aborted records, or for other lookups", async () => {
  await using world = await heldWorld({ brokers: 3 });
  const { queue, varve } = world;
  // These lookups start outside the transaction, so they wait for it.
  const held = Promise.withResolvers<void>();
  void held.promise.then(() => Promise.allSettled(Array.from({ length: 40 }, () => queue.job("held").cancel())));
  const body = async (tx) => {
    await queue.add("a", "own", { tx, id: "x" });
    const own = await tx.send("q", { value: "" }, { jobId: "own" });
    const abort = (other) => queue.add("a", "", { tx: other, id: "x" }).then(() => Promise.reject(new Error("no")));
    await varve.transaction(abort).catch(() => {});
    await varve.send("q", { value: "" }, { jobId: "held" });
    held.resolve();
    await held.promise;
    expect(await queue.job("x").result()).toBe("old");
    expect(await queue.job("own").status()).toMatchObject({ state: "unknown" });
    await expect(queue.job(own).cancel()).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
  };
  await world.run(varve.transaction(body, { timeoutMs: 10_000 }));
});

test.each([
  ["cancel() by id", (queue) => queue.job("j").cancel()],
  ["cancel() by handle", (_, job) => job.cancel()],
  ["purge()", (queue) => queue.purge()],
])("%s fails at once inside the transaction that holds the job back", async (_, call) => {
  await using world = await heldWorld({ brokers: 3 });
  const { queue, varve, run } = world;
  const other = await world.connect();
  const body = async (tx) => {
    await queue.add("a", "", { tx });
    const job = queue.job(await other.send("q", { value: "" }, { jobId: "j", delayMs: 60_000 }));
    const message = expect.stringContaining("the caller's own");
    await expect(call(queue, job)).rejects.toMatchObject({ code: "UNSTABLE_OFFSET_COMMIT", message });
  };
  await run(varve.transaction(body, { timeoutMs: 2_000 }));
  expect(await run(queue.job("j").status())).toMatchObject({ state: "delayed" });
});

test("a transaction finds the job that it holds back, with any client, or the job that it duplicates", async () => {
  await using world = await heldWorld({ brokers: 3 });
  const { queue, varve, run } = world;
  const other = await world.connect();
  const first = await run(queue.add("a", "", { id: "twice", delayMs: 60_000 }));
  const body = async (tx) => {
    await queue.add("a", "", { tx });
    for (const jobId of ["j", "twice"]) await other.send("q", { value: "" }, { jobId, delayMs: 60_000, priority: 3 });
    expect(await other.job("q", "j").status()).toMatchObject({ state: "delayed", priority: 3 });
    expect(await queue.job("twice").status()).toMatchObject({ position: first.position });
  };
  await run(varve.transaction(body, { timeoutMs: 2_000 }));
});

test("a pipeline whose cancel() waits for its own transaction repeats that at once", async () => {
  await using world = await heldWorld();
  const { queue, varve, run } = world;
  const other = await world.connect();
  await run(varve.admin.createTopic({ name: "in", partitions: 1 }));
  await run(varve.send("in", [{ value: "add" }, { value: "cancel" }]));
  const outcomes = [];
  const aborts = [];
  const options = { id: "p", topics: "in", commitIntervalMs: 5_000, onAbort: ({ message }) => aborts.push(message) };
  void varve.pipeline(options, async ({ offset }, tx) => {
    if (offset === 0) return queue.add("a", "", { tx }).then(() => world.sleep(500));
    if (aborts.length === 0) await other.send("q", { value: "" }, { jobId: "j", delayMs: 60_000 });
    outcomes.push((await queue.job("j").cancel()).outcome);
  });
  await world.cluster.pass(8_000);
  expect(aborts).toEqual([expect.stringContaining("the caller's own; use cancel({ tx })")]);
  expect(outcomes).toEqual(["cancelled"]);
});

test("a transaction's cancel() waits for another transaction, if the job is before its own records", async () => {
  await using world = await heldWorld();
  const { queue, varve, run } = world;
  await world.hold(5_000);
  await run(queue.add("a", "", { id: "j", delayMs: 60_000 }));
  const body = (tx) => queue.add("a", "", { tx }).then(() => queue.job("j").cancel());
  expect(await run(varve.transaction(body))).toMatchObject({ outcome: "cancelled" });
});

test("a job is unknown before its commit and known right after it, whichever broker coordinates it", async () => {
  await using world = await heldWorld({ brokers: 3 });
  const { queue, varve, run } = world;
  for (const id of "abcdef") {
    const body = async (tx) => {
      await queue.add("a", "", { tx, id, delayMs: 60_000 });
      return queue.job(id).status();
    };
    expect(await run(varve.transaction(body, { id }))).toMatchObject({ state: "unknown" });
    expect(await run(queue.job(id).status())).toMatchObject({ state: "delayed" });
  }
});

test("an add whose outcome stays unknown names the open transaction as the cause", async () => {
  await using world = await heldWorld();
  await world.hold(100_000);
  expect(await world.run(world.queue.add("a", "", { id: "y" }))).toMatchObject({ outcome: "unknown" });
  expect(world.warnings).toContainEqual(expect.stringMatching(/outcome is unknown.*behind an open transaction/));
});
