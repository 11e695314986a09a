// Jobs with steps through deploys, redrives, cancels, failovers and retention.

import { expect, test } from "vitest";
import { day, stepWorld } from "./step-world.ts";

const once = { retry: { attempts: 1 } };

test("a deploy adds, removes and reorders the steps of a sleeping job", async () => {
  await using world = await stepWorld();
  const { step } = world;
  const handlerOf = (before, after) => async (job) => {
    for (const name of before) await step(job, name);
    await job.sleep("pause", 5_000);
    for (const name of after) await step(job, name);
  };
  const stop = world.work(handlerOf(["a", "b", "c"], ["d"]));
  const job = await world.add();
  await world.pass(1_000);
  await stop();
  world.work(handlerOf(["c", "new"], ["a", "e"]));
  await world.run(job.result());
  expect(world.effects).toEqual(["a", "b", "c", "new", "e"]);
});

test("a closing worker leaves its job after the running step", async () => {
  await using world = await stepWorld();
  const handler = async (job) => {
    for (const name of ["a", "b", "c"]) await world.step(job, name, () => world.sleep(2_000));
  };
  const stop = world.work(handler);
  const job = await world.add();
  await world.pass(1_000);
  await stop();
  expect(world.effects).toEqual(["a"]);
  world.work(handler);
  await world.run(job.result());
  expect(world.effects).toEqual(["a", "b", "c"]);
});

test("a queue that had no steps gets them from a deploy", async () => {
  await using world = await stepWorld();
  const { varve, run } = world;
  const job = await run(varve.queue("older").add("order", null, { id: "a" }));
  await expect(run(job.notify("go"))).rejects.toThrow("steps: true");
  await expect(run(varve.job("older", "a").notify("go"))).rejects.toThrow("has no steps");
  const queue = varve.queue("older", { steps: true });
  queue.work({ order: (job) => job.waitFor("go") });
  await run(queue.job("a").notify("go", 1));
  expect(await run(job.result())).toBe(1);
});

test("a job that reuses an id gets neither the steps nor the events of the last one", async () => {
  await using world = await stepWorld({ options: { deduplicationWindowMs: 1_000 } });
  world.work(async (job) => [await world.step(job, "a"), await job.waitFor("go", { timeoutMs: 1_000 })]);
  const first = await world.add("same");
  for (const text of ["first", "spare"]) await world.run(first.notify("go", text));
  expect(await world.run(first.result())).toEqual(["a", "first"]);
  await world.pass(2_000);
  expect(await world.run((await world.add("same")).result())).toEqual(["a", null]);
  expect(world.effects).toEqual(["a", "a"]);
});

test("a cancelled step stores nothing, and no later step runs", async () => {
  await using world = await stepWorld();
  const { run, step } = world;
  const aborted = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", () => resolve("partial")));
  world.work((job) => step(job, "a", aborted).finally(() => step(job, "b")));
  const job = await world.add("a");
  await world.pass(1_000);
  await run(job.cancel({ force: true }));
  await world.pass(1_000);
  expect(await run(job.steps())).toEqual([]);
  expect(world.effects).toEqual(["a"]);
});

test.each(["a", undefined])("a redrive continues at the failed step, and events still wake it (id %s)", async (id) => {
  await using world = await stepWorld();
  const { queue, run, step, effects } = world;
  const keys: string[] = [];
  const ship = ({ idempotencyKey }) => (keys.push(idempotencyKey) < 3 ? Promise.reject(new Error("down")) : "ok");
  world.work(async (job) => {
    await Promise.all([step(job, "label", () => world.sleep(500)), step(job, "ship", ship, once)]);
    return [await job.waitFor("early"), await job.waitFor("late")];
  });
  const job = await world.add(id);
  for (const _ of [1, 2]) {
    await expect(run(job.result())).rejects.toThrow('step "ship" failed after 1 attempt: down');
    expect(await run(job.steps())).toContainEqual(expect.objectContaining({ state: "failed", error: "down" }));
    await run(job.notify("early", 1));
    await run(queue.redrive());
  }
  await world.pass(120_000);
  await run(job.notify("late", 2));
  expect(await run(job.result({ timeoutMs: 1_000 }))).toEqual([1, 2]);
  expect(effects).toEqual(["label", "ship", "ship", "ship"]);
  expect(new Set(keys).size).toBe(1);
});

