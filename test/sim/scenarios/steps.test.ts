// Steps, sleeps and events of one job, as ordinary handlers use them.

import { OutageError, StepError } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { day, stepWorld } from "./step-world.ts";

const fail = () => Promise.reject(Object.assign(new TypeError("down"), { code: "E_DOWN" }));

test("a waiting job holds no worker and no lock, and goes on where it was", async () => {
  await using world = await stepWorld({ options: { events: { shipped: z.object({ carrier: z.string() }) } } });
  const { queue, run, pass, step, effects } = world;
  world.work(async (job) => {
    const charge = await step(job, "charge", () => ({ id: job.id }));
    const parcel = await job.waitFor("shipped", { timeoutMs: 60_000 });
    await job.sleep("before-review", 5_000);
    return step(job, "review", () => `${charge.id} ${parcel?.carrier}`);
  });
  const [first, second] = [await world.add("a"), await world.add("b")];
  await pass(1_000);
  expect(await run(queue.counts())).toMatchObject({ depth: 2, delayed: 2, locked: 0, waiting: 0 });
  await run(first.notify("shipped", { carrier: "DHL" }));
  await pass(4_500);
  expect(await run(first.steps())).toMatchObject([
    { kind: "step", name: "charge", state: "done", result: { id: "a" }, attempts: 1 },
    { kind: "wait", name: "shipped", state: "done", result: { carrier: "DHL" } },
    { kind: "sleep", name: "before-review", state: "waiting", dueTimeMs: expect.any(Number) },
  ]);
  await pass(1_000);
  expect(await world.status("a")).toMatchObject({ state: "accepted", result: "a DHL" });
  expect(await run(second.result())).toBe("b undefined");
  expect(effects).toEqual(["charge", "charge", "review", "review"]);
  expect(await run(queue.counts())).toMatchObject({ depth: 0, accepted: 2, failedDeliveries: 0 });
  expect(world.warnings).toEqual([]);
});

const waiters = {
  "a timeout": (job) => job.waitFor("shipped", { timeoutMs: 10_000 }),
  "a race": (job) => Promise.race([job.sleep("deadline", 10_000), job.waitFor("shipped")]),
};

test.each(Object.keys(waiters))(
  "with %s, an event wins exactly if it was in time, although no worker ran",
  async (how) => {
    await using world = await stepWorld();
    const { run, pass } = world;
    const handler = async (job) => (await waiters[how](job)) ?? "late";
    const stop = world.work(handler);
    const [early, late] = [await world.add("early"), await world.add("late")];
    await pass(1_000);
    await stop();
    await run(early.notify("shipped", "in time"));
    await pass(20_000);
    await run(late.notify("shipped", "in time"));
    world.work(handler);
    expect(await run(Promise.all([early.result(), late.result()]))).toEqual(["in time", "late"]);
  },
);

test("events before their waits are kept, and each wait takes the next", async () => {
  await using world = await stepWorld();
  const job = await world.add();
  for (const text of ["one", "two"]) await world.run(job.notify("message", text));
  expect(await world.run(job.steps())).toMatchObject([{ kind: "event", result: "one" }, { result: "two" }]);
  expect(await world.run(world.queue.counts())).toMatchObject({ depth: 1, waiting: 1 });
  world.work(async (job) => {
    const texts: unknown[] = [];
    for (const at of [0, 1, 2]) texts.push(await job.waitFor("message", { name: `message-${at}`, timeoutMs: 500 }));
    return texts;
  });
  expect(await world.run(job.result())).toEqual(["one", "two", null]);
});

test("an event without data is not mistaken for a timeout", async () => {
  await using world = await stepWorld();
  world.work(async (job) => ((await job.waitFor("approved", { timeoutMs: day })) ? "approved" : "timed out"));
  const job = await world.add("a");
  await world.run(job.notify("approved"));
  expect(await world.run(job.result())).toBe("approved");
});

test("an event wakes its job ahead of a backlog, which has no steps in its count", async () => {
  await using world = await stepWorld();
  const { queue, run, pass, step } = world;
  world.work(async (job) => (job.id === "first" ? job.waitFor("go") : step(job, "slow", () => world.sleep(500))));
  const first = await world.add("first");
  await run(queue.addBulk(Array.from({ length: 3_000 }, () => ({ name: "order", data: "x".repeat(1_000) }))));
  await pass(2_200);
  await run(first.notify("go", 1));
  expect(await run(first.result({ timeoutMs: 3_000 }))).toBe(1);
  const { depth, accepted } = await run(queue.counts());
  expect(depth + accepted).toBe(3_001);
});

