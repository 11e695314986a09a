// `admin.queues` against three brokers in virtual time.

import type { QueueAdmin, Varve } from "@varve/client";
import { expect, test } from "vitest";
import { startCluster, type TestCluster } from "../src/index.ts";

const config = { "offsets.topic.num.partitions": 2, "share.coordinator.state.topic.num.partitions": 2 };

/** The queue "mailer" has read the topic "mail", and its dead letters go to "dead". */
async function startQueue(cluster: TestCluster): Promise<Varve> {
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopics(["mail", "dead", "other"].map((name) => ({ name, partitions: 3 }))));
  const worker = varve.work("mail", { group: "mailer", deadLetter: "dead" }, () => {});
  await cluster.pass(3_000);
  await cluster.run(Promise.resolve(worker.close()));
  await cluster.pass(1_000);
  return varve;
}

function deadLetter(value: string, origin: { group?: string; topic?: string; partition?: number } = {}) {
  const { group = "mailer", topic = "mail", partition = 0 } = origin;
  const added = {
    "varve.dlq.group": group,
    "varve.dlq.topic": topic,
    "varve.dlq.partition": String(partition),
    "varve.deliver.at": "1",
  };
  return { value, partition, headers: { trace: "t", ...added } };
}

async function recordsOf(varve: Varve, topic: string) {
  const records = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end", includeRedriven: true }))
    records.push(record);
  return records;
}

test("an interrupted redrive resumes without losing a job, and leaves other groups' dead letters", async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", config });
  const varve = await startQueue(cluster);
  const values = Array.from({ length: 90 }, (_, at) => String(at).padEnd(40_000));
  await cluster.run(
    varve.send(
      "dead",
      values.map((value, at) => deadLetter(value, { partition: at % 3 })),
    ),
  );
  await cluster.run(varve.send("dead", [deadLetter("foreign", { group: "sms" }), { value: "no headers" }]));
  const pending = async () => (await cluster.run(varve.admin.queues.redrive("mailer", { dryRun: true }))).redriven;
  expect(await pending()).toBe(90);

  for (let afterMs = 1; (await pending()) === 90; afterMs *= 1.3) {
    const kill = new AbortController();
    varve.raw.ports.clock.setTimer(afterMs, () => kill.abort());
    await cluster.run(varve.admin.queues.redrive("mailer", { signal: kill.signal }).catch(() => {}));
  }
  expect(await pending()).toBeGreaterThan(0);
  cluster.kill(2);
  await cluster.run(varve.admin.queues.redrive("mailer"));
  expect(await pending()).toBe(0);

  const jobs = await cluster.run(recordsOf(varve, "mail"));
  expect(new Set(jobs.map((job) => `${job.partition}:${job.text().trim()}`))).toEqual(
    new Set(values.map((_, at) => `${at % 3}:${at}`)),
  );
  expect(jobs[0]!.headers.map(({ key }) => key)).toEqual(["trace", "varve.queue.group", "varve.queue.scope"]);
});

test("a redrive ends although its jobs fail again, and writes to no topic that the queue does not read", async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", config });
  const varve = await startQueue(cluster);
  const { queues } = varve.admin;
  await cluster.run(varve.send("dead", [deadLetter("a"), deadLetter("forged", { topic: "other" }), deadLetter("b")]));
  await expect(cluster.run(queues.redrive("mailer"))).rejects.toThrow(
    /offset 1 of dead-0 came from topic "other".*skipOrphans/,
  );
  expect(await cluster.run(queues.redrive("mailer", { skipOrphans: true }))).toMatchObject({
    redriven: 1,
    orphans: 1,
    more: false,
  });
  expect(await cluster.run(recordsOf(varve, "other"))).toEqual([]);

  void varve.work("mail", { group: "mailer", retry: { attempts: 1 }, onError() {} }, () =>
    Promise.reject(new Error("again")),
  );
  await cluster.pass(3_000);
  expect(await cluster.run(queues.redrive("mailer"))).toMatchObject({ redriven: 2 });
  await cluster.pass(3_000);
  expect(await cluster.run(queues.peek("mailer", { deadLetters: true }))).toMatchObject([
    { error: "again" },
    { error: "again" },
  ]);
});

test("a redrive puts back a job that fits its topic only when it is compressed", async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", config });
  const varve = await startQueue(cluster);
  const value = Array.from({ length: 100_000 }, (_, at) => `row ${at} of many`).join();
  await cluster.run(varve.producer({ compression: "gzip", batchBytesMax: 4_000_000 }).send("mail", { value }));
  void varve.work("mail", { group: "mailer", deadLetter: "dlq.mailer" }, (job) => job.reject("no"));
  await cluster.pass(3_000);
  expect(await cluster.run(varve.admin.queues.redrive("mailer"))).toMatchObject({ redriven: 1 });
  expect((await cluster.run(recordsOf(varve, "mail"))).map((record) => record.text() === value)).toEqual([true, true]);
});

