// Queues on a simulated cluster whose leaders and coordinators fail.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

const jobCount = 900;
const isPoison = (number: number) => number % 100 === 99;

test("through a crash, a pause and a network partition, each key's jobs run in order and none is lost", async () => {
  await using cluster = await startCluster({
    brokers: 3,
    clock: "virtual",
    config: { "share.coordinator.state.topic.num.partitions": 1 },
  });
  const varve = await cluster.connect();
  await cluster.run(varve.admin.createTopic({ name: "jobs", partitions: 3 }));
  const records = Array.from({ length: jobCount }, (_, number) => ({
    key: `key-${number % 7}`,
    value: String(number),
  }));
  await cluster.run(varve.send("jobs", records));

  const started = new Set<number>();
  const latest = new Map<number, number>();
  const overtaken: number[] = [];
  const options = { group: "g", orderBy: "key", concurrency: 4, lockMs: 5_000, retry: { attempts: 20, backoffMs: 10 } };
  const workers = [1, 2].map(() =>
    varve.work("jobs", options, async (job) => {
      const number = Number(job.text());
      if (number < (latest.get(number % 7) ?? 0)) overtaken.push(number);
      latest.set(number % 7, number);
      started.add(number);
      if (isPoison(number)) await job.reject("poison");
    }),
  );
  const reach = async (count: number) => {
    for (let waitedMs = 0; started.size < count && waitedMs < 120_000; waitedMs += 2)
      await cluster.run(cluster.pass(2));
    expect(started.size).toBeGreaterThanOrEqual(count);
  };

  await reach(100);
  cluster.kill(1, "power");
  await reach(300);
  await cluster.restart(1);
  cluster.pause(2, 15_000);
  await reach(started.size + (jobCount - started.size) / 2);
  cluster.partition([1, 2], [3]);
  await reach(jobCount);
  cluster.heal();

  const deadLetters = new Set<number>();
  const collect = async () => {
    for await (const record of varve.consume("dlq.g", { from: "earliest" })) {
      if (deadLetters.add(Number(record.text())).size === jobCount / 100) break;
    }
  };
  await cluster.run(collect());
  for (const worker of workers) worker.close();
  await cluster.run(Promise.all(workers));
  expect([overtaken, [...deadLetters].every(isPoison)]).toEqual([[], true]);
});
