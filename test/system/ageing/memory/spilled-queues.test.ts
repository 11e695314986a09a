// Small nodes get more results, or more jobs in small queues, than their memory holds.

import { expect, test } from "vitest";
import { each, numbers } from "./kind.ts";
import { mebibyte, patiently, restart, type SmallCluster, startSmallCluster } from "./small-cluster.ts";

const heapMebibytes = 96;
const options = { timeout: 900_000 };
const bulkJobs = 500;

const fillOf = (cluster: SmallCluster, nodeId: number) => cluster.metric(nodeId, "varve_memory_fill_ratio");

/** Finishes `count` jobs, and returns a handle of each bulk's last one, with the result that it must have. */
async function finishJobs({ varve }: SmallCluster, queues: number, count: number, bulk: number, pad = "") {
  const all = numbers(queues).map((at) => varve.queue(`q${at}`));
  const workers = all.map((queue) => queue.work({ job: ({ data }) => ({ data, pad }) }, { concurrency: bulk / 5 }));
  const samples = [];
  await each(numbers(count / bulk), 4, async (round) => {
    const jobs = numbers(bulk).map((at) => ({ name: "job", data: round * bulk + at }));
    const job = (await all[round % queues]!.addBulk(jobs)).at(-1)!;
    await job.result();
    samples.push({ job, result: { data: jobs.at(-1)!.data, pad } });
  });
  for (const worker of workers) worker.close();
  return samples;
}

async function expectResults({ retry }: SmallCluster, samples): Promise<void> {
  for (const { job, result } of samples) expect(await retry(() => job.status())).toMatchObject({ result });
}

async function expectWithinBudget(cluster: SmallCluster, nodeIds = cluster.nodeIds): Promise<void> {
  expect(cluster.crashes).toEqual([]);
  for (const nodeId of nodeIds) {
    await expect.poll(() => fillOf(cluster, nodeId), patiently).toBeLessThan(1);
    expect(await fillOf(cluster, nodeId)).toBeGreaterThan(0);
    const { heapUsed, arrayBuffers } = await cluster.memory(nodeId);
    expect(heapUsed).toBeLessThan(0.85 * heapMebibytes * mebibyte);
    expect(heapUsed + arrayBuffers).toBeLessThan(2.5 * heapMebibytes * mebibyte);
  }
}

test("results that exceed the heaps can be read, also from the successors of each node", options, async () => {
  await using cluster = await startSmallCluster({ heapMebibytes });
  const samples = await finishJobs(cluster, 12, 240_000, bulkJobs);
  await expectWithinBudget(cluster);
  for (const nodeId of cluster.nodeIds) {
    await cluster.supervisor.stop([nodeId], patiently.timeout);
    await expectResults(cluster, samples);
    const others = cluster.nodeIds.filter((other) => other !== nodeId);
    await expectWithinBudget(cluster, others);
    await restart(cluster, nodeId);
  }
  expect(cluster.crashes).toEqual([]);
});

test("large results that exceed the container cost another queue nothing, and survive a kill", options, async () => {
  await using cluster = await startSmallCluster({ nodes: 1, heapMebibytes });
  const bystander = cluster.varve.queue("bystander");
  const delayedJob = (at: number) => ({ name: "job", delayMs: 86_400_000, deduplication: { id: `${at}` } });
  await bystander.addBulk(numbers(8_000).map(delayedJob));
  const samples = await finishJobs(cluster, 6, 1_500, 10, "x".repeat(200_000));
  await expectWithinBudget(cluster);
  await bystander.addBulk([delayedJob(8_000)]);
  await cluster.varve.queue("new").ready();
  await cluster.kill(1);
  await restart(cluster, 1);
  await expectResults(cluster, samples);
  await expectWithinBudget(cluster);
});

test("many small queues without workers spill their jobs, and run them after a kill", options, async () => {
  await using cluster = await startSmallCluster({ nodes: 1, heapMebibytes });
  const queues = numbers(60).map((at) => cluster.varve.queue(`q${at}`));
  for (const queue of queues) await queue.ready();
  for (const round of numbers(3_000 / bulkJobs)) {
    const jobs = numbers(bulkJobs).map((at) => ({
      name: "job",
      data: round * bulkJobs + at,
      deduplication: { id: `${round}-${at}` },
    }));
    for (const queue of queues) await queue.addBulk(jobs);
  }
  await expectWithinBudget(cluster);
  await cluster.kill(1);
  await restart(cluster, 1);
  for (const queue of queues) {
    await expect.poll(() => queue.counts(), patiently).toMatchObject({ isComplete: true });
    expect(await queue.counts()).toMatchObject({ waiting: 3_000 });
  }
  await expectWithinBudget(cluster);
  const ran = new Set<number>();
  const worker = queues[0]!.work({ job: ({ data }) => void ran.add(data) }, { concurrency: 100 });
  await expect.poll(() => ran.size, patiently).toBe(3_000);
  worker.close();
});
