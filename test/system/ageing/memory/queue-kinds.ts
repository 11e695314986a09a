// Queues, and the jobs that wait in them.

import { expect } from "vitest";
import { createTopic, each, type Kind, numbers, throwIfAnyFailed } from "./kind.ts";
import { patiently, signal } from "./small-cluster.ts";

const monthMs = 30 * 86_400_000;

/** Many queues of one topic, each of which has looked for jobs in every partition. */
export const queues: Kind = {
  name: "queues",
  remedy: "varve queue rm",
  async open(cluster, isLarge) {
    const { admin } = cluster.varve;
    const { name: topic, ids } = await createTopic(cluster, isLarge ? 30 : 1);
    async function acquire(groupId: string): Promise<void> {
      const { partitions } = await admin.describeTopic(topic);
      for (const [leader, led] of Map.groupBy(partitions, ({ leader }) => leader ?? 1)) {
        const request = {
          groupId,
          memberId: "worker",
          partitions: led.map(({ partition }) => ids[partition]!),
          from: "earliest" as const,
          maxRecords: 1,
          maxBytes: 1_000,
          maxWaitMs: 0,
        };
        throwIfAnyFailed(await cluster.caller(leader).queues.acquire(request, signal()));
      }
    }
    return {
      entities: 1,
      depth: 4,
      loadsOnUse: true,
      add: (groupId) => admin.queues.create(groupId, { topics: [topic] }).then(() => acquire(groupId)),
      async verify(names) {
        const stored = (await cluster.retry(() => admin.queues.list())).map(({ groupId }) => groupId);
        expect(stored).toEqual(expect.arrayContaining([...names]));
        await each(names, 4, (groupId) => cluster.retry(() => acquire(groupId)));
      },
      async free() {
        // A rejected addition may have created its queue. Those named `jobs-` belong to the kind below.
        const stored = (await admin.queues.list()).filter(({ groupId }) => !groupId.startsWith("jobs-"));
        await each(stored, 8, ({ groupId }) => cluster.retry(() => admin.queues.delete(groupId)));
        // A dead-letter topic outlives its queue.
        const topics = (await admin.listTopics()).filter(({ name }) => /^dlq\.(?!jobs-)/.test(name));
        await each(topics, 8, ({ name }) => admin.deleteTopic(name));
      },
    };
  },
};

const jobsPerAddition = 500;

/** Delayed jobs with a deduplication id, which a queue cannot pack. */
export const jobs: Kind = {
  name: "jobs",
  remedy: "purge",
  async open(cluster, isLarge) {
    const all = numbers(isLarge ? 6 : 1).map((at) => cluster.varve.queue(`jobs-${at}`));
    for (const queue of all) await queue.work({ job: () => {} }).ready();
    const queueOf = (name: string) => all[Number.parseInt(name.slice(0, 4), 16) % all.length]!;
    const delayedCount = async () => {
      const counts = await Promise.all(all.map((queue) => queue.counts()));
      return counts.reduce((sum, { delayed }) => sum + delayed, 0);
    };
    return {
      entities: jobsPerAddition,
      depth: 2,
      add: (name) =>
        queueOf(name).addBulk(
          numbers(jobsPerAddition).map((at) => {
            const id = `${at}${name}`.slice(0, 36).padEnd(isLarge ? 255 : 0, "x");
            return { name: "job", delayMs: monthMs, deduplication: { id }, ...(isLarge && { key: id }) };
          }),
        ),
      verify: (names) => expect.poll(delayedCount, patiently).toBeGreaterThanOrEqual(names.length * jobsPerAddition),
      free: () => each(all, 1, (queue) => cluster.retry(() => queue.purge())),
    };
  },
};
