// With default settings, no command or option makes a queue lose or repeat jobs by surprise.

import { defineQueue } from "@varve/client";
import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

const dayMs = 86_400_000;
const deadLetterKey = "errors.deadletterqueue.topic.name";
const jobs = { receipt: {}, ship: {} };
type World = Awaited<ReturnType<typeof queueWorld>>;

async function runFor(world: World, worker: { close(): void; ready(): Promise<void> } & PromiseLike<void>) {
  await world.run(worker.ready());
  await world.cluster.pass(3_000);
  worker.close();
  await world.run(Promise.resolve(worker));
}

test.each(["delete", "prune"])("a queue object's finished and cancelled jobs do not run after a %s", async (call) => {
  await using world = await queueWorld({ brokers: 3 });
  const { varve, run } = world;
  const queue = varve.queue("q", { jobs });
  const ran: string[] = [];
  const handlers = { receipt: () => void ran.push("receipt"), ship: () => void ran.push("ship") };
  await run(queue.add("receipt"));
  await runFor(world, queue.work(handlers));
  await run((await run(queue.add("receipt"))).cancel());
  await world.cluster.pass(600_000);
  await run(
    call === "delete" ? varve.admin.queues.delete("q") : varve.admin.queues.prune({ idleMs: 0 }).then(() => {}),
  );
  expect(await run(varve.admin.queues.list())).toEqual([]);
  await run(queue.add("ship"));
  await runFor(world, (await world.connect()).queue("q", { jobs }).work(handlers));
  expect(ran).toEqual(["receipt", "ship"]);
  expect(world.warnings).toEqual([]);
});

test("a deleted queue's start skips no job that has replaced a lost tail", async () => {
  await using world = await queueWorld({ brokers: 3 });
  const { varve, run } = world;
  const queue = varve.queue("q", { jobs });
  await run(queue.add("receipt"));
  await run(varve.admin.queues.delete("q"));
  // As after a forced promotion, the setting is ahead of the log, whose next records have a later epoch.
  await run(varve.admin.alterConfigs("q", { set: { "queue.start.offset": 3 } }));
  const { leader, replicas } = (await run(varve.admin.describeTopic("q"))).partitions[0]!;
  await run(
    varve.admin.reassignPartitions([{ topic: "q", partition: 0, replicas: replicas.filter((id) => id !== leader) }]),
  );
  await world.cluster.pass(30_000);
  const definition = defineQueue("q", { jobs });
  for (let count = 0; count < 3; count++) await run(varve.send("q", await definition.encode("ship")));
  const ran: string[] = [];
  const handlers = { receipt: () => void ran.push("receipt"), ship: () => void ran.push("ship") };
  await runFor(world, (await world.connect()).queue("q", { jobs }).work(handlers));
  expect(ran).toEqual(["ship", "ship", "ship"]);
});

test("a deleted work queue starts at the oldest record again", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  await run(varve.admin.createTopic({ name: "q" }));
  await run(varve.send("q", { value: "job" }));
  const ran: string[] = [];
  for (let round = 0; round < 2; round++) {
    await runFor(
      world,
      varve.work("q", { group: "q" }, (job) => void ran.push(job.text())),
    );
    await run(varve.admin.queues.delete("q"));
  }
  expect(ran).toEqual(["job", "job"]);
});

test("an orderBy that a release adds to a declared policy applies, and the old release does not undo it", async () => {
  await using world = await queueWorld();
  const older = () => world.varve.queue("q", { jobs, retry: { attempts: 3 } });
  await world.run(older().addBulk(Array.from({ length: 8 }, () => ({ name: "ship", key: "k" }) as const)));
  const running = { now: 0, most: 0 };
  const ship = async () => {
    running.most = Math.max(running.most, ++running.now);
    await world.sleep(100);
    running.now -= 1;
  };
  const newer = (await world.connect()).queue("q", { jobs, retry: { attempts: 3 }, orderBy: "key" });
  await runFor(world, newer.work({ ship, receipt() {} }, { concurrency: 8 }));
  expect(running.most).toBe(1);
  await runFor(world, older().work({ ship, receipt() {} }));
  expect(await world.run(world.varve.admin.queues.config("q"))).toMatchObject({ "share.order": "key" });
  expect(world.warnings).toEqual([]);
});

test.each(["the same", "another"])("an add fails if %s client has used its id for another name", async (who) => {
  await using world = await queueWorld();
  const first = world.varve.queue("q", { jobs });
  const second = who === "another" ? (await world.connect()).queue("q", { jobs }) : first;
  await world.run(first.add("receipt", undefined, { id: "42" }));
  await expect(world.run(second.add("ship", undefined, { id: "42" }))).rejects.toMatchObject({
    code: "DUPLICATE_RESOURCE",
    message: expect.stringContaining('a job named receipt has its id "42"'),
  });
  expect(await world.run(second.add("receipt", undefined, { id: "42" }))).toMatchObject({ outcome: "dropped" });
  expect(world.warnings).toEqual([]);
});

test("a transaction fails if it gives one id to jobs of two names", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { jobs });
  const addBoth = (second: keyof typeof jobs) =>
    world.run(
      world.varve.transaction(async (tx) => {
        await queue.add("receipt", undefined, { id: "42", tx });
        await queue.add(second, undefined, { id: "42", tx });
      }),
    );
  await expect(addBoth("ship")).rejects.toMatchObject({
    code: "DUPLICATE_RESOURCE",
    message: expect.stringContaining('a job named receipt has its id "42"'),
  });
  await addBoth("receipt");
  expect(world.warnings).toEqual([]);
});

