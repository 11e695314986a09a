// The rows of "Managing jobs".

import { setTimeout as sleep } from "node:timers/promises";
import { hourMs, type Row, stop, until } from "./sides.ts";

const failsIf = (isBad) => (job) => (isBad(job.data) ? Promise.reject(new Error("no")) : job.data);
const isBad = (data) => data === "bad";
const jobs = (...values: unknown[]) => values.map((data) => ({ name: "job", data }));

/** Leaves one job each finished, failed, delayed and waiting. */
const inEachState = {
  async bullmq({ queue, work }) {
    const worker = work(failsIf(isBad));
    await queue.addBulk(jobs("good", "bad"));
    await until(async () => (await queue.getFailedCount()) === 1);
    await worker.close();
    await queue.add("job", "later", { delay: hourMs, jobId: "later" });
    await queue.add("job", "next", { jobId: "next" });
    return queue;
  },
  async varve({ declare, work }) {
    const queue = declare({ retry: { attempts: 1 } });
    const worker = work({ job: failsIf(isBad) });
    await queue.addBulk(jobs("good", "bad"));
    await until(async () => (await queue.counts()).deadLetters === 1);
    await stop(worker);
    await queue.add("job", "later", { delayMs: hourMs, id: "later" });
    await queue.add("job", "next", { id: "next" });
    return queue;
  },
};

/** Changes such a queue, and counts its waiting, delayed and failed jobs. */
function counted(outcome: unknown, bullmq, varve): Row {
  return {
    outcome,
    async bullmq(side) {
      const queue = await inEachState.bullmq(side);
      await bullmq(queue);
      const { waiting, delayed, failed } = await queue.getJobCounts();
      return [waiting, delayed, failed];
    },
    async varve(side) {
      const queue = await inEachState.varve(side);
      await varve(queue);
      const { waiting, delayed, deadLetters } = await queue.counts();
      return [waiting, delayed, deadLetters];
    },
  };
}

/** A handler that notes how many jobs run as it starts. */
function overlapping({ ran, after }) {
  let running = 0;
  return async () => {
    ran.push(++running);
    await after(2);
    await sleep(100);
    running -= 1;
  };
}

export const managing: Record<string, Row> = {
  "`waitUntilFinished`": {
    outcome: { sum: 3 },
    async bullmq({ queue, work, events }) {
      work(({ data }) => ({ sum: data[0] + data[1] }));
      return (await queue.add("job", [1, 2])).waitUntilFinished(events);
    },
    async varve({ queue, work }) {
      work({ job: ({ data }) => ({ sum: data[0] + data[1] }) });
      return (await queue.add("job", [1, 2])).result();
    },
  },
  "`getJob`, `getState`": {
    outcome: ["delayed", "unknown"],
    async bullmq(side) {
      const queue = await inEachState.bullmq(side);
      return [await (await queue.getJob("later")).getState(), (await queue.getJob("other")) ?? "unknown"];
    },
    async varve(side) {
      const queue = await inEachState.varve(side);
      return [(await queue.job("later").status()).state, (await queue.job("other").status()).state];
    },
  },
  "`job.promote()`": counted(
    [2, 0, 1],
    async (queue) => (await queue.getJob("later")).promote(),
    (queue) => queue.job("later").retry(),
  ),
  "`job.retry()`, `retryJobs`": {
    outcome: ["a", "b", "a", "b"],
    async bullmq({ queue, work, ran, after }) {
      work(failsIf((data) => ran.push(data) <= 2));
      const [first] = await queue.addBulk(jobs("a", "b"));
      await until(async () => (await queue.getFailedCount()) === 2);
      await first!.retry();
      await after(3);
      await queue.retryJobs();
      return after(4);
    },
    async varve({ declare, work, ran, after }) {
      const queue = declare({ retry: { attempts: 1 } });
      work({ job: failsIf((data) => ran.push(data) <= 2) });
      const [first] = await queue.addBulk(jobs("a", "b"));
      await until(async () => (await queue.counts()).deadLetters === 2);
      await first!.retry();
      await after(3);
      await queue.redrive();
      return after(4);
    },
  },
  "`job.remove()`": counted(
    [0, 1, 0],
    async (queue) => Promise.all([await queue.getJob("next"), ...(await queue.getFailed())].map((job) => job.remove())),
    async (queue) =>
      Promise.all([queue.job("next").cancel(), queue.job((await queue.deadLetters()).jobs[0].origin).discard()]),
  ),
  "`getJobCounts`": counted(
    [1, 1, 1],
    () => {},
    () => {},
  ),
  "`getDelayed`, `getCompleted`, `getFailed`": {
    outcome: [["later"], ["good"], ["bad"]],
    async bullmq(side) {
      const queue = await inEachState.bullmq(side);
      return [await queue.getDelayed(), await queue.getCompleted(), await queue.getFailed()].map((list) =>
        list.map(({ data }) => data),
      );
    },
    async varve(side) {
      const queue = await inEachState.varve(side);
      const accepted = (await queue.finished()).filter(({ state }) => state === "accepted");
      const lists = [(await queue.jobs({ states: ["delayed"] })).jobs, accepted, (await queue.deadLetters()).jobs];
      return lists.map((list) => list.map(({ record }) => record.json()));
    },
  },
  "`setGlobalConcurrency`": {
    outcome: 2,
    async bullmq(side) {
      await side.queue.setGlobalConcurrency(2);
      await side.queue.addBulk(jobs(1, 2, 3, 4, 5, 6));
      const handler = overlapping(side);
      for (const _ of [1, 2]) side.work(handler, { concurrency: 3 });
      return Math.max(...(await side.after(6)));
    },
    async varve(side) {
      await side.declare({ concurrency: 2 }).addBulk(jobs(1, 2, 3, 4, 5, 6));
      const handler = overlapping(side);
      for (const _ of [1, 2]) side.work({ job: handler }, { concurrency: 3 });
      return Math.max(...(await side.after(6)));
    },
  },
  "`limiter`": {
    outcome: [1],
    async bullmq({ queue, work, note, after }) {
      await queue.addBulk(jobs(1, 2, 3));
      work(note, { concurrency: 3, limiter: { max: 1, duration: hourMs } });
      return after(1).then((ran) => sleep(300, ran));
    },
    async varve({ declare, work, note, after }) {
      await declare({ rateLimit: { jobs: 1, intervalMs: hourMs } }).addBulk(jobs(1, 2, 3));
      work({ job: note }, { concurrency: 3 });
      return after(1).then((ran) => sleep(300, ran));
    },
  },
  "`pause`, `resume`": {
    outcome: ["resumed", 1],
    bullmq: (side) => paused(side, side.note),
    varve: (side) => paused(side, { job: side.note }),
  },
  "`drain`": counted(
    [0, 1, 1],
    (queue) => queue.drain(),
    (queue) => queue.purge({ states: ["ready"] }),
  ),
  "`obliterate`": counted(
    [0, 0, 0],
    (queue) => queue.obliterate(),
    (queue) => queue.empty(),
  ),
};

async function paused({ queue, work, ran, after }, handlers) {
  await queue.pause();
  work(handlers);
  await queue.add("job", 1);
  ran.push(await sleep(300, "resumed"));
  await queue.resume();
  return after(2);
}
