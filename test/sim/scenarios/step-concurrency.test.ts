// Steps beside each other, and the limiters, locks and connections that handlers share.

import { StepError } from "@varve/client";
import { expect, test } from "vitest";
import { day, stepWorld } from "./step-world.ts";

const once = { retry: { attempts: 1 } };
const fail = () => Promise.reject(new Error("down"));

/** Runs at most `slots` functions at once, in the order of their calls. */
function limiterOf(slots: number) {
  const queue: (() => void)[] = [];
  const limit = async (run) => {
    if (limit.free > 0) limit.free -= 1;
    else await new Promise<void>((resolve) => queue.push(resolve));
    try {
      return await run();
    } finally {
      if (queue.length > 0) queue.shift()!();
      else limit.free += 1;
    }
  };
  limit.free = slots;
  return limit;
}

test("a failure reaches its catch after the steps beside it, so that all of them are undone", async () => {
  await using world = await stepWorld();
  const { step } = world;
  world.work(async (job) => {
    const booked: string[] = [];
    const book = async (name, effect, options) => booked.push((await step(job, name, effect, options)) ?? name);
    const flaky = ({ attempt }) => (attempt < 3 ? fail() : undefined);
    try {
      await Promise.all([
        book("flight", fail, once),
        book("hotel", flaky, { retry: { backoffMs: 5_000 } }).then(() => book("taxi", () => world.sleep(100), once)),
      ]);
    } catch {
      for (const name of booked.toReversed()) await step(job, `cancel ${name}`);
    }
    await job.sleep("pause", 60_000);
  });
  await world.run((await world.add()).result());
  expect(world.effects).toEqual(["flight", "hotel", "hotel", "hotel", "taxi", "cancel taxi", "cancel hotel"]);
});

test("failures come in the same order in every delivery, and wait for no sleep and no compensation", async () => {
  await using world = await stepWorld();
  const { step } = world;
  const orders: string[][] = [];
  world.work(async (job) => {
    const seen: string[] = [];
    const branch = (name, ms) =>
      step(job, name, () => world.sleep(ms).then(fail), once).catch(async () => {
        seen.push(name);
        seen.push(await step(job, `undo ${name}`, () => world.sleep(1_000 - ms).then(() => `undo ${name}`)));
      });
    void job.sleep("long", day);
    await Promise.all([branch("a", 100), job.sleep("short", 300).then(() => seen.push("short")), branch("b", 500)]);
    orders.push(seen);
    await job.sleep("pause", 1_000);
  });
  await world.run((await world.add()).result({ timeoutMs: 10_000 }));
  const expected = ["short", "a", "b", "undo b", "undo a"];
  expect(orders).toEqual([expected, expected]);
});

test("a worker that comes after a deadline does not retry the step that has lost to it", async () => {
  await using world = await stepWorld();
  const handler = (job) => {
    const ship = world.step(job, "ship", fail, { retry: { backoffMs: 5_000 } });
    return Promise.race([ship, job.sleep("deadline", 10_000).then(() => "too late")]);
  };
  const stop = world.work(handler);
  const job = await world.add();
  await world.pass(1_000);
  await stop();
  await world.pass(20_000);
  world.work(handler);
  expect(await world.run(job.result())).toBe("too late");
  expect(world.effects).toEqual(["ship"]);
});

test("a worker warns of a handler that takes another path", async () => {
  await using world = await stepWorld();
  let runs = 0;
  world.work(async (job) => {
    await world.step(job, ++runs === 1 ? "heads" : "tails");
    await job.sleep("pause", 1_000);
  });
  await world.run((await world.add()).result());
  expect(world.warnings).toEqual([expect.stringContaining('has skipped its earlier step "heads"')]);
});

