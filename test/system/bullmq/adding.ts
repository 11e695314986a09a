// The rows of "Adding jobs".

import { hourMs, type Row, until } from "./sides.ts";

const once = { retry: { attempts: 1 } };

function failing({ ran }) {
  return () => {
    ran.push("failed");
    throw new Error("no");
  };
}

/** Two children, of which "bad" fails. The parent returns the results that it gets. */
function failedChild(bullmqOption: string, onChildFailure: "fail" | "continue", outcome: unknown): Row {
  const child = (job) => (job.data === "bad" ? Promise.reject(new Error("no")) : job.data);
  const failure = (parents) => (parents.length === 0 ? "failed" : "ran and failed");
  return {
    outcome,
    async bullmq({ name: queueName, flows, work, events, ran, note }) {
      work(async (job) =>
        job.name === "parent" ? (note(job) ?? Object.values(await job.getChildrenValues())) : child(job),
      );
      const children = ["good", "bad"].map((data) => ({
        name: "child",
        queueName,
        data,
        opts: { [bullmqOption]: true },
      }));
      const { job } = await flows.add({ name: "parent", queueName, children });
      return job.waitUntilFinished(events).catch(() => failure(ran));
    },
    async varve({ declare, work, ran, note }) {
      const queue = declare(once);
      work({ child, parent: async (job) => note(job) ?? (await job.children()).flatMap(({ result }) => result ?? []) });
      const children = ["good", "bad"].map((data) => ({ name: "child", data }));
      return (await queue.addFlow({ name: "parent", children, onChildFailure })).result().catch(() => failure(ran));
    },
  };
}

/** Adds 1 and 2 while no worker runs, and 3 once 1 has finished. */
function deduplicated(options: { bullmq: object; varve: object }, outcome: unknown): Row {
  const program = async ({ queue, after }, given, start, finishedCount) => {
    for (const data of [1, 2]) await queue.add("job", data, given);
    start();
    await until(async () => (await finishedCount()) === 1);
    await queue.add("job", 3, given);
    await queue.add("job", "end");
    return until(async () => (await after(1)).includes("end")).then(() => after(1));
  };
  return {
    outcome,
    bullmq: (side) =>
      program(
        side,
        options.bullmq,
        () => side.work(side.note),
        () => side.queue.getCompletedCount(),
      ),
    varve: (side) =>
      program(
        side,
        options.varve,
        () => side.work({ job: side.note }),
        async () => (await side.queue.counts()).accepted,
      ),
  };
}