test("a redrive does not repeat a step whose failure was compensated, but a restart does", async () => {
  await using world = await stepWorld();
  const { run, step, effects } = world;
  const ship = () => (effects.length < 3 ? Promise.reject(new Error("down")) : "shipped");
  world.work(async (job) => {
    await step(job, "charge");
    return step(job, "ship", ship, once).catch((error) => step(job, "refund").then(() => Promise.reject(error)));
  });
  const job = await world.add("a");
  await expect(run(job.result())).rejects.toThrow("down");
  await run(job.retry());
  await expect(run(job.result())).rejects.toThrow(
    "a redrive does not repeat it, since later steps may have compensated",
  );
  expect(effects).toEqual(["charge", "ship", "refund"]);
  await run(job.retry({ restart: true }));
  expect(await run(job.result())).toBe("shipped");
  expect(effects.slice(3)).toEqual(["charge", "ship"]);
});

test("a redrive knows of a compensation whose result was never stored", async () => {
  await using world = await stepWorld();
  const { run, step, effects } = world;
  const refund = () => (effects.length < 3 ? new Map() : "refunded");
  world.work((job) =>
    step(job, "ship", () => Promise.reject(new Error("down")), once).catch(() => step(job, "refund", refund)),
  );
  const job = await world.add("a");
  await expect(run(job.result())).rejects.toThrow("its result cannot be stored");
  await run(job.retry());
  expect(await run(job.result())).toBe("refunded");
  expect(effects).toEqual(["ship", "refund", "refund"]);
});

test.each(["before", "after"])("the first records of a job are deleted %s its redrive", async (when) => {
  await using world = await stepWorld();
  const { varve, run, step, effects } = world;
  const ship = () => (effects.length < 3 ? Promise.reject(new Error("down")) : "shipped");
  world.work(async (job) => [await step(job, "charge"), await step(job, "ship", ship, once), await job.waitFor("go")]);
  const job = await world.add("a");
  const deleteFirst = () => run(varve.admin.deleteRecords("q", [{ partition: 0, before: 3 }]));
  await expect(run(job.result())).rejects.toThrow("down");
  if (when === "before") {
    await deleteFirst();
    await run(world.queue.redrive());
    await expect(run(world.queue.job("a").result())).rejects.toThrow("retention has deleted the steps");
  }
  await run(world.queue.redrive({ restart: when === "before" }));
  await world.pass(1_000);
  await deleteFirst();
  await run(job.notify("go", 1));
  expect(await run(world.queue.job("a").result())).toEqual(["charge", "shipped", 1]);
  expect(effects.filter((name) => name === "charge")).toHaveLength(when === "before" ? 2 : 1);
});

test("an event that comes as its job is being suspended is not lost", async () => {
  await using world = await stepWorld({ brokers: 3 });
  world.work((job) => job.waitFor("go", { timeoutMs: day }), { concurrency: 8 });
  const ids = Array.from({ length: 40 }, (_, at) => at);
  for (const at of ids) {
    void world.queue.add("order", null, { id: `${at}` });
    await world.run(world.sleep(at / 2).then(() => world.queue.job(`${at}`).notify("go", at)));
  }
  expect(await world.run(Promise.all(ids.map((at) => world.queue.job(`${at}`).result({ timeoutMs: 5_000 }))))).toEqual(
    ids,
  );
});

