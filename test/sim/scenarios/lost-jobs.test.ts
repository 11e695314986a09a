// Jobs that were locked for a live worker, which never received them, do not wait for their locks.

import { expect, test } from "vitest";
import { inJobWorld, type JobWorld } from "./job-world.ts";

/** Sends keyed jobs all the while. @returns how long the slowest one waited, and the jobs that ran more than once. */
async function underLoad({ cluster, varve, run, work, ran }: JobWorld, disturb: (load) => Promise<void>) {
  const sentMs = new Map<string, number>();
  let longestMs = 0;
  const stop = await work(
    (job) => {
      longestMs = Math.max(longestMs, cluster.now() - (sentMs.get(job.text()) ?? cluster.now()));
    },
    { orderBy: "key" },
  );
  const sends = [];
  const load = async (until: Promise<unknown> | number) => {
    let isOver = false;
    if (typeof until !== "number") void until.finally(() => (isOver = true));
    for (let step = 0; typeof until === "number" ? step < until : !isOver; step++) {
      const value = String(sends.length);
      sends.push(varve.send("t", { key: `k${sends.length % 6}`, value }).then(() => sentMs.set(value, cluster.now())));
      await cluster.pass(step < 100 ? 1 : 20);
    }
  };
  await load(20);
  await disturb(load);
  await run(Promise.all(sends));
  await cluster.drained("g", { timeoutMs: 100_000 });
  await stop();
  return { longestMs, runs: ran.length, sent: sentMs.size };
}

test("a rolling restart strands no job", () =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster } = world;
    const { longestMs, runs, sent } = await underLoad(world, async (load) => {
      for (const node of [3, 2, 1]) {
        await load(cluster.stop(node));
        await load(cluster.restart(node));
        await load(120);
      }
    });
    expect(longestMs).toBeLessThan(10_000);
    expect(runs).toBe(sent);
  }));
