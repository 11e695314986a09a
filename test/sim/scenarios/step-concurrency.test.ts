// Steps that fail beside each other, and handlers that do things outside their steps.

import { expect, test } from "vitest";
import { day, stepWorld } from "./step-world.ts";

const once = { retry: { attempts: 1 } };
const fail = () => Promise.reject(new Error("down"));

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

test("a step that rejects itself is not retried, and the step beside it is undone", async () => {
  await using world = await stepWorld();
  const { step } = world;
  world.work((job) =>
    Promise.all([
      step(job, "charge", ({ reject }) => reject(new Error("declined"))),
      step(job, "hotel", () => world.sleep(500).then(() => world.effects.push("booked"))),
    ]).catch((error) => step(job, "undo", () => error.message)),
  );
  expect(await world.run((await world.add()).result())).toBe('step "charge" failed after 1 attempt: declined');
  expect(world.effects).toEqual(["charge", "hotel", "booked", "undo"]);
});

test("failures come in the same order in every delivery, and wait for no sleep", async () => {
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
  const expected = ["short", "a", "undo a", "b", "undo b"];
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

test("a fallback that began after one failure ends before the next failure is compensated", async () => {
  await using world = await stepWorld();
  const { step } = world;
  world.work(async (job) => {
    const flaky = ({ attempt }) => (attempt < 2 ? fail() : "shipped");
    const ship = step(job, "dhl", fail, once).catch(() => step(job, "ups", flaky));
    await Promise.all([ship, step(job, "label", fail, once)]).catch(() => step(job, "refund"));
  });
  await world.run((await world.add()).result());
  expect(world.effects).toEqual(["dhl", "label", "ups", "ups", "refund"]);
});

test("a redrive repeats no failed step that a deadline has overtaken, nor the step beside it", async () => {
  await using world = await stepWorld();
  const { step, run } = world;
  let isDown = true;
  const call = () => (isDown ? fail() : 1);
  world.work(async (job) => {
    const both = [step(job, "ship", call, once), step(job, "label", call, { retry: { backoffMs: 60_000 } })];
    if (await Promise.race([Promise.all(both), job.sleep("deadline", 10_000)])) return;
    await step(job, "refund");
    await step(job, "mail", call, once);
  });
  const job = await world.add("a");
  await world.pass(11_000);
  expect(world.effects).toEqual(["ship", "label", "refund", "mail"]);
  await expect(run(job.result())).rejects.toThrow("mail");
  const count = world.effects.length;
  isDown = false;
  await run(job.retry());
  await run(job.result());
  expect(world.effects.slice(count)).toEqual(["mail"]);
});

test.each([1, 4])("a worker of concurrency %i warns of a lock that a dropped handler holds", async (concurrency) => {
  await using world = await stepWorld();
  let lock: Promise<unknown> = Promise.resolve();
  const handler = (job) => {
    lock = lock.then(() => job.sleep("pause", day));
    return lock;
  };
  for (const id of ["a", "b"]) await world.add(id);
  world.work(handler, { concurrency });
  await world.pass(12_000);
  expect(world.warnings).toEqual([expect.stringContaining("acquire those inside job.step")]);
});

test("a slow job without steps causes no such warning", async () => {
  await using world = await stepWorld();
  const worker = world.queue.work({ order: (job) => job.waitFor("go"), mail: () => world.sleep(30_000) });
  await world.add("a");
  await world.run((await world.run(world.queue.add("mail", null))).result());
  worker.close();
  expect(world.warnings).toEqual([]);
});
