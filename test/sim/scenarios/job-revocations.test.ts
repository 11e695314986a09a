// Forced cancels and purges of running jobs.

import type { Job } from "@varve/client";
import { expect, test } from "vitest";
import { inJobWorld, type JobWorld } from "./job-world.ts";

const ordered = { "share.order": "key" };

/** Starts the first of two jobs of one key. Its handler ignores the signal, and returns at `stop`. */
async function startFirst({ cluster, varve, run, work }: JobWorld) {
  const running: Job[] = [];
  const stopped = Promise.withResolvers<void>();
  const handler = async (job: Job) => {
    running.push(job);
    if (job.text() === "first") await stopped.promise;
    job.signal.throwIfAborted();
  };
  await work(handler, { onError: undefined });
  const receipt = await run(varve.send("t", { key: "k", value: "first" }, { jobId: "first" }));
  await run(varve.send("t", { key: "k", value: "second" }));
  await cluster.pass(500);
  return { receipt, signal: running[0]!.signal, stop: stopped.resolve };
}

test.each(["cancelled", "purged"])("a job that is %s while it runs holds its key until its handler stops", (ending) =>
  inJobWorld({ queue: ordered }, async (world) => {
    const { cluster, varve, run, ran, warnings } = world;
    const { receipt, signal, stop } = await startFirst(world);
    if (ending === "cancelled") await run(varve.job("g", receipt).cancel({ force: true }));
    else await run(varve.admin.queues.purge("g", { states: ["locked"] }));
    await cluster.pass(100);
    expect(signal.reason.message).toContain(`the job was ${ending}`);
    expect(await run(varve.job("g", "first").status())).toMatchObject({ state: ending });
    await cluster.pass(100_000);
    expect(ran).toEqual(["first"]);
    stop();
    await cluster.pass(100);
    expect(ran).toEqual(["first", "second"]);
    expect(warnings).toEqual([]);
  }),
);

test("a cancelled job holds its key across a change of leader", () =>
  inJobWorld({ brokers: 3, queue: ordered }, async (world) => {
    const { cluster, varve, run, ran } = world;
    const { receipt, stop } = await startFirst(world);
    await run(varve.job("g", receipt).cancel({ force: true }));
    const { partitions } = await run(varve.admin.describeTopic("t"));
    cluster.kill(partitions[receipt.partition]!.leader!);
    await cluster.pass(60_000);
    expect(ran).toEqual(["first"]);
    stop();
    await cluster.pass(1_000);
    expect(ran).toEqual(["first", "second"]);
  }));

test("a worker without a free slot or key order learns of a forced cancel at once", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, warnings }) => {
    const running: Job[] = [];
    const handler = (job: Job) => {
      running.push(job);
      return new Promise((resolve) => job.signal.addEventListener("abort", resolve));
    };
    await work(handler, { concurrency: 1, prefetch: 0, onError: undefined });
    const job = varve.job("g", await run(varve.send("t", { value: "x" })));
    await cluster.pass(25_000);
    await run(job.cancel({ force: true }));
    await cluster.pass(300);
    expect(running[0]!.signal.reason.message).toContain("the job was cancelled");
    expect(warnings).toEqual([]);
  }));
