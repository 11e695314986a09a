// Jobs and flows that are added in a transaction, beside a record, or by a pipeline.

import { defineQueue, type JobTransaction, type QueueJob } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload } from "../workload.ts";
import { serveInstances } from "./instances.ts";
import { compareOutput } from "./pipeline.ts";
import { closeAtShutdown, createTopics, queuePolicy, read, readValues, removeAll } from "./resources.ts";

export const jobTransactions: Workload = {
  name: "job-transactions",
  guarantee: "a transaction stores its record and its job, or neither, and only committed jobs run",
  start(context) {
    const { costs, random, nowMs } = context;
    const { ledger, topic, add, storedJobs, checkRuns, ...run } = queueAndTopic(context);
    const aborted = new Set<string>();
    /** When each transaction's outcome was known, or the call failed. */
    const endedMs = new Map<string, number>();
    return {
      ...run,
      write: (client) =>
        ledger.write(async (value) => {
          if (random.chance(0.2)) aborted.add(value);
          const committed = client.varve.transaction(
            async (tx) => {
              await Promise.all([tx.send(topic, { key: value, value }), add(client, tx, value)]);
              if (aborted.has(value)) throw new Error("a planned abort");
            },
            { timeoutMs: 5_000 },
          );
          await committed.finally(() => endedMs.set(value, nowMs()));
        }),
      async check(client) {
        const records = await readValues(client, topic);
        const jobs = (await storedJobs(client)).map((job) => String(job.json()));
        const halves = ledger.entries.filter(({ value, sentMs }) => {
          const mayBeTorn = costs.mayTear(sentMs) || costs.mayTear(endedMs.get(value) ?? sentMs);
          return records.includes(value) !== jobs.includes(value) && !mayBeTorn;
        });
        const ran = ledger.entries.filter(({ isDelivered }) => isDelivered).map(({ value }) => value);
        return [
          ...ledger.checkStored(records),
          ...ledger.checkStored(jobs),
          ...problem(
            "transactions have only their record or their job",
            halves.map(({ value }) => value),
          ),
          ...problem("jobs of aborted transactions ran", aborted.intersection(new Set(ran))),
          ...(await checkRuns(client, jobs)),
        ];
      },
    };
  },
};

export const jobPipeline: Workload = {
  name: "job-pipeline",
  guarantee: "each input record has exactly one job, which runs",
  start(context) {
    const { ledger, topic, add, storedJobs, checkRuns, ...run } = queueAndTopic(context);
    const servePipeline = (client: Client) =>
      serveInstances(client, ({ options, disturb }) =>
        client.varve.pipeline({ ...options, id: context.name, topics: topic }, (record, tx) => {
          void add(client, tx, record.text());
          return disturb();
        }),
      );
    return {
      ...run,
      write: ({ varve }) => ledger.write((value) => varve.send(topic, { key: value, value })),
      serve: (client) => Promise.all([run.serve(client), servePipeline(client)]),
      async check(client) {
        const inputs = await readValues(client, topic);
        const expected = inputs.map((value) => JSON.stringify(value));
        return [
          ...ledger.checkStored(inputs),
          ...compareOutput(await storedJobs(client), expected, context.costs),
          ...(await checkRuns(client, inputs)),
        ];
      },
    };
  },
};

/** What both workloads have: a topic, and a queue with a worker, in which some jobs are the roots of flows. */
function queueAndTopic(context: RunContext) {
  const { name, random } = context;
  const ledger = new Ledger(context);
  const topic = `${name}.records`;
  const definition = defineQueue(`${name}.jobs`, queuePolicy);
  const strangers = new Set<unknown>();
  async function job(running: QueueJob): Promise<void> {
    for (const { result } of await running.children()) if (result !== `child of ${running.data}`) strangers.add(result);
    ledger.delivered(String(running.data));
  }
  return {
    ledger,
    topic,
    add({ varve }: Client, tx: JobTransaction, data: string): Promise<void> {
      const queue = varve.queue(definition);
      if (random.chance(0.3))
        return queue.addFlow({ name: "job", data, children: [{ name: "child", data: `child of ${data}` }] }, { tx });
      return queue.add("job", data, { tx, ...(random.chance(0.5) && { id: data, priority: 1, delayMs: 200 }) });
    },
    storedJobs: async (client: Client) =>
      (await read(client, definition.name)).filter((record) => !record.text().includes("child of")),
    async checkRuns({ varve }: Client, due: readonly string[]): Promise<string[]> {
      const { depth } = await varve.queue(definition).counts();
      return [
        ...ledger.checkDelivered(due),
        ...problem("children belong to another flow", strangers),
        ...(depth === 0 ? [] : [`${depth} jobs are unfinished`]),
      ];
    },
    setUp: (client: Client) => createTopics(client, [topic]).then(() => client.varve.queue(definition).ready()),
    serve(client: Client): Promise<void> {
      const worker = client.varve
        .queue(definition)
        .work({ job, child: ({ data }) => data }, { concurrency: 3, onError() {} });
      return closeAtShutdown(client, worker, worker);
    },
    remove: (client: Client) => removeAll(client, name),
  };
}