test("an event reaches a job whose step is still running", async () => {
  await using world = await stepWorld();
  const { run, pass, step, effects } = world;
  world.work(async (job) => {
    await Promise.race([step(job, "render", () => world.sleep(20_000)), job.waitFor("stop")]);
    await step(job, "report");
  });
  const job = await world.add("a");
  await pass(1_000);
  await run(job.notify("stop"));
  await pass(100);
  expect(effects).toEqual(["render", "report"]);
});

test("an event in a transaction counts only if that commits", async () => {
  await using world = await stepWorld();
  const { varve, queue, run } = world;
  world.work((job) => job.waitFor("go"));
  const job = await world.add("a");
  const notify = (data, then) => varve.transaction(async (tx) => then(await queue.job("a").notify("go", data, { tx })));
  await expect(run(notify("aborted", fail))).rejects.toThrow("down");
  await run(notify("committed", () => {}));
  expect(await run(job.result())).toBe("committed");
});

test("an event does not shorten the delay that its job was added with", async () => {
  await using world = await stepWorld();
  world.work((job) => world.step(job, "first"));
  const job = await world.add("a", { delayMs: 10_000 });
  await world.pass(1_000);
  await world.run(job.notify("go"));
  await world.pass(8_000);
  expect(world.effects).toEqual([]);
  await world.pass(2_000);
  expect(world.effects).toEqual(["first"]);
});

test("a valid event takes the place of an invalid one, which alone fails the job", async () => {
  await using world = await stepWorld({ options: { events: { go: z.number() }, retry: { attempts: 1 } } });
  const { varve, queue, run } = world;
  world.work((job) => job.waitFor("go").catch(() => "caught"));
  const job = await world.add("a");
  await expect(run(job.notify("go", "one"))).rejects.toThrow("the data of event go");
  await expect(run(job.notify("og", 1))).rejects.toThrow('no event named "og"; the queue has go');
  await run(varve.job("q", "a").notify("go", "one"));
  await expect(run(job.result())).rejects.toThrow("the data of event go");
  await run(job.notify("go", 1));
  await run(queue.redrive());
  expect(await run(job.result())).toBe(1);
});

test("a step has its own attempts, backoff and key, and then throws into the handler", async () => {
  await using world = await stepWorld();
  const { queue, run, step } = world;
  const attempts: { key: string; attempt: number; atMs: number }[] = [];
  const note = ({ idempotencyKey: key, attempt }) => {
    attempts.push({ key, attempt, atMs: world.nowMs() });
    return fail();
  };
  world.work(async (job) => {
    const error = await step(job, "ship ü", note, { retry: { attempts: 3, backoffMs: 2_000 } }).catch((error) => error);
    return { isStepError: error instanceof StepError, message: error.message, cause: { ...error.cause, stack: "" } };
  });
  expect(await run((await world.add()).result())).toMatchObject({
    isStepError: true,
    message: 'step "ship ü" failed after 3 attempts: down',
    cause: { name: "TypeError", code: "E_DOWN" },
  });
  expect(attempts.map(({ attempt }) => attempt)).toEqual([1, 2, 3]);
  expect([...new Set(attempts.map(({ key }) => key))]).toEqual([expect.stringMatching(/:ship%20%C3%BC$/)]);
  expect(Math.floor((attempts[2]!.atMs - attempts[0]!.atMs) / 1_000)).toBe(6);
  expect(world.errors).toHaveLength(3);
  expect(await run(queue.counts())).toMatchObject({ failedDeliveries: 2 });
});

test("a job's timeout limits each step, and not all of them", async () => {
  await using world = await stepWorld();
  const { step } = world;
  const handler = async (job) => {
    for (const name of ["a", "b", "c"]) await step(job, name, () => world.sleep(800));
    return step(job, "hung", () => new Promise(() => {}), { retry: { attempts: 1 } }).catch((error) => error.message);
  };
  world.work(handler, { timeoutMs: 1_000 });
  expect(await world.run((await world.add()).result())).toMatch(/"hung" took longer than timeoutMs \(1000 ms\)/);
  expect(world.effects).toEqual(["a", "b", "c", "hung"]);
});

test("an outage in a step costs no attempt, and no catch sees it", async () => {
  await using world = await stepWorld({ options: { retry: { attempts: 1 } } });
  const query = () => (world.effects.length < 4 ? Promise.reject(new OutageError("no database")) : "saved");
  world.work((job) => world.step(job, "save", query).catch(() => "caught"));
  expect(await world.run((await world.add()).result())).toBe("saved");
});

