// Flows: trees of jobs in which each parent runs after its children.

import { expect, test } from "vitest";
import { z } from "zod";
import { queueWorld } from "./queue-world.ts";

const jobs = {
  leaf: { data: z.number(), result: z.number() },
  sum: { result: z.number() },
};
const leaf = (data: number) => ({ name: "leaf", data }) as const;

/** A leaf fails while `broken` has its number. */
async function flowWorld(options = {}) {
  const world = await queueWorld(options);
  const queue = world.varve.queue("q", { jobs, retry: { attempts: 1 } });
  const broken = new Set<number>();
  const ran: string[] = [];
  const handlers = {
    leaf: ({ data }) => (ran.push(`leaf ${data}`) && broken.has(data) ? Promise.reject(new Error(`no ${data}`)) : data),
    async sum(job) {
      ran.push("sum");
      return (await job.children()).reduce((sum, { result = 0 }) => sum + result, 0);
    },
  };
  return { ...world, queue, broken, ran, work: () => queue.work(handlers, { onError() {} }) };
}

test("parents hold no slot while they wait, and get their children's results", async () => {
  await using world = await flowWorld();
  world.work();
  const nested = { name: "sum", children: [leaf(1), { name: "sum", children: [leaf(2), leaf(3)] }] } as const;
  const flows = await world.run(
    Promise.all([world.queue.addFlow(nested), world.queue.addFlow({ name: "sum", children: [leaf(7)] })]),
  );
  expect(await world.run(Promise.all(flows.map((flow) => flow.result())))).toEqual([6, 7]);
  expect(await world.run(flows[0].children[1]!.result())).toBe(5);
  expect(world.warnings).toEqual([]);
});

test("a parent waits for a failed child beyond the retention of results, and finishes once it is retried", async () => {
  await using world = await flowWorld({ brokers: 3 });
  world.broken.add(2);
  world.work();
  const flow = await world.run(world.queue.addFlow({ name: "sum", children: [leaf(1), leaf(2)] }));
  await world.cluster.pass(1_000);
  await world.failOver();
  await world.run(
    world.varve.admin.queues.configure("q", {
      set: { "share.result.retention.ms": 1_000, "share.deduplication.window.ms": 0 },
    }),
  );
  await world.cluster.pass(140_000);
  expect(await world.run(world.queue.flow(flow.children[1]!.position))).toMatchObject({
    name: "sum",
    status: { state: "blocked" },
    children: [{ status: { state: "accepted" } }, { status: { state: "deadLettered" } }],
  });
  const { partitions } = await world.run(world.queue.describe());
  expect(partitions[0]!.status!.problems).toMatchObject([
    { kind: "failed-children", what: 'in queue q, job "sum" at q-0 offset 0 waits for a child that has failed' },
  ]);
  world.broken.clear();
  await world.run(flow.children[1]!.retry());
  expect(await world.run(flow.result())).toBe(3);
});

test("with fail, a child's failure fails its ancestors, and a redrive runs them in order", async () => {
  await using world = await flowWorld();
  world.broken.add(2);
  const worker = world.work();
  const inner = { name: "sum", onChildFailure: "fail", children: [leaf(2)] } as const;
  const flow = await world.run(
    world.queue.addFlow({ name: "sum", onChildFailure: "fail", children: [leaf(1), inner] }),
  );
  await expect(world.run(flow.result())).rejects.toThrow(
    /its child at offset 2 failed: its child at offset 3 failed: no 2/,
  );
  expect(world.ran).toEqual(["leaf 1", "leaf 2"]);
  worker.close();
  await world.run(worker);
  world.broken.clear();
  await world.run(world.queue.redrive());
  world.work();
  expect(await world.run(flow.result())).toBe(3);
  expect(world.ran.slice(2)).toEqual(["leaf 2", "sum", "sum"]);
});

test("with continue, the parent runs without its failed child", async () => {
  await using world = await flowWorld();
  world.broken.add(2);
  world.work();
  const flow = await world.run(
    world.queue.addFlow({ name: "sum", onChildFailure: "continue", children: [leaf(1), leaf(2)] }),
  );
  expect(await world.run(flow.result())).toBe(1);
});

test("cancelling a child fails its parent, and cancelling a parent cancels its descendants", async () => {
  await using world = await flowWorld();
  const tree = { name: "sum", children: [{ name: "sum", children: [leaf(1)] }] } as const;
  const first = await world.run(world.queue.addFlow({ name: "sum", children: [leaf(1)] }));
  await world.run(first.children[0]!.cancel());
  await expect(world.run(first.result())).rejects.toThrow("its child at offset 1 was cancelled");
  await world.run((await world.run(world.queue.addFlow(tree))).cancel());
  expect(await world.run(world.queue.counts())).toMatchObject({ depth: 0, cancelled: 4 });
});

test("a flow with a known id is dropped as a whole", async () => {
  await using world = await flowWorld();
  const add = (data: number) => world.run(world.queue.addFlow({ name: "sum", id: "a", children: [leaf(data)] }));
  const [first, second] = [await add(1), await add(2)];
  expect([first.outcome, second.outcome]).toEqual(["added", "dropped"]);
  world.work();
  expect(await world.run(second.result())).toBe(1);
  expect(world.ran).toEqual(["leaf 1", "sum"]);
});

test("flows of the largest size run, also where reads end inside one", async () => {
  await using world = await flowWorld();
  const wide = { name: "sum", children: Array.from({ length: 999 }, () => leaf(1)) } as const;
  const flows = await world.run(Promise.all(Array.from({ length: 3 }, () => world.queue.addFlow(wide))));
  world.work();
  expect(await world.run(Promise.all(flows.map((flow) => flow.result())))).toEqual([999, 999, 999]);
});