test("an operator's value holds across a worker's restart, until it is unset", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  const { queues } = varve.admin;
  await run(varve.admin.createTopic({ name: "t" }));
  const restart = (lockMs: number) =>
    runFor(
      world,
      varve.work("t", { group: "g", rateLimit: { jobs: 100 }, lockMs }, () => {}),
    );
  await restart(1_000);
  await run(queues.configure("g", { set: { "share.rate.limit.jobs": 5 } }));
  await restart(2_000);
  expect(await run(queues.config("g"))).toMatchObject({
    "share.rate.limit.jobs": "5",
    "share.record.lock.duration.ms": "2000",
  });
  expect(world.warnings).toEqual([
    expect.stringContaining("keeps what an operator has set (rateLimit.jobs is 5, not 100)"),
  ]);
  await run(queues.configure("g", { unset: ["share.rate.limit.jobs"] }));
  await restart(2_000);
  const config = await run(queues.config("g"));
  expect(config["share.rate.limit.jobs"]).toBe("100");
  expect(config["share.pinned"]).toBeUndefined();
});

test("undoing an operator's values leaves a queue its backoff, its dead letters and its finished jobs", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  const { queues } = varve.admin;
  await run(varve.queue("q", { jobs }).ready());
  await run(varve.admin.createTopic({ name: "t" }));
  await runFor(
    world,
    varve.work("t", { group: "g" }, () => {}),
  );
  const set = { "share.retry.backoff.ms": 30_000, "share.history.jobs": 5, [deadLetterKey]: "elsewhere" };
  for (const name of ["q", "g"]) {
    const before = await run(queues.config(name));
    await run(queues.configure(name, { set }));
    await run(queues.configure(name, { unset: Object.keys(set) }));
    expect(await run(queues.config(name))).toEqual(before);
    expect(before).toMatchObject({ "share.retry.backoff.ms": "1000", [deadLetterKey]: `dlq.${name}` });
  }

  // A share group of Kafka clients has Kafka's defaults.
  await run(queues.configure("kafka", { set: { [deadLetterKey]: "elsewhere" } }));
  await run(queues.configure("kafka", { unset: [deadLetterKey] }));
  expect(await run(queues.config("kafka"))).toEqual({});
});

test.each(["q", "compacted"])("the broker rejects the dead-letter topic %s, which would lose jobs", async (name) => {
  await using world = await queueWorld();
  const { varve, run } = world;
  await run(varve.admin.createTopic({ name: "compacted", config: { "cleanup.policy": "compact" } }));
  await run(varve.queue("q", { jobs }).ready());
  const change = varve.admin.queues.configure("q", { set: { [deadLetterKey]: name } });
  await expect(run(change)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
});

test("failed jobs wait if a queue starts to read its own dead-letter topic", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  await run(varve.admin.queues.configure("g", { set: { [deadLetterKey]: "t" } }));
  await run(varve.send("t", { value: "job" }));
  await runFor(
    world,
    varve.work("t", { group: "g", retry: { attempts: 1 }, onError() {} }, () => Promise.reject(new Error("no"))),
  );
  await run(varve.admin.queues.configure("g", { set: { [deadLetterKey]: "letters" } }));
  await world.cluster.pass(5_000);
  expect((await run(varve.admin.queues.deadLetters("g"))).jobs).toHaveLength(1);
});

test("a job waits at the end of a loop of dead-letter topics, until a topic outside the loop is set", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  for (const name of ["a", "b"]) await run(varve.admin.createTopic({ name }));
  const fail = (topic: string, deadLetter: string) =>
    varve.work(topic, { group: topic, deadLetter, retry: { attempts: 1 }, onError() {} }, () =>
      Promise.reject(new Error("no")),
    );
  await run(varve.send("a", { value: "job" }));
  const other = fail("b", "a");
  await run(other.ready());
  await runFor(world, fail("a", "b"));
  await runFor(world, other);
  expect(await run(varve.admin.listOffsets("b", "latest"))).toMatchObject([{ offset: 4 }]);
  await run(varve.admin.queues.configure("a", { set: { [deadLetterKey]: "letters" } }));
  await world.cluster.pass(5_000);
  expect((await run(varve.admin.queues.deadLetters("a"))).jobs).toHaveLength(1);
});

async function lettersWorld(kind: string, config = {}) {
  const world = await queueWorld({ brokers: kind === "run" ? 3 : 1 });
  const { varve, run } = world;
  await run(varve.admin.createTopic({ name: "t" }));
  await run(varve.admin.createTopic({ name: "letters", partitions: 1, config }));
  const options = { from: "earliest", deadLetter: "letters", retry: { attempts: 1 }, onError() {} } as const;
  const start = (group: string, handler: () => unknown) =>
    kind === "run"
      ? varve.run("t", { group, ...options }, handler)
      : varve.work("t", { group, ...options }, handler as () => void);
  await run(varve.send("t", { value: "job" }));
  await runFor(
    world,
    start("g", () => Promise.reject(new Error("no"))),
  );
  await runFor(
    world,
    start("faultless", () => {}),
  );
  const logStart = async () => (await run(varve.admin.listOffsets("letters", "earliest")))[0]!.offset;
  return { ...world, logStart };
}

test.each(["work", "run"])("inherited retention keeps the dead letters of %s until they are settled", async (kind) => {
  await using world = await lettersWorld(kind);
  await world.cluster.pass(16 * dayMs);
  expect(await world.logStart()).toBe(0);
  await world.run(world.varve.admin.queues.discard("g", "all"));
  await world.cluster.pass(dayMs);
  expect(await world.logStart()).toBe(1);
});

test("a retention.ms that is set on a dead-letter topic deletes outstanding letters", async () => {
  await using world = await lettersWorld("work", { "retention.ms": 7 * dayMs });
  await world.cluster.pass(16 * dayMs);
  expect(await world.logStart()).toBe(1);
});
