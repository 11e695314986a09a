// Queue objects: job names, the declared policy, attempts, logs, history, schedules and emptying.

import { once } from "node:events";
import { expect, test } from "vitest";
import { z } from "zod";
import { queueWorld } from "./queue-world.ts";

const jobs = {
  mail: z.object({ to: z.string() }),
  count: { data: z.array(z.string()), result: z.number() },
  tick: {},
};
const quiet = { onError() {} };

test("each name has its own handler and result, and the queue needs no topic", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { jobs });
  const mailed: string[] = [];
  const mail = await world.run(queue.add("mail", { to: "ada" }));
  const count = await world.run(queue.add("count", ["a", "b"]));
  void queue.work({ mail: (job) => mailed.push(job.data.to), count: (job) => job.data.length, tick() {} });
  expect(await world.run(count.result())).toBe(2);
  expect(await world.run(mail.result())).toBeUndefined();
  expect(mailed).toEqual(["ada"]);
  expect(await world.run(queue.job(count.position, "count").result())).toBe(2);
  expect(await world.run(queue.counts())).toMatchObject({ waiting: 0, accepted: 2 });
  expect(world.warnings).toEqual([]);
});

test("a worker leaves the names that it has no handler for, at no cost in attempts", async () => {
  await using world = await queueWorld();
  const older = world.varve.queue("q", { jobs: { mail: jobs.mail } });
  const newer = world.varve.queue("q", { jobs });
  const ran: string[] = [];
  await world.run(older.work({ mail: (job) => ran.push(job.data.to) }).ready());
  const count = await world.run(newer.add("count", ["a"]));
  await world.run(newer.add("mail", { to: "ada" }));
  await world.cluster.pass(25_000);
  expect(ran).toEqual(["ada"]);
  expect(world.warnings).toEqual([
    expect.stringContaining('no handler for "count"'),
    expect.stringContaining('takes its jobs named "count"'),
  ]);
  void newer.work({ count: (job) => job.deliveryCount });
  expect(await world.run(count.result())).toBe(1);
});

test("order per key holds between workers that handle different names", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { jobs: { first: {}, second: {} }, orderBy: "key" });
  const ran: string[] = [];
  await world.run(
    queue.addBulk([
      { name: "first", key: "k" },
      { name: "second", key: "k" },
      { name: "second", key: "other" },
    ]),
  );
  void queue.work({ second: (job) => ran.push(`second ${job.raw.keyText()}`) });
  await world.cluster.pass(1_000);
  expect(ran).toEqual(["second other"]);
  void queue.work({ first: () => ran.push("first k") });
  await world.cluster.pass(1_000);
  expect(ran).toEqual(["second other", "first k", "second k"]);
});

test("the first policy stays until it is updated", async () => {
  await using world = await queueWorld();
  const { varve, run, warnings } = world;
  const attempts = async () => (await run(varve.admin.queues.config("q")))["share.delivery.count.limit"];
  await run(varve.queue("q").add("early"));
  await run(varve.queue("q", { retry: { attempts: 7 }, concurrency: 2 }).ready());
  expect(warnings).toEqual([]);
  const other = varve.queue("q", { retry: { attempts: 1 } });
  await run(other.work({ early() {} }).ready());
  await run(varve.work("q", { group: "q", retry: { attempts: 2 } }, () => {}).ready());
  expect(await attempts()).toBe("7");
  expect(warnings).toEqual([expect.stringContaining("is 7, not 1"), expect.stringContaining("is 7, not 2")]);
  await run(other.update());
  expect(await attempts()).toBe("1");
  expect(await run(varve.admin.queues.config("q"))).not.toHaveProperty(["share.partition.concurrency"]);
});

test("postponing costs no attempt", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { retry: { attempts: 1 } });
  const startsMs: number[] = [];
  void queue.work({
    call: (job) => (startsMs.push(world.nowMs()) <= 8 ? job.postpone({ delayMs: 200 }) : job.deliveryCount),
  });
  const added = await world.run(queue.add("call"));
  expect(await world.run(added.result())).toBe(1);
  expect(startsMs.at(-1)! - startsMs[0]!).toBeGreaterThanOrEqual(1_600);
  expect(await world.run(queue.counts())).toMatchObject({ failedDeliveries: 0 });
});