test("a suspension runs no catch and no finally", async () => {
  await using world = await stepWorld();
  const seen: string[] = [];
  world.work(async (job) => {
    try {
      await job.sleep("a", 1_000);
      await job.sleep("b", 1_000);
    } catch {
      seen.push("catch");
    } finally {
      seen.push("finally");
    }
  });
  await world.run((await world.add()).result());
  expect(seen).toEqual(["finally"]);
});

test("a race ends the same way in every delivery", async () => {
  await using world = await stepWorld();
  const { step } = world;
  const winners: unknown[] = [];
  world.work(async (job) => {
    const after = (name, ms) => step(job, name, () => world.sleep(ms).then(() => name));
    winners.push(await Promise.race([after("slow", 300), after("quick", 100).then(() => after("second", 100))]));
    await job.sleep("pause", 1_000);
  });
  await world.run((await world.add()).result());
  expect(winners).toEqual(["second", "second"]);
});

test.each(["step", "deadline"])("a branch that awaits other things still wins its race against a %s", async (rival) => {
  await using world = await stepWorld();
  const { step } = world;
  world.work(async (job) => {
    const quote = step(job, "quote").then(() => world.sleep(50).then(() => "quote"));
    const other = rival === "step" ? step(job, "other", () => world.sleep(1_000)) : job.sleep("other", 2_000);
    await step(job, `book ${await Promise.race([quote, other.then(() => "other")])}`);
    await job.sleep("pause", 5_000);
  });
  await world.run((await world.add()).result());
  expect(world.effects.filter((name) => name.startsWith("book"))).toEqual(["book quote"]);
});

test("a late call that a deploy has removed holds its job up only briefly", async () => {
  await using world = await stepWorld();
  const { step } = world;
  const slow = (job) => step(job, "slow", () => world.sleep(1_000));
  const stop = world.work(async (job) => {
    await Promise.all([slow(job), world.sleep(50).then(() => step(job, "late"))]);
    await job.sleep("pause", 5_000);
  });
  const job = await world.add();
  await world.pass(2_000);
  await stop();
  world.work(async (job) => void [await slow(job), await job.sleep("pause", 5_000)]);
  await world.run(job.result({ timeoutMs: 20_000 }));
  expect(world.effects).toEqual(["slow", "late"]);
});

test("a result is decoded on the first run too", async () => {
  await using world = await stepWorld();
  const seen: unknown[] = [];
  world.work(async (job) => {
    const plain = await job.step("plain", () => new Date(0));
    const typed = await job.step("typed", () => new Date(0), { result: z.coerce.date() });
    const others = await Promise.all(
      [undefined, null, Uint8Array.of(1)].map((one, at) => job.step(`${at}`, () => one)),
    );
    seen.push([plain, typed, ...others]);
    await job.sleep("pause", 1_000);
  });
  await world.run((await world.add()).result());
  const expected = ["1970-01-01T00:00:00.000Z", new Date(0), undefined, null, Uint8Array.of(1)];
  expect(seen).toEqual([expected, expected]);
});

test("a finished job lists the losers of its race as abandoned", async () => {
  await using world = await stepWorld();
  world.work((job) => Promise.race([job.sleep("long", day), job.step("ship", fail), job.sleep("short", 100)]));
  const job = await world.add();
  await world.run(job.result());
  const steps = await world.run(job.steps());
  expect(Object.fromEntries(steps.map(({ name, state, dueTimeMs }) => [name, [state, dueTimeMs]]))).toEqual({
    long: ["abandoned", undefined],
    ship: ["abandoned", undefined],
    short: ["done", undefined],
  });
});

test("the duplicate of a waiting job lists that job's wait", async () => {
  await using world = await stepWorld();
  world.work((job) => job.waitFor("go"));
  await world.add("a");
  await world.pass(1_000);
  expect(await world.run((await world.add("a")).steps())).toMatchObject([{ name: "go", state: "waiting" }]);
});