test("a parent whose children were not copied with it is dead-lettered", async () => {
  await using world = await flowWorld();
  await world.run(world.queue.ready());
  await world.run(
    world.varve.send("q", { value: null, headers: { "varve.job.name": "sum", "varve.flow": "0/2;;wait;1" } }),
  );
  world.work();
  await world.cluster.pass(1_000);
  expect((await world.run(world.queue.deadLetters())).jobs).toMatchObject([
    { error: "its child at offset 1 is missing" },
  ]);
});

test("a cycle, an invalid child or a flow past its size is rejected, and adds nothing", async () => {
  await using world = await flowWorld();
  const queue = world.varve.queue("q");
  const cycle = { name: "a", children: [] };
  cycle.children.push({ name: "b", children: [cycle] });
  const cases = [
    [cycle, "has a cycle"],
    [{ name: "a", children: Array(1_000).fill({ name: "b" }) }, "at most 1000 jobs"],
    [{ name: "a", children: Array(11).fill({ name: "b", data: "x".repeat(100_000) }) }, "the limit is 1000000"],
    [{ name: "a", children: [{ name: "b", id: "x" }] }, "has no option id"],
    [{ name: "a", children: [{ name: "b", priority: 0.5 }] }, "priority is 0.5"],
    [{ name: "a", onChildFailure: "ignore" }, "onChildFailure"],
  ];
  for (const [flow, cause] of cases) await expect(world.run(queue.addFlow(flow))).rejects.toThrow(cause);
  expect(await world.run(queue.counts())).toMatchObject({ depth: 0 });
});

test("a parent that fails is redriven after a child that failed later", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { retry: { attempts: 1 } });
  const ran: unknown[] = [];
  let isDown = true;
  const child = async ({ data }) => {
    await world.sleep(data);
    if (isDown) throw new Error("down");
    ran.push(data);
  };
  void queue.work({ child, parent: () => ran.push("parent") }, { concurrency: 3, onError() {} });
  await world.run(
    queue.addFlow({
      name: "parent",
      onChildFailure: "fail",
      children: [0, 2_000].map((data) => ({ name: "child", data })),
    }),
  );
  await world.cluster.pass(5_000);
  isDown = false;
  await world.run(queue.redrive());
  await world.cluster.pass(5_000);
  expect(ran).toEqual([0, 2_000, "parent"]);
});

test("retrying a failed parent first retries the dead letters that it needs, and no others", async () => {
  await using world = await flowWorld();
  for (const data of [1, 2, 3]) world.broken.add(data);
  world.work();
  const failing = { name: "sum", onChildFailure: "fail", children: [leaf(2)] } as const;
  const lenient = { name: "sum", onChildFailure: "continue", children: [leaf(3), leaf(4)] } as const;
  const add = (...children: (typeof failing | typeof lenient)[]) =>
    world.run(world.queue.addFlow({ name: "sum", onChildFailure: "fail", children }));
  const flow = await add(failing, lenient);
  await add(failing);
  await world.cluster.pass(1_000);
  world.broken.clear();
  world.ran.length = 0;
  expect(await world.run(flow.retry())).toMatchObject({ outcome: "redriven" });
  expect(await world.run(flow.result())).toBe(6);
  expect(world.ran).toEqual(["leaf 2", "sum", "sum"]);
  expect((await world.run(world.queue.deadLetters())).jobs).toHaveLength(4);
});

test("jobs and flows are stored in call order, whatever their options", async () => {
  await using world = await flowWorld();
  const { queue } = world;
  await world.run(queue.add("leaf", 0));
  const flow = (options) => queue.addFlow({ name: "sum", children: [leaf(1)], ...options });
  const calls = [flow({}), queue.add("leaf", 2), flow({ delayMs: 5 }), queue.add("leaf", 3), flow({})];
  const added = await world.run(Promise.all(calls));
  expect(added.map(({ position }) => position.offset)).toEqual([1, 3, 4, 6, 7]);
});

test("a flow that its topic rejects fails only its own call", async () => {
  await using world = await flowWorld();
  const { queue, varve, run } = world;
  await run(varve.admin.createTopic({ name: "q", partitions: 1, config: { "max.message.bytes": 2_000 } }));
  const flow = (size) => queue.addFlow({ name: "sum", children: Array(size).fill(leaf(1)) });
  const outcomes = await run(Promise.allSettled([flow(2), flow(200), flow(2)]));
  expect(outcomes.map(({ reason }) => reason?.code)).toEqual([undefined, "MESSAGE_TOO_LARGE", undefined]);
  await run(varve.close());
});

test("the copy of a redriven job from another topic belongs to no flow, although its origin's offset has one", async () => {
  await using world = await flowWorld();
  const flow = await world.run(world.queue.addFlow({ name: "sum", children: [leaf(1)] }));
  const { topic, partition, offset } = flow.children[0]!.position;
  const records = await world.run(Array.fromAsync(world.varve.consume(topic, { from: "earliest", until: "end" })));
  const child = records.find((record) => record.offset === offset)!;
  const { topicId } = await world.run(world.varve.admin.createTopic({ name: "other", partitions: 1 }));
  const headers = [
    ...child.headers.map(({ key, value }) => [key, value]),
    ["varve.job.origin", `${topicId} 0 ${offset}`],
  ];
  const copy = await world.run(world.varve.send(topic, { partition, value: child.value, headers }));
  expect(await world.run(world.queue.flow({ topic, partition, offset: copy.offset }))).toBeUndefined();
});
