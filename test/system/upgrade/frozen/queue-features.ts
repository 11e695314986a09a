// Frozen jobs in every state, with job ids, flows and schedules.

import { deepStrictEqual } from "node:assert/strict";
import type { Varve } from "@varve/client";
import { becomes, type Feature } from "./feature.ts";
import { createTopic } from "./log-features.ts";

const dayMs = 86_400_000;
const oneAtATime = { concurrency: 1, prefetch: 0 } as const;

async function jobsOf({ admin }: Varve, queue: string, deadLetters = false) {
  return (await admin.queues.peek(queue, { deadLetters })).map(
    ({ record, state, deliveryCount, dueTimeMs, error }) => ({
      offset: record.offset,
      value: record.text(),
      state,
      deliveryCount,
      dueTimeMs: state === "delayed" ? dueTimeMs : undefined,
      error,
    }),
  );
}

/** Finishes the next `count` jobs. @returns the value and the delivery count of each. */
async function workOff(varve: Varve, topic: string, group: string, count: number): Promise<string[]> {
  const deliveries: string[] = [];
  const worker = varve.work(topic, { group, ...oneAtATime }, (job) => {
    if (deliveries.push(`${job.text()} #${job.deliveryCount}`) === count) worker.close();
  });
  await worker;
  return deliveries;
}

/** Leaves each job in the state that its value names. */
const jobs: Feature = {
  name: "jobs",
  since: 4,
  isInBackup: true,
  async fill({ varve }) {
    const { queues } = varve.admin;
    await createTopic(varve, "mail");
    await queues.configure("mailer", {
      set: { "share.delivery.count.limit": 7, "errors.deadletterqueue.topic.name": "mail.dead" },
    });
    await varve.send("mail", { value: "delayed" }, { delayMs: dayMs });
    for (const value of ["finished", "redriven", "dead", "in backoff", "retried"]) await varve.send("mail", { value });
    const worker = varve.work("mail", { group: "mailer", ...oneAtATime });
    for await (const job of worker) {
      const value = job.text();
      // Otherwise this worker would get the retry.
      if (value === "retried") worker.close();
      if (value === "finished") await job.accept();
      else if (value === "redriven" || value === "dead") await job.reject(new Error("no such mailbox"));
      else await job.release({ delayMs: value === "retried" ? 0 : dayMs });
    }
    await becomes(async () => (await jobsOf(varve, "mailer", true)).length, 2);
    await queues.redrive("mailer", { limit: 1 });
    await varve.send("mail", { value: "waiting" });
    await becomes(async () => (await jobsOf(varve, "mailer")).length, 5);
  },
  read: async ({ varve }) => ({
    attempts: (await varve.admin.queues.config("mailer"))["share.delivery.count.limit"],
    jobs: await jobsOf(varve, "mailer"),
    deadLetters: await jobsOf(varve, "mailer", true),
  }),
  async use({ varve }) {
    deepStrictEqual((await varve.admin.queues.redrive("mailer")).redriven, 1);
    deepStrictEqual(await workOff(varve, "mail", "mailer", 4), ["retried #2", "redriven #1", "waiting #1", "dead #1"]);
  },
};

/** The lock ends with its worker, so its state cannot be compared. The job must run again. */
const lockedJob: Feature = {
  name: "locked job",
  since: 4,
  async fill({ varve }) {
    await createTopic(varve, "prints");
    await varve.admin.queues.configure("printer", { set: { "share.record.lock.duration.ms": 5_000 } });
    await varve.send("prints", { value: "locked" });
  },
  fillLast: ({ varve }) =>
    varve
      .work("prints", { group: "printer", ...oneAtATime })
      [Symbol.asyncIterator]()
      .next(),
  async use({ varve }) {
    const [delivery] = await workOff(varve, "prints", "printer", 1);
    deepStrictEqual(delivery!.split(" ")[0], "locked");
  },
};

const jobIds: Feature = {
  name: "job ids and priorities",
  since: 5,
  isInBackup: true,
  async fill({ varve }) {
    await createTopic(varve, "tasks");
    await varve.admin.queues.create("runner", { topics: "tasks" });
    await varve.admin.queues.configure("runner", { set: { "share.deduplication.window.ms": dayMs } });
    await varve.send("tasks", { value: "finished" }, { jobId: "done" });
    await workOff(varve, "tasks", "runner", 1);
    await varve.send("tasks", { value: "ordinary" }, { jobId: "one" });
    await varve.send("tasks", { value: "urgent" }, { priority: 9 });
  },
  read: ({ varve }) => jobsOf(varve, "runner"),
  async use({ varve }) {
    for (const jobId of ["done", "one"]) await varve.send("tasks", { value: "duplicate" }, { jobId });
    await varve.send("tasks", { value: "last" });
    deepStrictEqual(await workOff(varve, "tasks", "runner", 3), ["urgent #1", "ordinary #1", "last #1"]);
  },
};

const schedules: Feature = {
  name: "schedules",
  since: 5,
  isInBackup: true,
  async fill({ varve }) {
    await createTopic(varve, "ticks");
    await varve.admin.schedules.upsert("leap", { cron: "0 0 29 2 *", topic: "ticks", record: { value: "leap day" } });
  },
  async read({ varve }) {
    const { cron, topic } = await varve.admin.schedules.describe("leap");
    return { cron, topic };
  },
};

/** One child has finished, so its result is stored, while its sibling and its parent wait. */
const flows: Feature = {
  name: "flows",
  since: 6,
  isInBackup: true,
  async fill({ varve }) {
    const queue = varve.queue("reports");
    const children = ["first", "second"].map((name) => ({ name, data: `result of the ${name}` }));
    await queue.addFlow({ name: "parent", data: "", children });
    const worker = queue.work(
      {
        first(job) {
          worker.close();
          return job.data;
        },
        second() {},
        parent() {},
      },
      oneAtATime,
    );
    await worker;
  },
  read: ({ varve }) => jobsOf(varve, "reports"),
  async use({ varve }) {
    let results: unknown[] = [];
    const worker = varve.queue("reports").work({
      second: (job) => job.data,
      async parent(job) {
        results = (await job.children()).map(({ result }) => result);
        worker.close();
      },
    });
    await worker;
    deepStrictEqual(results, ["result of the first", "result of the second"]);
  },
};

/** Enough delayed jobs that the releases which pack a backlog do so. */
const backlog: Feature = {
  name: "backlog",
  since: 6,
  async fill({ varve, level }) {
    const queue = varve.queue("reminders");
    await queue.addBulk(Array.from({ length: 300 }, (_, data) => ({ name: "later", data, delayMs: dayMs + data })));
    await queue.add("now", "");
    const worker = queue.work({ now: () => void worker.close(), later() {} });
    await worker;
    if (level >= 7) await queue.pauseKey("customer-7");
  },
  async read({ varve, level }) {
    const queue = varve.queue("reminders");
    const { depth, delayed } = await queue.counts();
    return { depth, delayed, pausedKeys: level >= 7 ? (await queue.pausedKeys()).map(({ key }) => key) : [] };
  },
};

export const queueFeatures = [jobs, lockedJob, jobIds, schedules, flows, backlog];
