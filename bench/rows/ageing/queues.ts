// What delayed jobs and finished jobs cost a broker as they accumulate.

import { randomBytes } from "node:crypto";
import { globSync, readFileSync, statSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { type Offset, queueTopicName } from "@varve/model";
import { type BrokerOptions, retry } from "../../broker-process.ts";
import { spawnProbedBroker } from "../../probed-broker.ts";
import { type Row, rowOfPairs } from "../../row.ts";
import { fill } from "./fill.ts";

const monthMs = 30 * 86_400_000;
const bulkJobs = 1_000;

export const ageingDelayedJobs: Row = rowOfPairs(
  {
    name: "ageing-delayed-jobs",
    about: "20 million jobs that are due within a month, a due job behind them, then a deletion of 95% of the records",
    measures: {
      memory: { unit: "MiB", goal: { kind: "at most", value: 200 } },
      "longest block": { unit: "ms of CPU", goal: { kind: "at most", value: 100 } },
    },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    const count = isQuick ? 200_000 : 20_000_000;
    await using first = await startQueue({ directory });
    await first.work();
    await first.add(count, () => ({ delayMs: Math.round(monthMs * (1 - 0.9 * Math.random())) }));
    await first.runOne();
    // The restart empties the log's caches.
    await using second = await first.restart();
    const { broker, varve, queue } = second;
    await second.work();
    await second.runOne();
    const memory = { value: (await broker.liveBytes()) / 2 ** 20 };
    await broker.longestBlockMs();
    await queue.pauseKey("any");
    await varve.admin.deleteRecords("q", [{ partition: 0, before: (count - count / 20) as Offset }]);
    await second.runOne();
    return { memory, "longest block": { value: await broker.longestBlockMs() } };
  },
);

export const ageingScatteredJobs: Row = rowOfPairs(
  {
    name: "ageing-scattered-jobs",
    about: "100,000 delayed jobs of 1 kB in batches of 10, of which every 50th is made due, in random order",
    // A read starts at an index entry, and is repeated if the batch turns out to be longer.
    measures: { read: { unit: "kB per job", goal: { kind: "at most", value: 30 } } },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    const count = isQuick ? 5_000 : 100_000;
    await using first = await startQueue({ directory });
    await first.work();
    const offsets: number[] = [];
    const job = () => ({ name: "job", data: randomBytes(750).toString("base64"), delayMs: monthMs });
    for (let at = 0; at < count; at += 10) {
      await first.queue.addBulk(Array.from({ length: 10 }, job));
      if (at % 50 === 0) offsets.splice(Math.floor(Math.random() * (offsets.length + 1)), 0, at);
    }
    await first.runOne();
    await using second = await first.restart();
    await second.work();
    await second.runOne();
    const readBytes = () => Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${second.broker.pid}/io`, "utf8"))![1]);
    const before = readBytes();
    await fill(offsets.length, 8, (at) => second.queue.job({ topic: "q", partition: 0, offset: offsets[at] }).retry());
    await second.runOne();
    return { read: { value: (readBytes() - before) / offsets.length / 1_000 } };
  },
);

export const ageingResults: Row = rowOfPairs(
  {
    name: "ageing-results",
    about: "a start until the queue responds, after 400,000 jobs whose results have expired, against 40,000",
    measures: {
      start: { unit: "s of CPU", goal: { kind: "ratio at most", ratio: 1.3 } },
      log: { unit: "kB", goal: { kind: "at most", value: 1_000 } },
    },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    const startAfter = async (count: number) => {
      await using first = await startQueue({ directory });
      await first.work();
      await first.add(count, () => ({}));
      await first.runOne();
      // Without a deduplication window, the endings of jobs are kept for two minutes. Two checks of the
      // log cleaner later, the shard has been seen to be quiet, and is compacted.
      await delay(isQuick ? 0 : 165_000);
      await using second = await first.restart();
      await retry(() => second.varve.admin.queues.describe("q"));
      const seconds = second.broker.cpuSeconds();
      const { topicId } = await second.varve.admin.describeTopic(queueTopicName);
      const segments = globSync(`${second.broker.dataDirectory}/**/${topicId}-*/*.log`);
      return { seconds, kilobytes: segments.reduce((sum, path) => sum + statSync(path).size, 0) / 1_000 };
    };
    const count = isQuick ? 1_000 : 40_000;
    const [floor, value] = await Promise.all([startAfter(count), startAfter(10 * count)]);
    return {
      start: { floor: floor.seconds, value: value.seconds },
      log: { floor: floor.kilobytes, value: value.kilobytes },
    };
  },
);

/** Starts a broker, and a client of its queue "q". */
async function startQueue(options: BrokerOptions) {
  await using stack = new AsyncDisposableStack();
  const broker = stack.use(await spawnProbedBroker(options));
  const varve = stack.use(await connect(broker.address));
  const queue = varve.queue("q", { resultRetentionMs: 1_000, deduplicationWindowMs: 0 });
  const owned = stack.move();
  return {
    broker,
    varve,
    queue,
    work: () => queue.work({ job: () => "done" }, { concurrency: 500 }).ready(),
    add: (count: number, optionsOf: () => { delayMs?: number }) =>
      fill(count / bulkJobs, 4, () =>
        queue.addBulk(Array.from({ length: bulkJobs }, () => ({ name: "job", data: 0, ...optionsOf() }))),
      ),
    /** Resolves when a job that is added now has run, and so the queue has read all earlier ones. */
    async runOne() {
      const job = await queue.add("job", 0);
      while (!(await retry(() => job.status())).isFinished) await delay(200);
    },
    async restart() {
      await varve.close();
      await broker.end("SIGTERM");
      return startQueue({ ...options, dataDirectory: broker.dataDirectory });
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}
