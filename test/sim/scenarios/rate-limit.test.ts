// A queue's rate limit, as SDK workers see it.

import { expect, test } from "vitest";
import { inJobWorld } from "./job-world.ts";

test("a worker that returns surplus jobs still gets the whole limit, and no more", () =>
  inJobWorld({ brokers: 3 }, async ({ cluster, varve, ran, run, work }) => {
    await run(varve.admin.queues.setRateLimit("g", { jobs: 4, intervalMs: 10_000 }));
    const jobs = Array.from({ length: 60 }, (_, at) => ({ value: "x", partition: at % 3 }));
    await run(varve.send("t", jobs));
    let tick = Promise.withResolvers<void>();
    await work(() => tick.promise, { concurrency: 1 });
    for (let elapsedMs = 0; elapsedMs < 29_000; elapsedMs += 500) {
      await cluster.pass(500);
      tick.resolve();
      tick = Promise.withResolvers();
    }
    tick.resolve();
    expect(ran).toHaveLength(12);
  }));

const hourMs = 3_600_000;
const backlog = (length: number) => Array.from({ length }, () => ({ value: "x", partition: 0 }));

test.each([0, 3_000])("prefetched jobs spend no permit when their return takes %i ms", (stallMs) =>
  inJobWorld({}, async ({ cluster, varve, ran, run, work }) => {
    await run(varve.send("t", backlog(200)));
    const handler = async () => {
      if (ran.length === 5 && stallMs > 0) cluster.pause(1, stallMs);
      if (ran.length % 5 === 0) await cluster.pass(400);
    };
    await work(handler, { concurrency: 1, rateLimit: { jobs: 50, intervalMs: hourMs } });
    await cluster.pass(30_000);
    expect(ran).toHaveLength(50);
    const { partitions } = await run(varve.admin.queues.describe("g"));
    expect(partitions.flatMap(({ status }) => status?.problems)).toMatchObject([
      { kind: "rate-limit", what: "jobs of queue g wait for its rate limit of 50 per 3600000 ms" },
    ]);
  }),
);

test("the permits that the last worker returns outlast a broker restart", () =>
  inJobWorld({}, async ({ cluster, varve, ran, run, work }) => {
    await run(varve.send("t", backlog(200)));
    const rateLimit = { jobs: 50, intervalMs: hourMs };
    const stop = await work(() => ran.length === 5 && cluster.pass(200), { concurrency: 1, rateLimit });
    await cluster.pass(100);
    await stop();
    expect(ran).toHaveLength(5);
    await cluster.pass(10_000);
    cluster.kill(1);
    await cluster.restart(1);
    await work();
    await cluster.pass(10_000);
    expect(ran).toHaveLength(50);
  }));

test("a long limit refills on time when the wall clock jumps", () =>
  inJobWorld({}, async ({ cluster, varve, run, work }) => {
    await run(varve.send("t", backlog(20)));
    const startMs = cluster.now();
    const minutes: number[] = [];
    await work(() => minutes.push(Math.floor((cluster.now() - startMs) / 60_000)), {
      rateLimit: { jobs: 2, intervalMs: hourMs },
    });
    await cluster.pass(2.5 * hourMs);
    expect(minutes).toEqual([0, 0, 60, 60, 120, 120]);
  }));