export const adding: Record<string, Row> = {
  "`add`, `addBulk`": {
    outcome: [1, 2, 3],
    async bullmq({ queue, work, note, after }) {
      await queue.add("job", 1);
      await queue.addBulk([2, 3].map((data) => ({ name: "job", data })));
      work(note);
      return after(3);
    },
    async varve({ queue, work, note, after }) {
      await queue.add("job", 1);
      await queue.addBulk([2, 3].map((data) => ({ name: "job", data })));
      work({ job: note });
      return after(3);
    },
  },
  "`delay`": {
    outcome: true,
    async bullmq({ queue, work, events }) {
      work(() => Date.now());
      const startMs = Date.now();
      return (await (await queue.add("job", 1, { delay: 300 })).waitUntilFinished(events)) >= startMs + 290;
    },
    async varve({ queue, work, nowMs }) {
      work({ job: nowMs });
      const startMs = nowMs();
      return (await (await queue.add("job", 1, { delayMs: 300 })).result()) >= startMs + 290;
    },
  },
  "`priority`": {
    outcome: ["urgent", "usual"],
    async bullmq({ queue, work, note, after }) {
      await queue.add("job", "usual", { priority: 2 });
      await queue.add("job", "urgent", { priority: 1 });
      work(note);
      return after(2);
    },
    async varve({ queue, work, note, after }) {
      await queue.add("job", "usual", { priority: 1 });
      await queue.add("job", "urgent", { priority: 2 });
      work({ job: note });
      return after(2);
    },
  },
  "`jobId`": deduplicated({ bullmq: { jobId: "a" }, varve: { id: "a" } }, [1, "end"]),
  "`attempts`, `backoff`": {
    outcome: ["failed", "failed", "failed"],
    async bullmq(side) {
      side.work(failing(side));
      const job = await side.queue.add("job", 1, { attempts: 3, backoff: { type: "fixed", delay: 20 } });
      return job.waitUntilFinished(side.events).catch(() => side.ran);
    },
    async varve(side) {
      side.work({ job: failing(side) });
      const job = await side.queue.add("job", 1, { retry: { attempts: 3, backoffMs: 20, backoffMsMax: 20 } });
      return job.result().catch(() => side.ran);
    },
  },
  "`deduplication: { id }`": deduplicated(
    { bullmq: { deduplication: { id: "a" } }, varve: { deduplication: { id: "a" } } },
    [1, 3, "end"],
  ),
  "`deduplication: { id, ttl }`": {
    ...deduplicated({ bullmq: { deduplication: { id: "a", ttl: hourMs } }, varve: {} }, [1, "end"]),
    varve(side) {
      side.declare({ deduplicationWindowMs: hourMs });
      return deduplicated({ bullmq: {}, varve: { id: "a" } }, undefined).varve(side);
    },
  },
  "`deduplication: { extend, replace }`": {
    outcome: [3, 6],
    async bullmq({ queue, work, note, after }) {
      const options = { delay: 300, deduplication: { id: "a", ttl: 300, extend: true, replace: true } };
      work(note);
      for (const [at, burst] of [
        [1, 2, 3],
        [4, 5, 6],
      ].entries()) {
        await queue.addBulk(burst.map((data) => ({ name: "job", data, opts: options })));
        await after(at + 1);
        // BullMQ's id can outlive the job's delay, and would then drop the next burst.
        await until(async () => (await queue.getDeduplicationJobId("a")) === null);
      }
      return after(2);
    },
    async varve({ queue, work, note, after }) {
      const options = { delayMs: 300, deduplication: { id: "a", mode: "debounce" } } as const;
      work({ job: note });
      for (const [at, burst] of [
        [1, 2, 3],
        [4, 5, 6],
      ].entries()) {
        await queue.addBulk(burst.map((data) => ({ name: "job", data, ...options })));
        await after(at + 1);
      }
      return after(2);
    },
  },
  "`deduplication: { keepLastIfActive }`": {
    outcome: [1, 3],
    async bullmq({ queue, work, note, after, gate }) {
      work((job) => note(job) ?? gate.opened, { concurrency: 3 });
      for (const data of [1, 2, 3])
        await queue.add("job", data, { deduplication: { id: "a", keepLastIfActive: true } }).then(() => after(1));
      gate.open();
      return after(2);
    },
    async varve({ queue, work, note, after, gate }) {
      work({ job: (job) => note(job) ?? gate.opened }, { concurrency: 3 });
      for (const data of [1, 2, 3])
        await queue.add("job", data, { deduplication: { id: "a", mode: "keepLast" } }).then(() => after(1));
      gate.open();
      return after(2);
    },
  },
  "`FlowProducer.add`, `getChildrenValues`": {
    outcome: [2, 4],
    async bullmq({ name: queueName, flows, work, events }) {
      work(async (job) => (job.name === "child" ? 2 * job.data : Object.values(await job.getChildrenValues()).sort()));
      const children = [1, 2].map((data) => ({ name: "child", queueName, data }));
      return (await flows.add({ name: "parent", queueName, children })).job.waitUntilFinished(events);
    },
    async varve({ queue, work }) {
      work({ child: (job) => 2 * job.data, parent: async (job) => (await job.children()).map(({ result }) => result) });
      return (
        await queue.addFlow({ name: "parent", children: [1, 2].map((data) => ({ name: "child", data })) })
      ).result();
    },
  },
  "`failParentOnFailure`": failedChild("failParentOnFailure", "fail", "failed"),
  "`ignoreDependencyOnFailure`": failedChild("ignoreDependencyOnFailure", "continue", ["good"]),
  "`upsertJobScheduler`, `getJobSchedulers`, `removeJobScheduler`": {
    outcome: [["tick", "tick"], ["sync"], []],
    async bullmq({ queue, work, note, after }) {
      const names = async () => (await queue.getJobSchedulers()).map(({ key }) => key);
      await queue.upsertJobScheduler("sync", { every: 100 }, { name: "job", data: "tick" });
      work(note);
      const seen = [(await after(2)).slice(0, 2), await names()];
      await queue.removeJobScheduler("sync");
      return [...seen, await names()];
    },
    async varve({ queue, work, note, after }) {
      const names = async () => (await queue.schedules()).map(({ name }) => name);
      await queue.schedule("sync", { everyMs: 100, job: "job", data: "tick" });
      work({ job: note });
      const seen = [(await after(2)).slice(0, 2), await names()];
      await queue.unschedule("sync");
      return [...seen, await names()];
    },
  },
};
