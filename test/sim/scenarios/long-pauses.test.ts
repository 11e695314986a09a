// Groups, pipelines, queues and producers after a pause of weeks, with default settings.

import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

const weeksMs = 21 * 86_400_000;

async function pausedWorld(config = {}) {
  const world = await queueWorld({ config });
  const { varve, run, cluster } = world;
  const create = (name: string) =>
    run(varve.admin.createTopic({ name, partitions: 1, config: { "retention.ms": -1 } }));
  const send = (topic: string, value: string) => run(varve.send(topic, { value }));
  async function read(topics: string | string[] | RegExp, options = {}): Promise<string[]> {
    const values: string[] = [];
    const member = varve.run(topics, { group: "g", ...options }, (record) => values.push(record.text()));
    await run(member.ready());
    await cluster.pass(2_000);
    member.close();
    await run(member);
    return values;
  }
  await create("t");
  return { ...world, create, send, read };
}

test.each(["latest", "earliest"])("a group with from: %s resumes where it stopped weeks ago", async (from) => {
  await using world = await pausedWorld();
  await world.send("t", "before");
  await world.read("t", { from });
  await world.send("t", "during");
  await world.cluster.pass(weeksMs);
  expect((await world.run(world.varve.admin.describeHealth())).findings).toEqual([]);
  expect(await world.read("t", { from })).toEqual(["during"]);
});

test("an explicit offsets.retention.minutes expires an SDK group, even at the former default", async () => {
  await using world = await pausedWorld({ "offsets.retention.minutes": 10_080 });
  await world.read("t");
  await world.cluster.pass(weeksMs);
  expect(await world.run(world.varve.admin.groups.list())).toEqual([]);
});

test("a live group keeps the offsets of a topic that it has not read for weeks", async () => {
  await using world = await pausedWorld();
  await world.create("u");
  await world.read(["t", "u"]);
  await world.run(world.varve.run("u", { group: "g" }, () => {}).ready());
  await world.send("t", "during");
  await world.cluster.pass(weeksMs);
  expect(await world.read(["t", "u"])).toEqual(["during"]);
});

test("a group that was only seeked starts there weeks later", async () => {
  await using world = await pausedWorld();
  await world.run(world.varve.admin.groups.seek("g", "latest", { topics: ["t"] }));
  await world.send("t", "during");
  await world.cluster.pass(weeksMs);
  expect(await world.read("t")).toEqual(["during"]);
});

test("a group without offsets reads a matching topic that was created during its pause", async () => {
  await using world = await pausedWorld();
  await world.read(/^later/);
  await world.cluster.pass(weeksMs);
  await world.create("later");
  await world.send("later", "during");
  expect(await world.read(/^later/)).toEqual(["during"]);
});

test.each(["stopped", "idle"])("a pipeline that was %s for weeks copies each record once", async (state) => {
  await using world = await pausedWorld();
  const { varve, cluster, run } = world;
  await world.create("out");
  const start = () => varve.pipeline({ id: "p", from: "t" }, (record, tx) => tx.send("out", { value: record.text() }));
  const first = start();
  await run(first.ready());
  await world.send("t", "before");
  await cluster.pass(2_000);
  if (state === "stopped") first.close();
  await cluster.pass(weeksMs);
  await world.send("t", "after");
  if (state === "stopped") void start();
  await cluster.pass(5_000);
  expect(await world.read("out", { from: "earliest" })).toEqual(["before", "after"]);
  expect(world.warnings).toEqual([]);
});

test("a queue that was stopped for weeks runs only its unfinished jobs", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { jobs: { before: {}, during: {} } });
  const ran: string[] = [];
  const start = () => queue.work({ before: () => void ran.push("before"), during: () => void ran.push("during") });
  const first = start();
  await world.run((await world.run(queue.add("before"))).result());
  first.close();
  await world.run(first);
  await world.run(queue.add("during"));
  await world.cluster.pass(weeksMs);
  void start();
  await world.cluster.pass(5_000);
  expect(ran).toEqual(["before", "during"]);
});