test.each([
  { slots: 1, concurrency: 1 },
  { slots: 3, concurrency: 8 },
])("a limiter of $slots around failing steps stalls its worker only once", async ({ slots, concurrency }) => {
  await using world = await stepWorld({ options: { retry: { backoffMs: 100 } } });
  const { step, run } = world;
  const limit = limiterOf(slots);
  const caught = new Set<string>();
  const handler = async (job) => {
    try {
      await limit(() => step(job, "ship", ({ attempt }) => (attempt < 3 ? fail() : world.sleep(10))));
    } catch {
      await limit(() => step(job, "refund"));
      await job.reject(new Error("refunded"));
    }
    await job.sleep("pause", 100).catch((error) => caught.add(error.name));
    return "shipped";
  };
  world.work(handler, { concurrency });
  const jobs = await run(world.queue.addBulk(Array.from({ length: 20 }, () => ({ name: "order", data: null }))));
  expect(await run(Promise.all(jobs.map((job) => job.result({ timeoutMs: 15_000 }))))).toEqual(
    jobs.map(() => "shipped"),
  );
  expect(world.effects).toEqual(Array(60).fill("ship"));
  expect(limit.free).toBe(slots);
  expect([...caught]).toEqual([]);
  expect(world.warnings).toEqual([
    expect.stringContaining("outside its steps"),
    expect.stringContaining("around a step."),
  ]);
});

test("a connection that each handler holds around its wait is released", async () => {
  await using world = await stepWorld();
  const { step, run } = world;
  const pool = limiterOf(4);
  world.work((job) =>
    pool(async () => {
      try {
        await step(job, "charge");
        return await job.waitFor("shipped");
      } catch (error) {
        if (error instanceof StepError) await step(job, "refund");
        throw error;
      } finally {
        await world.sleep(20);
      }
    }),
  );
  const ids = Array.from({ length: 12 }, (_, at) => `${at}`);
  for (const id of ids) await world.add(id);
  await world.pass(25_000);
  expect(world.effects).toEqual(ids.map(() => "charge"));
  expect(pool.free).toBe(4);
  for (const id of ids) await run(world.queue.job(id).notify("shipped", id));
  expect(await run(Promise.all(ids.map((id) => world.queue.job(id).result({ timeoutMs: 2_000 }))))).toEqual(ids);
  expect(world.errors).toEqual([]);
  expect(world.warnings).toContainEqual(expect.stringContaining("around a step, sleep or wait"));
});

test("an unwound handler that catches each error and calls again comes to an end", async () => {
  await using world = await stepWorld();
  const limit = limiterOf(1);
  let calls = 0;
  world.work(async (job) => {
    await limit(() => job.step("ship", ({ attempt }) => (attempt < 2 ? fail() : 1))).catch(async () => {
      for (;;) await job.step(`${++calls}`, fail).catch(() => {});
    });
  });
  await world.run((await world.add()).result({ timeoutMs: 15_000 }));
  await world.pass(1_000);
  expect(calls).toBe(1_000);
});

test.each(["before its wait", "after its wait", "in a job without steps"])(
  "a handler that is only slow, %s, unwinds no waiting job",
  async (where) => {
    await using world = await stepWorld();
    const { queue, run } = world;
    const caught: unknown[] = [];
    const slowIf = (place) => where === place && world.sleep(30_000);
    async function order(job) {
      await slowIf("before its wait");
      await job.waitFor("go").catch((error) => caught.push(error));
      await slowIf("after its wait");
    }
    const worker = queue.work({ order, mail: async () => void (await slowIf("in a job without steps")) });
    await world.add("waiting");
    const others = [await world.add("other"), await run(queue.add("mail", null))];
    await run(others[0]!.notify("go"));
    await run(Promise.all(others.map((job) => job.result())));
    worker.close();
    expect(caught).toEqual([]);
    expect(world.warnings).toEqual([]);
  },
);

test("a query that hangs outside the steps for a minute unwinds only a few handlers, and names them", async () => {
  await using world = await stepWorld();
  const caught: string[] = [];
  world.work(
    async (job) => {
      await world.sleep(job.id!.startsWith("slow") ? 60_000 : 5);
      await job.waitFor("go").catch(() => caught.push(job.id));
    },
    { concurrency: 4 },
  );
  for (const id of ["a", "b", "c", "d", "e", "slow 1", "slow 2", "slow 3"]) await world.add(id);
  await world.pass(70_000);
  expect(caught).toHaveLength(3);
  expect(world.warnings).toEqual(caught.map((id) => expect.stringContaining(`handler of job "${id}" gets`)));
  for (const id of caught) await world.run(world.queue.job(id).notify("go"));
  await world.run(Promise.all(caught.map((id) => world.queue.job(id).result())));
});