test("a job's own attempts and backoff replace the queue's, also after a failover", async () => {
  await using world = await queueWorld({ brokers: 3 });
  const queue = world.varve.queue("q", { retry: { attempts: 2, backoffMs: 10 } });
  const startsMs: number[] = [];
  const added = await world.run(
    queue.add("fail", null, { retry: { attempts: 4, backoffMs: 20_000, backoffMsMax: 20_000 } }),
  );
  void queue.work({ fail: () => Promise.reject(new Error(`attempt ${startsMs.push(world.nowMs())}`)) }, quiet);
  await world.cluster.pass(1_000);
  await world.failOver();
  await expect(world.run(added.result())).rejects.toThrow("dead-lettered after 4 deliveries: attempt 4");
  expect(Math.round((startsMs[3]! - startsMs[0]!) / 1_000)).toBe(60);
});

test("a job that hangs fails its attempt, and its only worker goes on", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { jobs: { hang: { timeoutMs: 500, retry: { attempts: 2 } }, tick: {} } });
  const worker = queue.work({ hang: () => new Promise(() => {}), tick() {} }, quiet);
  const hung = await world.run(queue.add("hang"));
  await world.run((await world.run(queue.add("tick"))).result());
  await expect(world.run(hung.result())).rejects.toThrow(/after 2 deliveries.*500 ms/);
  worker.close();
  await world.run(worker);
});

test("a retried dead letter is followed by its handle, and keeps the log of its first run apart", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { retry: { attempts: 2, backoffMs: 0 } });
  let isFixed = false;
  const handler = async (job) => {
    job.log(`attempt ${job.deliveryCount}`);
    await world.sleep(250);
    job.log("done waiting");
    if (!isFixed) throw new Error("down");
    return "up";
  };
  void queue.work({ call: handler }, quiet);
  const added = await world.run(queue.add("call"));
  await expect(world.run(added.result())).rejects.toMatchObject({ state: "deadLettered" });
  const { log } = await world.run(added.status());
  expect(log!.map((line) => line.slice(28))).toEqual(["attempt 1", "done waiting", "attempt 2", "done waiting"]);
  isFixed = true;
  expect(await world.run(added.retry())).toEqual({ changed: true, outcome: "redriven" });
  expect(await world.run(added.result())).toBe("up");
  expect(await world.run(queue.finished())).toMatchObject([
    { name: "call", state: "accepted", deliveryCount: 1, durationMs: 250 },
    { name: "call", state: "deadLettered", deliveryCount: 2, durationMs: 250 },
  ]);
});

test("the history keeps its latest jobs across a failover", async () => {
  await using world = await queueWorld({ brokers: 3 });
  const queue = world.varve.queue("q", { keepFinished: 40 });
  void queue.work({ n() {} });
  const added = await world.run(queue.addBulk(Array.from({ length: 150 }, (_, data) => ({ name: "n", data }))));
  await world.run(added.at(-1)!.result());
  await world.failOver();
  const finished = await world.run(queue.finished({ limit: 100 }));
  expect(finished.map(({ record }) => record.json())).toEqual(Array.from({ length: 40 }, (_, at) => 149 - at));
});

test("invalid data from a sender without a schema is dead-lettered without attempts", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { jobs });
  void queue.work({ mail() {}, count: () => 0, tick() {} }, quiet);
  await world.run(world.varve.queue("q").add("mail", { to: 7 }));
  await world.run(world.varve.send("q", { value: "no name" }));
  await world.cluster.pass(1_000);
  expect((await world.run(queue.deadLetters())).jobs).toMatchObject([
    { name: "mail", deliveryCount: 1, error: expect.stringContaining("to") },
    { deliveryCount: 1, error: expect.stringContaining("varve.job.name") },
  ]);
});

