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
