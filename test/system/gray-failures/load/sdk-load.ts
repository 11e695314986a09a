// The SDK's share of the steady load: a producer, a group and queues. It also plants state that a wrong
// clock would destroy: stopped groups, jobs that expire, and delayed jobs.

import { randomBytes } from "node:crypto";
import type { Varve } from "@varve/client";
import { partitionCount, type SteadyLoad, topic } from "./steady-load.ts";

const hourMs = 3_600_000;
const jobsPerSecond = 15;
const stoppedGroups = Array.from({ length: 6 }, (_, at) => `stopped-${at}`);
const backlog = { topic: "backlog", records: 600, recordBytes: 100_000 };

/** Runs until the client closes. @returns a function that lists what has happened to the planted state. */
export async function startSdkLoad(
  varve: Varve,
  load: SteadyLoad,
  queueCount = 3,
): Promise<() => Promise<readonly string[]>> {
  const violations: string[] = [];
  const queuesOf = (prefix: string, length: number) =>
    Array.from({ length }, (_, at) => varve.queue(`${prefix}-${at}`));
  const [queues, unattended] = [queuesOf("jobs", queueCount), queuesOf("unattended", 3)];
  for (const queue of queues) await queue.add("delayed", null, { delayMs: hourMs });
  for (const queue of unattended) await queue.add("expiring", null, { expiresInMs: hourMs });
  for (const group of stoppedGroups) await varve.admin.groups.seek(group, "earliest", { topics: [topic] });

  const onRead = load.produce("SDK", (record) => varve.send(topic, record));
  varve
    .run(topic, { group: "readers", from: "earliest" }, (record) => onRead(record.keyText()!))
    .catch((error: unknown) => violations.push(`the group's member failed: ${error}`));
  const jobs = load.addFlow("SDK jobs", queueCount, jobsPerSecond, (number) => {
    queues[number % queueCount]!.add("steady", number).catch((error: unknown) => jobs.fail(number, error));
  });
  for (const queue of queues)
    void queue.work(
      {
        steady: (job) => jobs.finish(Number(job.data)),
        delayed: () => void violations.push(`a job of ${queue.name} ran an hour early`),
      },
      { concurrency: 16 },
    );

  return async () => {
    for (const group of stoppedGroups)
      if ((await varve.admin.groups.offsets(group)).length < partitionCount)
        violations.push(`group ${group} lost its offsets`);
    for (const queue of unattended)
      if ((await queue.counts()).waiting !== 1) violations.push(`a job of ${queue.name} expired an hour early`);
    return violations;
  };
}

/** Writes more than the brokers keep in memory. */
export async function writeBacklog(varve: Varve): Promise<void> {
  await varve.admin.createTopic({ name: backlog.topic, partitions: 3, replicationFactor: 3 });
  const value = randomBytes(backlog.recordBytes);
  await Promise.all(
    Array.from({ length: backlog.records }, (_, at) => varve.send(backlog.topic, { partition: at % 3, value })),
  );
}

/** @throws unless the backlog is whole. */
export async function readBacklog(varve: Varve): Promise<void> {
  let count = 0;
  for await (const _ of varve.consume(backlog.topic, { from: "earliest", until: "end" })) count += 1;
  if (count !== backlog.records) throw new Error(`read ${count} of ${backlog.records} records`);
}