test.each([
  ["skip", 1],
  ["keepLast", 2],
] as const)("a slow schedule with overlap %s has at most %i unfinished jobs", async (overlap, depthMax) => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q");
  void queue.work({ slow: () => world.sleep(1_500) }, { concurrency: 1 });
  await world.run(queue.schedule("every", { everyMs: 300, job: "slow", overlap }));
  const depths: number[] = [];
  for (let step = 0; step < 20; step += 1) {
    await world.cluster.pass(430);
    depths.push((await world.run(queue.counts())).depth);
  }
  expect(Math.max(...depths)).toBe(depthMax);
  expect((await world.run(queue.counts())).accepted).toBeGreaterThanOrEqual(4);
  expect(await world.run(queue.schedules())).toMatchObject([{ name: "every", overlap }]);
});

test("no job of an emptied queue runs again, even after its group is deleted", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  const queue = varve.queue("q", { retry: { attempts: 1 } });
  const ran: unknown[] = [];
  const handlers = { ok: (job) => ran.push(job.data), fail: () => Promise.reject(new Error("boom")) };
  const worker = queue.work(handlers, quiet);
  await run(queue.addBulk([{ name: "ok", data: 1 }, { name: "fail" }, { name: "ok", data: 2, delayMs: 60_000 }]));
  await world.cluster.pass(1_000);
  worker.close();
  await run(worker);
  await run(queue.empty());
  expect(await run(queue.counts())).toMatchObject({ depth: 0, deadLetters: 0, removed: 0 });
  await run(varve.admin.queues.delete("q"));
  void queue.work(handlers, quiet);
  await world.cluster.pass(70_000);
  expect(ran).toEqual([1]);
});

test("deleting a queue removes its topics and schedules, and its next use creates it again", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q");
  await world.run(queue.add("a", 1, { id: "one" }));
  await world.run(queue.schedule("daily", { cron: "@daily", job: "a" }));
  await world.run(queue.delete());
  await world.run(queue.delete());
  expect(
    (await world.run(world.varve.admin.listTopics())).map(({ name }) => name).filter((name) => !name.startsWith("__")),
  ).toEqual([]);
  expect(await world.run(queue.schedules())).toEqual([]);
  expect((await world.run(queue.add("a", 2, { id: "one" }))).outcome).toBe("added");
});

test("the first call after another client has deleted the queue creates it again", async () => {
  await using world = await queueWorld();
  const { run } = world;
  const queue = world.varve.queue("q", { concurrency: 3 });
  const other = (await world.connect()).queue("q");
  const waiting = async () => (await run(queue.jobs())).jobs.map(({ record }) => record.text());
  const calls = [
    [() => Promise.all([1, 2, 3].map((data) => queue.add("a", data))), ["1", "2", "3"]],
    [() => queue.addBulk([{ name: "a", data: 4, id: "four", delayMs: 60_000 }]), ["4"]],
    [() => queue.addFlow({ name: "a", data: 5, children: [{ name: "a", data: 6 }] }), ["5", "6"]],
    [() => queue.counts(), []],
    [() => queue.pause(), []],
    [() => queue.schedule("daily", { cron: "@daily", job: "a" }), []],
    [() => queue.update(), []],
  ] as const;
  await run(queue.add("a", 0));
  for (const [call, values] of calls) {
    await run(other.delete());
    await run<unknown>(call());
    const { config, partitions } = await run(world.varve.admin.queues.describe("q"));
    expect(config).toMatchObject({ "share.partition.concurrency": "3" });
    expect(partitions).toHaveLength(1);
    expect(await waiting()).toEqual(values);
  }
});

