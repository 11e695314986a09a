// How the errors of failed jobs are shown: before a retry, and grouped among dead letters.

import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

/** Sends jobs that fail with their values as errors, and lets each run once. */
async function failEach(world: Awaited<ReturnType<typeof queueWorld>>, errors: readonly string[], attempts: number) {
  const { varve, run, cluster } = world;
  await run(varve.admin.createTopic({ name: "q", partitions: 1 }));
  const set = { "share.delivery.count.limit": attempts, "share.retry.backoff.ms": 60_000 };
  await run(varve.admin.queues.configure("q", { set }));
  await run(
    varve.send(
      "q",
      errors.map((value, at) => ({ value, jobOptions: { jobId: `job-${at}` } })),
    ),
  );
  const worker = varve.work("q", { group: "q", concurrency: 100, onError() {} }, (job) => {
    if (job.deliveryCount === 1) throw new Error(job.text()!);
  });
  worker.catch(() => {});
  await cluster.pass(10_000);
}

test("a job has its last error while it waits for its retry, and none once it has succeeded", async () => {
  await using world = await queueWorld({ brokers: 3 });
  const { varve, run } = world;
  await failEach(world, ["the bank is closed", "no such card"], 2);
  const status = () => run(varve.job("q", "job-1").status());
  expect(await status()).toMatchObject({ state: "delayed", error: "no such card" });
  const { jobs } = await run(varve.admin.queues.jobs("q"));
  expect(jobs.map(({ error }) => error)).toEqual(["the bank is closed", "no such card"]);
  await world.cluster.pass(120_000);
  expect(await status()).toMatchObject({ state: "accepted", error: undefined });
});

test("a partition keeps only the latest errors of waiting jobs", async () => {
  await using world = await queueWorld();
  await failEach(world, Array(300).fill("the bank is closed"), 2);
  const errorOf = async (id: string) => (await world.run(world.varve.job("q", id).status())).error;
  expect(await errorOf("job-0")).toBeUndefined();
  expect(await errorOf("job-299")).toBe("the bank is closed");
});

test("dead letters are grouped across ids and durations, but not across statuses", async () => {
  await using world = await queueWorld();
  const errors = [
    "HTTP 404 for order 17",
    "HTTP 404 for order 503",
    "HTTP 404 for order a-9f",
    "HTTP 503 for order 18",
    "Request failed with status code 429 after 12 ms",
    "Request failed with status code 429 after 7 ms",
    "Request failed with status code 500 after 7 ms",
  ];
  await failEach(world, errors, 1);
  const groups = (await world.run(world.varve.admin.queues.deadLetterErrors("q"))).errors;
  expect(Object.fromEntries(groups.map(({ error, letters }) => [error, letters.length]))).toEqual({
    "HTTP 404 for order …": 3,
    "HTTP 503 for order 18": 1,
    "Request failed with status code 429 after … ms": 2,
    "Request failed with status code 500 after 7 ms": 1,
  });
});