test("peek finds delayed jobs among finished ones, and purge keeps to its scope", async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual", config });
  const varve = await startQueue(cluster);
  const { queues } = varve.admin;
  void varve.work("mail", { group: "mailer" }, () => {});
  for (const [at, partition] of [0, 0, 2].entries()) {
    await cluster.run(varve.send("mail", { value: `late ${at}`, partition }, { delayMs: 3_600_000 }));
    await cluster.run(varve.send("mail", Array(30).fill({ value: "x".repeat(50_000), partition })));
  }
  await cluster.pass(3_000);
  const peek = async (options = {}) =>
    (await cluster.run(queues.peek("mailer", options))).map(({ record, state }) => `${record.text()} ${state}`);
  expect(await peek()).toEqual(["late 0 delayed", "late 1 delayed", "late 2 delayed"]);
  expect(await peek({ limit: 1, partitions: [2] })).toEqual(["late 2 delayed"]);

  await expect(queues.purge("mailer", { partition: 0 } as never)).rejects.toThrow(
    "queues.purge has no option partition",
  );
  expect(await cluster.run(queues.purge("mailer", { partitions: [0] }))).toEqual([
    { topic: "mail", partition: 0, startOffset: 62 },
  ]);
  expect(await peek()).toEqual(["late 2 delayed"]);
  await expect(cluster.run(queues.delete("mailer"))).rejects.toMatchObject({
    code: "NON_EMPTY_GROUP",
    outcome: "refused",
  });
  expect(await cluster.run(queues.list())).toEqual([{ groupId: "mailer", memberCount: 1 }]);
});

test("after the queue topic is deleted, a queue runs every stored job again, unless it starts at the end", async () => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", config });
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopic({ name: "mail", partitions: 1 }));
  async function work(): Promise<string[]> {
    const values: string[] = [];
    const worker = varve.work("mail", { group: "mailer" }, (job) => void values.push(job.text()!));
    await cluster.pass(5_000);
    await cluster.run(Promise.resolve(worker.close()));
    return values;
  }
  await cluster.run(varve.send("mail", { value: "finished" }));
  expect(await work()).toEqual(["finished"]);
  await cluster.run(varve.admin.queues.pause("mailer"));
  await cluster.run(varve.send("mail", { value: "waiting" }));

  await cluster.run(varve.admin.deleteTopic("__share_group_state"));
  expect(await cluster.run(varve.admin.queues.list())).toEqual([]);
  expect(await work()).toEqual(["finished", "waiting"]);

  await cluster.run(varve.admin.deleteTopic("__share_group_state"));
  await cluster.run(varve.admin.queues.create("mailer", { topics: "mail", from: "latest" }));
  await cluster.run(varve.send("mail", { value: "new" }));
  expect(await work()).toEqual(["new"]);
});

test.each<[string, (queues: QueueAdmin) => Promise<unknown>]>([
  ["a purge", (queues: Queues) => queues.purge("q")],
  ["a purge by state", (queues: Queues) => queues.purge("q", { states: ["ready"] })],
  ["emptying", (queues: Queues) => queues.empty("q", { force: true })],
])("%s drops the jobs in a queue object's recreated topic", async (_, drop) => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", config });
  const varve = await cluster.connect();
  const { admin } = varve;
  await cluster.run(varve.queue("q").ready());
  await cluster.run(admin.deleteTopic("q"));
  await cluster.run(admin.createTopic({ name: "q", partitions: 1 }));
  await cluster.run(varve.send("q", { value: "old" }));
  await expect(cluster.run(admin.queues.empty("q"))).rejects.toThrow("pass force");
  await cluster.run(drop(admin.queues));
  const queue = await cluster.run(admin.queues.describe("q"));
  expect(queue).toMatchObject({ partitions: [{ status: { startOffset: 1 } }], counts: { depth: 0 } });
});

type Queues = import("@varve/client").Varve["admin"]["queues"];

test.each([
  ["a purge", (queues: Queues) => queues.purge("q")],
  ["a purge by state", (queues: Queues) => queues.purge("q", { states: ["ready"] })],
  ["emptying", (queues: Queues) => queues.empty("q", { force: true })],
])("%s drops the jobs in one recreated topic of a queue that has several", async (_, drop) => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", config });
  const varve = await cluster.connect();
  const { admin } = varve;
  const topics = ["kept", "renewed", "gone"];
  const scenario = async () => {
    for (const name of topics) await admin.createTopic({ name, partitions: 1 });
    await admin.queues.create("q", { topics });
    await admin.deleteTopics(["renewed", "gone"]);
    await admin.createTopic({ name: "renewed", partitions: 1 });
    for (const topic of ["kept", "renewed"]) await varve.send(topic, { value: "old" });
    await drop(admin.queues);
    const queue = await admin.queues.describe("q");
    expect(queue).toMatchObject({ counts: { depth: 0 }, deletedTopics: ["gone"] });
    expect(queue.partitions).toMatchObject(["kept", "renewed"].map((topic) => ({ topic, status: { startOffset: 1 } })));
    const values: string[] = [];
    for await (const record of varve.consume("renewed", { from: "earliest", until: "end" })) values.push(record.text());
    expect(values).toEqual(["old"]);
    await admin.queues.delete("q");
    expect(await admin.queues.list()).toEqual([]);
  };
  await cluster.run(scenario());
});

test("a purge warns once its queue has more deleted topics than it remembers", async () => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", config });
  const warnings: string[] = [];
  const { admin } = await cluster.connect({ onWarning: (warning) => warnings.push(String(warning)) });
  const topics = Array.from({ length: 18 }, (_, at) => `t${at}`);
  await cluster.run(admin.createTopics(topics.map((name) => ({ name, partitions: 1 }))));
  await cluster.run(admin.queues.create("q", { topics }));
  await cluster.run(admin.deleteTopics(topics.slice(1)));
  expect(await cluster.run(admin.queues.purge("q"))).toMatchObject([{ topic: "t0" }]);
  expect(warnings).toEqual([expect.stringContaining("a deleted topic whose name it does not know")]);
});
