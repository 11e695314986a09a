// Starts Debian's Redis on loopback, and opens BullMQ queues on it.

import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { FlowProducer, type Job, Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { Subprocess } from "../../test/peers/subprocess.ts";
import { freeAddress } from "../versus/cluster.ts";
import { until } from "../versus/polling.ts";
import type { FeatureQueue, JobData, OpenQueue } from "./job-loads.ts";

/** @param isDurable syncs each write before its reply. Otherwise Redis has its defaults, and only takes snapshots. */
export async function startBullMq(
  parentDirectory: string,
  resources: AsyncDisposableStack,
  isDurable: boolean,
): Promise<OpenQueue<FeatureQueue>> {
  const directory = mkdtempSync(join(parentDirectory, "redis-"));
  resources.defer(() => rmSync(directory, { recursive: true, force: true }));
  const address = { host: "127.0.0.1", port: Number((await freeAddress()).split(":")[1]) };
  const durability = isDurable ? ["--appendonly", "yes", "--appendfsync", "always"] : [];
  const flags = ["--bind", address.host, "--port", String(address.port), "--dir", directory, ...durability];
  const redis = resources.use(new Subprocess("redis-server", flags));
  await until("Redis", () => !redis.isRunning || redis.stdout.includes("Ready to accept connections"));
  if (!redis.isRunning) throw new Error(`Redis did not start; on Debian, install redis-server\n${redis.stderr}`);
  return async (name, concurrency, started, finished) => {
    // The worker opens another connection of its own.
    const connection = new Redis({ ...address, maxRetriesPerRequest: null });
    const queue = new Queue<JobData>(name, { connection, defaultJobOptions: { removeOnComplete: true } });
    const flows = new FlowProducer({ connection });
    const handle = async (job: Job<JobData>) => {
      const children = job.name === "parent" ? await job.getChildrenValues() : undefined;
      started(job.data);
      return children === undefined ? (job.name === "child" ? 1 : undefined) : Object.keys(children).length;
    };
    const flowJob = (jobName: string, data: JobData) => ({
      name: jobName,
      queueName: name,
      data,
      opts: { removeOnComplete: true },
    });
    const worker = new Worker<JobData>(name, handle, { connection, concurrency });
    worker.on("completed", finished);
    await worker.waitUntilReady();
    return {
      add: (jobs) =>
        jobs.length === 1 ? queue.add("job", jobs[0]!) : queue.addBulk(jobs.map((data) => ({ name: "job", data }))),
      addFlow: (data, children) =>
        flows.add({ ...flowJob("parent", data), children: children.map((child) => flowJob("child", child)) }),
      debounce: (id, data, delay) =>
        queue.add("job", data, { delay, deduplication: { id, ttl: delay, extend: true, replace: true } }),
      async [Symbol.asyncDispose]() {
        await flows.close();
        await worker.close();
        await queue.obliterate();
        await queue.close();
        connection.disconnect();
      },
    };
  };
}