test.each([
  ["two steps named", async (job) => [await job.step("a", () => 1), await job.step("a", () => 2)]],
  ["its result cannot be stored", (job) => job.step("a", () => new Map())],
  ["the limit is 262144", (job) => job.step("a", () => "x".repeat(300_000))],
  ["a job may have 1000 steps", (job) => Promise.all(Array.from({ length: 1_001 }, (_, at) => job.sleep(`${at}`, 1)))],
  ["still waiting for the same event", (job) => Promise.all([job.waitFor("a"), job.waitFor("a", { name: "b" })])],
  ["the duration of sleep a", (job) => job.sleep("a", "3 days")],
  ["steps do not nest", (job) => job.step("a", () => job.step("b", () => 1).catch(() => 2))],
  ["steps do not nest", (job) => job.step("a", async () => [await null, await job.waitFor("b")])],
  ["a string of 1 to 200 characters", (job) => job.step(() => 1)],
])("a mistake dead-letters its job at once, past any catch: %s", async (message, handler) => {
  await using world = await stepWorld();
  world.work((job) => handler(job).catch(() => "caught"));
  await expect(world.run((await world.add("a")).result())).rejects.toThrow(message);
  expect(await world.status("a")).toMatchObject({ state: "deadLettered", deliveryCount: 1 });
});

test("a handler that awaits other things beside a wait is not left asleep", async () => {
  await using world = await stepWorld();
  world.work(async (job) => {
    const reply = job.waitFor("reply", { timeoutMs: day });
    await world.sleep(300);
    await world.step(job, "ask");
    return reply;
  });
  const job = await world.add("a");
  await world.pass(2_000);
  expect(world.effects).toEqual(["ask"]);
  expect(world.warnings).toEqual([expect.stringContaining("move it into job.step")]);
  await world.run(job.notify("reply", "yes"));
  expect(await world.run(job.result({ timeoutMs: 2_000 }))).toBe("yes");
});

test("a handler that was late once holds up neither its later sleeps nor a closing worker", async () => {
  await using world = await stepWorld();
  const stop = world.work(async (job) => {
    const reply = job.waitFor("reply");
    if (!world.effects.includes("ask")) await world.sleep(20_000);
    await world.step(job, "ask");
    await job.sleep("pause", 1_000);
    await world.step(job, "remind");
    return reply;
  });
  await world.add("a");
  while (world.effects.length === 0) await world.pass(500);
  await world.pass(1_500);
  expect(world.effects).toEqual(["ask", "remind"]);
  const startMs = world.nowMs();
  await stop();
  expect(world.nowMs() - startMs).toBeLessThan(2_000);
});

test("an invalid event does not discard the result of a step beside its wait", async () => {
  await using world = await stepWorld({ options: { events: { shipped: z.string() } } });
  const job = await world.add("a");
  await world.run((await world.connect()).queue("q", { steps: true }).job("a").notify("shipped", 1));
  world.work((job) => Promise.all([world.step(job, "charge", () => world.sleep(100)), job.waitFor("shipped")]));
  await expect(world.run(job.result())).rejects.toThrow("send a valid event");
  expect(world.effects).toEqual(["charge"]);
});

test("a wait outlasts the longest delay that a strict retention allows", async () => {
  await using world = await stepWorld({ config: { "log.retention.strict": true } });
  world.work((job) => job.waitFor("reply"));
  const job = await world.add("a");
  await world.pass(300_000);
  await world.run(job.notify("reply", "yes"));
  expect(await world.run(job.result({ timeoutMs: 2_000 }))).toBe("yes");
  expect(world.errors).toEqual([]);
});

test("a description leaves out the results that exceed its limit", async () => {
  await using world = await stepWorld();
  const names = Array.from({ length: 34 }, (_, at) => `${at}`);
  world.work(async (job) => void (await Promise.all(names.map((name) => job.step(name, () => "x".repeat(250_000))))));
  await world.run((await world.add("a")).result());
  const { steps } = await world.run(world.varve.admin.queues.describeJob("q", "a", { steps: true }));
  expect(steps!.filter(({ isResultOmitted }) => isResultOmitted)).toMatchObject([{ name: "33", state: "done" }]);
});

test("the options that would end a job half-way are rejected", async () => {
  await using world = await stepWorld();
  const { varve, queue, run, add } = world;
  await expect(add("a", { expiresInMs: day })).rejects.toThrow("cannot expire");
  await expect(add(undefined, { deduplication: { id: "a", mode: "replace" } })).rejects.toThrow("cannot be replaced");
  expect(() => queue.workBatches({ order() {} })).toThrow("one by one");
  for (const set of [{ "cleanup.policy": "compact" }, { "key.index": false }])
    await expect(run(varve.admin.alterConfigs("q", { set }))).rejects.toThrow("a queue with steps (job.steps) needs");
  const retention = (await run(varve.admin.describeConfigs("q"))).find(({ key }) => key === "retention.ms");
  expect(retention!.value).not.toBe("-1");
});
