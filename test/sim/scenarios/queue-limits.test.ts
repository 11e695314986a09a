// The limits that the broker enforces for all workers of a queue object.

import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

/** Two workers, each with more slots than any limit, and the most jobs that ran at once per key and in all. */
async function limitedWorld(policy, durationMs: number, brokers = 1) {
  const world = await queueWorld({ brokers });
  const queue = world.varve.queue("q", policy);
  const running = new Map<string, number>();
  const peaks: Record<string, number> = {};
  const startsMs: Record<string, number[]> = {};
  const step = (names: string[], change: number) => {
    for (const name of names) {
      running.set(name, (running.get(name) ?? 0) + change);
      peaks[name] = Math.max(peaks[name] ?? 0, running.get(name)!);
    }
  };
  const call = async (job) => {
    const key = job.raw.keyText();
    startsMs[key] = [...(startsMs[key] ?? []), world.nowMs()];
    step(["all", key], 1);
    await world.sleep(durationMs);
    step(["all", key], -1);
  };
  for (const client of [world.varve, await world.connect()])
    await world.run(client.queue("q", policy).work({ call }, { concurrency: 8 }).ready());
  const add = (key: string, count: number) =>
    world.run(queue.addBulk(Array.from({ length: count }, () => ({ name: "call", key }))));
  return { ...world, queue, peaks, startsMs, add };
}

test("a queue's concurrency holds for all workers, and across a failover", async () => {
  await using world = await limitedWorld({ concurrency: 3 }, 2_000, 3);
  await world.add("a", 30);
  await world.cluster.pass(3_000);
  await world.failOver();
  await world.cluster.pass(60_000);
  expect(world.peaks.all).toBe(3);
  expect(await world.run(world.queue.counts())).toMatchObject({ accepted: 30 });
});

test("a busy key uses its concurrency, and does not hold up the others", async () => {
  await using world = await limitedWorld({ perKey: { concurrency: 2 } }, 1_000);
  await world.add("busy", 5_000);
  await world.add("quiet", 3);
  await world.cluster.pass(2_500);
  expect(world.peaks).toEqual({ all: 4, busy: 2, quiet: 2 });
  expect(world.startsMs.quiet).toHaveLength(3);
  expect(world.startsMs.busy).toHaveLength(6);
});

test("a key's rate holds in every window, and across a failover", async () => {
  await using world = await limitedWorld({ perKey: { rateLimit: { jobs: 2, intervalMs: 60_000 } } }, 10, 3);
  await world.add("a", 5);
  await world.cluster.pass(1_000);
  await world.failOver();
  await world.add("b", 1);
  await world.cluster.pass(1_000);
  expect(world.startsMs).toMatchObject({ a: { length: 2 }, b: { length: 1 } });
  await world.cluster.pass(110_000);
  const { a } = world.startsMs;
  expect(a!.map((atMs) => Math.round((atMs - a![0]!) / 1_000))).toEqual([0, 0, 60, 60, 120]);
});

test("raising a limit frees the jobs that wait for it", async () => {
  await using world = await limitedWorld({ perKey: { rateLimit: { jobs: 1, intervalMs: 3_600_000 } } }, 10);
  await world.add("a", 4);
  await world.cluster.pass(1_000);
  expect(await world.run(world.queue.counts())).toMatchObject({ accepted: 1, blocked: 3 });
  await world.run(world.varve.queue("q", { perKey: { rateLimit: { jobs: 3, intervalMs: 3_600_000 } } }).update());
  await world.cluster.pass(1_000);
  expect(await world.run(world.queue.counts())).toMatchObject({ accepted: 3, blocked: 1 });
});

test("order and rate per key hold together between workers that handle different names", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", {
    jobs: { x: {}, y: {} },
    orderBy: "key",
    perKey: { rateLimit: { jobs: 1, intervalMs: 5_000 } },
  });
  const ran: unknown[] = [];
  for (const name of ["x", "y"]) void queue.work({ [name]: (job) => ran.push(job.data) });
  await world.run(queue.addBulk(["x", "x", "y", "x", "y", "y"].map((name, data) => ({ name, data, key: "k" }))));
  await world.cluster.pass(30_000);
  expect(ran).toEqual([0, 1, 2, 3, 4, 5]);
});