test("a bad option is rejected with its cause, and adds nothing", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  const queue = varve.queue("q", { jobs });
  const good = { name: "tick" };
  const cases = [
    [{ name: "sms" }, 'no job named "sms"'],
    [{ name: "mail", data: { to: 1 } }, "record 1 is invalid"],
    [{ ...good, delay: 5 }, "has no option delay"],
    [{ ...good, priority: 999 }, "priority is 999"],
    [{ ...good, retry: { attempts: 0 } }, "attempts"],
    [{ ...good, timeoutMs: -1 }, "timeoutMs"],
    [{ ...good, deduplication: { id: "a", mode: "debounce" } }, "debounce needs delayMs"],
    [{ ...good, id: "a", deduplication: { id: "a" } }, "either id or deduplication"],
    [{ ...good, headers: { "varve.flow": "" } }, "the queue's own"],
  ];
  for (const [bad, cause] of cases) await expect(run(queue.addBulk([good, bad]))).rejects.toThrow(cause);
  expect(() => varve.queue("q", { concurency: 1 })).toThrow("has no option concurency");
  expect(() => varve.queue("q", { perKey: { concurrency: 0 } })).toThrow("perKey.concurrency");
  expect(() => queue.work({ sms() {} })).toThrow('no job named "sms"');
  expect(await run(queue.counts())).toMatchObject({ depth: 0 });
});

test("closing the client waits for the adds in progress", async () => {
  await using world = await queueWorld();
  const sender = await world.connect();
  const adds = [sender.queue("q").add("a"), sender.queue("q").addFlow({ name: "a", children: [{ name: "a" }] })];
  await world.run(sender.close());
  await Promise.all(adds);
  expect(await world.run(world.varve.queue("q").counts())).toMatchObject({ depth: 3 });
});

test("a queue object neither empties nor deletes a topic that is older than it", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  await run(varve.admin.createTopic({ name: "q", partitions: 1 }));
  const queue = varve.queue("q");
  await expect(run(queue.delete())).rejects.toThrow("may have other readers");
  await run(queue.ready());
  await run(varve.send("q", { value: "an order" }));
  await expect(run(queue.empty())).rejects.toThrow("pass force");
  await expect(run(queue.delete())).rejects.toThrow("may have other readers");
  expect(await run(Array.fromAsync(varve.consume("q", { from: "earliest", until: "end" })))).toHaveLength(1);
});

test("a queue object does not own a second topic that it reads, or a later topic of its name", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  const queue = varve.queue("q");
  await run(queue.ready());
  await run(varve.admin.createTopic({ name: "events", partitions: 1 }));
  await run(varve.admin.queues.create("q", { topics: ["events"] }));
  await expect(run(queue.empty())).rejects.toThrow("pass force");
  await run(varve.admin.deleteTopic("q"));
  const { topicId } = await run(varve.admin.createTopic({ name: "q", partitions: 1 }));
  await expect(run(queue.delete())).rejects.toThrow("may have other readers");
  await run(varve.admin.queues.configure("q", { set: { "share.own.topic.id": topicId } }));
  await run(queue.delete());
  await expect(run(varve.admin.describeTopic("q"))).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
});

test("deleting a queue keeps a dead-letter topic that another queue uses", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  await run(Promise.all([varve.queue("q").ready(), varve.queue("other", { deadLetter: "dlq.q" }).ready()]));
  await run(varve.queue("q").delete());
  expect(await run(varve.admin.describeTopic("dlq.q"))).toMatchObject({ name: "dlq.q" });
});

test("emptying a large queue stops its running jobs, and starts no others", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q");
  await world.run(queue.addBulk(Array.from({ length: 11_000 }, () => ({ name: "a" }))));
  const signals: AbortSignal[] = [];
  void queue.work(
    { a: (job) => signals.push(job.signal) && once(job.signal, "abort") },
    { concurrency: 3, prefetch: 0, ...quiet },
  );
  await world.cluster.pass(1_000);
  await world.run(queue.empty());
  await world.cluster.pass(3_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true]);
});

test("a handler that returns because of its timeout has failed", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { retry: { attempts: 1 } });
  void queue.work({ slow: (job) => once(job.signal, "abort") }, { timeoutMs: 500, onError() {} });
  const job = await world.run(queue.add("slow"));
  await expect(world.run(job.result())).rejects.toThrow("dead-lettered");
});
