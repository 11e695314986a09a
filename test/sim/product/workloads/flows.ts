// A queue object whose jobs are flows: a parent that runs after its two children, and reads their results.

import type { QueueJob, Varve } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { closeAtShutdown, deleteQueue, queuePolicy } from "./resources.ts";

const childrenOf = (value: string) => [`${value}/1`, `${value}/2`];

export const flows: Workload = {
  name: "flows",
  guarantee: "every parent runs, and only with the results of its own children",
  start(context) {
    const ledger = new Ledger(context);
    const wrongResults = new Set<string>();
    const queueOf = (varve: Varve) => varve.queue(context.name, queuePolicy);
    function child({ data }: QueueJob): unknown {
      if (context.random.chance(0.2)) throw new Error("a planned failure");
      return data;
    }
    async function parent(job: QueueJob): Promise<void> {
      const value = String(job.data);
      const results = (await job.children()).map(({ result }) => result).join();
      if (results !== childrenOf(value).join()) wrongResults.add(`${value} with ${results}`);
      ledger.delivered(value);
    }
    return {
      setUp: ({ varve }) => queueOf(varve).ready(),
      write: ({ varve }) =>
        ledger.write((value) => {
          const children = childrenOf(value).map((data) => ({ name: "child", data }));
          return queueOf(varve).addFlow({ name: "parent", data: value, children });
        }),
      serve(client) {
        const worker = queueOf(client.varve).work({ child, parent }, { concurrency: 3, onError() {} });
        return closeAtShutdown(client, worker, worker);
      },
      async check({ varve }) {
        const { depth } = await queueOf(varve).counts();
        return [
          ...ledger.checkDelivered(),
          ...problem("parents got wrong results", wrongResults),
          ...(depth === 0 ? [] : [`${depth} jobs are unfinished`]),
        ];
      },
      remove: (client) => deleteQueue(client, queueOf(client.varve)),
    };
  },
};
