// Three nodes with a small memory budget get more results, or more jobs in small queues, than it holds.

import { expect, onTestFinished, test } from "vitest";
import { Stage } from "../../support/protocols/stage.ts";

const stage = await Stage.start(3, { "share.coordinator.state.topic.num.partitions": 3 }, []);
const { varve, world } = stage;
stage.budgetBytes = 1_500_000;

const numbers = (length: number) => Array.from({ length }, (_, at) => at);
const metrics = (name: `varve_${string}`) => [1, 2, 3].map((at) => world.node(`n${at}`).ports.metrics.value(name));
const fillRatio = () => Math.max(...metrics("varve_memory_fill_ratio"));
const spilledBytes = () => Math.max(...metrics("varve_queue_spilled_bytes"));
const findings = async () => (await stage.run(varve.admin.describeHealth())).findings!;

/** Finishes jobs in a new queue, and returns their handles. A job's result has its index. */
async function finishJobs(bulks: number, bulk: number, pad = "") {
  const queue = varve.queue(stage.name("q"));
  const worker = queue.work({ job: ({ data }) => ({ data, pad }) }, { concurrency: bulk });
  onTestFinished(async () => {
    worker.close();
    await stage.settle();
    await stage.run(queue.delete());
    await world.runFor(15_000);
    expect(spilledBytes()).toBe(0);
  });
  const jobs = [];
  for (const round of numbers(bulks)) {
    jobs.push(
      ...(await stage.run(queue.addBulk(numbers(bulk).map((at) => ({ name: "job", data: round * bulk + at }))))),
    );
    await world.runFor(500);
  }
  await world.runFor(3_000);
  return jobs;
}

test("results beyond the budget can be read, also from the successor of each node", async () => {
  const jobs = await finishJobs(16, 500);
  expect(spilledBytes()).toBeGreaterThan(0);
  for (const node of [1, 2, 3]) {
    expect(fillRatio()).toBeLessThan(1);
    await stage.run(stage.stop(node));
    await world.runFor(10_000);
    for (const data of [0, 4_321, 7_999]) expect(await stage.run(jobs[data].result())).toEqual({ data, pad: "" });
    await stage.run(stage.boot(node));
    await world.runFor(10_000);
  }
});

test("large results beyond the budget cost another queue nothing", async () => {
  const bystander = varve.queue("bystander");
  const delayedJob = (at: number) => ({ name: "job", delayMs: 86_400_000, deduplication: { id: `${at}` } });
  await stage.run(bystander.addBulk(numbers(500).map(delayedJob)));
  const pad = "x".repeat(200_000);
  const jobs = await finishJobs(8, 4, pad);
  expect(fillRatio()).toBeLessThan(1);
  await stage.run(bystander.addBulk([delayedJob(500)]));
  expect(await stage.run(jobs[0].result())).toEqual({ data: 0, pad });
  expect(JSON.stringify(await findings())).not.toContain("purge");
  await stage.run(bystander.delete());
});

test("health has one warning for spilled results, from the node that holds them", async () => {
  await finishJobs(24, 4, "x".repeat(40_000));
  expect(spilledBytes()).toBeGreaterThan(0);
  const brokerId = 1 + metrics("varve_queue_spilled_bytes").indexOf(spilledBytes());
  expect((await findings()).filter(({ kind }) => kind === "memory-budget" || kind === "largest-holders")).toMatchObject(
    [{ brokerId, severity: "warning", what: expect.stringContaining("keeps what exceeds 90% on disk") }],
  );
});

test("health reports a coordinator that takes long to load as a problem, until it has loaded", async () => {
  await finishJobs(8, 4, "x".repeat(200_000));
  const holder = 1 + metrics("varve_queue_spilled_bytes").indexOf(spilledBytes());
  const disks = [1, 2, 3].filter((node) => node !== holder).map((node) => world.node(`n${node}`).disk.degradation);
  const loading = async () => (await findings()).filter(({ kind }) => kind === "state-loading");
  // A restart empties the cache of recent batches, so the successor must read its disk.
  for (const node of [1, 2, 3].filter((node) => node !== holder)) {
    await stage.run(stage.stop(node));
    await stage.run(stage.boot(node));
    await world.runFor(10_000);
  }
  for (const disk of disks) disk.block("read");
  await stage.run(stage.stop(holder));
  expect(await loading()).toEqual([]);
  await world.runFor(6_000);
  expect(await loading()).toContainEqual(
    expect.objectContaining({
      severity: "problem",
      what: expect.stringMatching(/^__share_group_state-\d has been loading its \d+ KiB for \d+ s/),
      next: expect.stringContaining("do not restart"),
    }),
  );
  for (const disk of disks) disk.unblock("read");
  await stage.run(stage.boot(holder));
  await world.runFor(10_000);
  expect(await loading()).toEqual([]);
});

test("many small queues without workers stay within the budget", async () => {
  const queues = numbers(12).map((at) => varve.queue(`tenant-${at}`));
  for (const queue of queues) await stage.run(queue.ready());
  const jobs = numbers(1_000).map((at) => ({ name: "job", data: at, deduplication: { id: `${at}` } }));
  for (const queue of queues) {
    await stage.run(queue.addBulk(jobs));
    await world.runFor(1_500);
    expect(fillRatio()).toBeLessThan(1.15);
  }
  expect(spilledBytes()).toBeGreaterThan(0);
  const ran = new Set<number>();
  const worker = queues[0]!.work({ job: ({ data }) => void ran.add(data) }, { concurrency: 100 });
  expect(await stage.until(() => ran.size === jobs.length)).toBe(true);
  worker.close();
  await stage.settle();
});

test("queue partitions that were each used once stay within the budget", async () => {
  const topic = stage.name("wide");
  await stage.run(varve.admin.createTopic({ name: topic, partitions: 6 }));
  for (const at of numbers(24)) {
    const group = `reader-${at}`;
    await stage.run(varve.admin.queues.create(group, { topics: [topic], from: "earliest", deadLetter: false }));
    await world.runFor(2_000);
    expect(fillRatio()).toBeLessThan(1.15);
  }
  const { partitions } = await stage.run(varve.admin.queues.describe("reader-0"));
  expect(Math.min(...partitions.map(({ status }) => status.idleMs))).toBeGreaterThan(40_000);
  await stage.run(varve.send(topic, { value: "a" }));
  expect(await stage.run(varve.raw.jobs.take("reader-0", topic, { limit: 1, waitMs: 1_000 }))).toHaveLength(1);
});
