// A queue object with jobs that run at once, and jobs that wait for the end of the seed unless `empty()` drops them.

import type { Varve } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { closeAtShutdown, deleteQueue, queuePolicy } from "./resources.ts";

export const queueObject: Workload = {
  name: "queue-object",
  guarantee: "every job runs, unless empty() has dropped it, and then it never does",
  start(context) {
    const { name, costs, random, nowMs } = context;
    const [running, waiting] = [new Ledger(context), new Ledger(context)];
    const queuesOf = (varve: Varve) =>
      [varve.queue(name, queuePolicy), varve.queue(`${name}.waiting`, queuePolicy)] as const;
    const empties: { readonly startMs: number; doneMs?: number }[] = [];
    const usesBatches = random.chance(0.5);
    let isWaitingServed = false;
    return {
      async setUp({ varve }) {
        for (const queue of queuesOf(varve)) await queue.ready();
      },
      async write({ varve }) {
        const [first, second] = queuesOf(varve);
        await running.write((value) => first.add("job", value, { priority: random.below(3) }));
        await waiting.write((value) => second.add("job", value));
        if (!random.chance(0.15)) return;
        const empty: (typeof empties)[number] = { startMs: nowMs() };
        empties.push(empty);
        await second.empty();
        empty.doneMs = nowMs();
      },
      serve(client) {
        const [queue] = queuesOf(client.varve);
        const job = ({ data }: { readonly data: unknown }) => running.delivered(String(data));
        const worker = usesBatches
          ? queue.workBatches({ job: (jobs) => new Map(jobs.map((each) => [each, job(each)])) }, { batchSize: 4 })
          : queue.work({ job });
        return closeAtShutdown(client, worker, worker);
      },
      async check({ varve }) {
        // A worker that fails leaves jobs unfinished, which the checks below report.
        if (!isWaitingServed)
          queuesOf(varve)[1]
            .work({ job: ({ data }) => waiting.delivered(String(data)) })
            .catch(() => {});
        isWaitingServed = true;
        const lastingEmpties = empties.filter(({ doneMs }) => doneMs !== undefined && !costs.mayLose(doneMs));
        const isAfter = (timeMs: number) => (empty: { readonly startMs: number }) => empty.startMs >= timeMs;
        const skipped = waiting.kept.filter(
          ({ isDelivered, sentMs }) => !isDelivered && !empties.some(isAfter(sentMs)),
        );
        const revived = waiting.entries.filter(
          ({ isDelivered, ackedMs }) => isDelivered && ackedMs !== undefined && lastingEmpties.some(isAfter(ackedMs)),
        );
        const { depth } = await queuesOf(varve)[1].counts();
        return [
          ...running.checkDelivered(),
          ...waiting.checkKnown(),
          ...problem(
            "jobs that were added after the last empty() never ran",
            skipped.map(({ value }) => value),
          ),
          ...problem(
            "jobs ran after empty() had dropped them",
            revived.map(({ value }) => value),
          ),
          ...(depth === 0 ? [] : [`${depth} jobs are unfinished`]),
        ];
      },
      async remove(client) {
        for (const queue of queuesOf(client.varve)) await deleteQueue(client, queue);
      },
    };
  },
};
