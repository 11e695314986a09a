// A topic as a queue: `varve.work` with a worker that accepts each job, and releases some first.
// Half of the seeds use `varve.workBatches`, half have outages in the handler, and half use `createClient`.

import type { Job } from "@varve/client";
import { sleep } from "@varve/runtime";
import { Ledger } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { flakyService } from "./outages.ts";
import { closeAtShutdown, createTopics, queuePolicy, readValues, removeAll } from "./resources.ts";

export const work: Workload = {
  name: "work",
  guarantee: "every job is delivered, and another cluster repeats none that was accepted",
  start(context) {
    const { name } = context;
    const ledger = new Ledger(context);
    const usesBatches = context.random.chance(0.5);
    const hasOutages = context.random.chance(0.5);
    return {
      connectsLazily: context.random.chance(0.5),
      async setUp(client) {
        await createTopics(client, [name]);
        await client.varve.admin.queues.create(name, { topics: [name] });
      },
      write: ({ varve, random }) =>
        ledger.write((value) => varve.send(name, { key: value, value }, random.chance(0.2) ? { delayMs: 3_000 } : {})),
      serve(client) {
        const { varve, random, ports } = client;
        const options = { group: name, concurrency: 3, ...queuePolicy, onError() {} };
        const callService = hasOutages ? flakyService(client) : undefined;
        const handle = async (job: Job) => {
          await sleep(ports.clock, random.below(300));
          callService?.();
          if (random.chance(0.1)) throw new Error("a planned failure");
          ledger.delivered(job.text());
          await job.accept();
          ledger.finished(job.text());
        };
        const handleBatch = (jobs: readonly Job[]) => new Map(jobs.map((job) => [job, handle(job)]));
        const worker = usesBatches
          ? varve.workBatches(name, { ...options, batchSize: 4 }, handleBatch)
          : varve.work(name, options, handle);
        return closeAtShutdown(client, worker, worker);
      },
      check: async (client) => ledger.checkDelivered(await readValues(client, name)),
      remove: (client) => removeAll(client, name),
    };
  },
};