test("sleeps and events survive a failover", async () => {
  await using world = await stepWorld({ brokers: 3 });
  const { run, step } = world;
  const handler = async (job) => [await step(job, "a"), await job.sleep("pause", 20_000), await job.waitFor("go")];
  const stop = world.work(handler);
  const [before, after] = [await world.add("before"), await world.add()];
  await world.pass(21_000);
  await stop();
  await run(before.notify("go", 1));
  await world.failOver();
  world.work(handler);
  await run(after.notify("go", 2));
  const results = Promise.all([before, after].map((job) => job.result({ timeoutMs: 5_000 })));
  expect(await run(results)).toEqual([
    ["a", null, 1],
    ["a", null, 2],
  ]);
  expect(world.effects).toEqual(["a", "a"]);
});

test("of two events that race, the first in the log wins, although no worker ran", async () => {
  await using world = await stepWorld();
  const job = await world.add("a");
  await world.run(Promise.all([job.notify("approved", "first"), job.notify("rejected", "second")]));
  world.work((job) => Promise.race([job.waitFor("rejected"), job.waitFor("approved")]));
  expect(await world.run(job.result())).toBe("first");
});

test.each([1, 5])("a redrive repeats no step beside a compensated one (%i attempts)", async (attempts) => {
  await using world = await stepWorld();
  const { step, run } = world;
  let isDown = true;
  const call = () => {
    if (isDown) throw new Error("down");
  };
  world.work(async (job) => {
    try {
      const label = step(job, "label", call, once);
      await Promise.all([label, step(job, "ship", call, { retry: { attempts, backoffMs: 60_000 } })]);
    } catch (error) {
      await step(job, "refund", call, once);
      throw error;
    }
  });
  const job = await world.add("a");
  await expect(run(job.result())).rejects.toThrow("refund");
  isDown = false;
  await world.pass(120_000);
  await run(job.retry());
  await expect(run(job.result())).rejects.toThrow("one with restart does");
  expect(world.effects).toEqual(["label", ...Array(attempts).fill("ship"), "refund", "refund"]);
});

test("a redrive repeats a failed step whose place in a limiter has gone to the next", async () => {
  await using world = await stepWorld();
  const { step, run } = world;
  let isDown = true;
  const call = () => {
    if (isDown) throw new Error("down");
  };
  world.work((job) => {
    const first = step(job, "first", call, once);
    return Promise.all([first, first.catch(() => {}).then(() => step(job, "second"))]);
  });
  const job = await world.add("a");
  await expect(run(job.result())).rejects.toThrow("first");
  isDown = false;
  await run(job.retry());
  await run(job.result());
  expect(world.effects).toEqual(["first", "first", "second"]);
});

test("a redriven job does not take the event that a later job with its id has taken", async () => {
  await using world = await stepWorld({ options: { deduplicationWindowMs: 1_000 } });
  const { run } = world;
  let isDown = true;
  const approvals: unknown[] = [];
  world.work(async (job) => {
    await job.step("ask", () => (isDown ? Promise.reject(new Error("down")) : 1), once);
    approvals.push(await job.waitFor("approved", { timeoutMs: 1_000 }));
  });
  await expect(run((await world.add("a")).result())).rejects.toThrow("down");
  isDown = false;
  await world.pass(2_000);
  const second = await world.add("a");
  await run(second.notify("approved", "for the second"));
  await run(second.result());
  await run(world.queue.redrive());
  await world.pass(5_000);
  expect(approvals).toEqual(["for the second", undefined]);
});

test("a job whose suspension fails in a change of leader does not wait for its lock", async () => {
  await using world = await stepWorld({ brokers: 3 });
  const { run, varve, cluster } = world;
  const { leader } = (await run(varve.admin.describeTopic("q"))).partitions[0]!;
  let runs = 0;
  world.work(async (job) => {
    await world.step(job, "a");
    if (++runs === 2) cluster.kill(leader!);
    return job.waitFor("go");
  });
  const job = await world.add("a");
  await world.pass(1_000);
  await run(job.notify("other"));
  await world.pass(5_000);
  expect(world.errors).toEqual([expect.objectContaining({ name: "AckError" })]);
  await run(job.notify("go", 1));
  expect(await run(job.result({ timeoutMs: 5_000 }))).toBe(1);
});
