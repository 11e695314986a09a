// A queue object with a rate limit. Each job's `ref` is saved as JSON, and another process asks for its result.

import { JobError, type Varve } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { closeAtShutdown, deleteQueue, queuePolicy } from "./resources.ts";

const policy = { ...queuePolicy, rateLimit: { jobs: 30 }, resultRetentionMs: 3_600_000 };
/** Each lookup costs several calls, so of the kept jobs only a sample is checked. */
const checkedKeptMax = 20;

export const jobRefs: Workload = {
  name: "job-refs",
  guarantee: "a saved ref gives its own job's result, and never that of a job which has taken a lost one's offset",
  start(context) {
    const ledger = new Ledger(context, { expires: true });
    const refs = new Map<string, string>();
    const queueOf = (varve: Varve) => varve.queue(context.name, policy);
    async function resultOf(varve: Varve, ref: string): Promise<unknown> {
      try {
        return await queueOf(varve).job(JSON.parse(ref)).result();
      } catch (error) {
        if (error instanceof JobError) return undefined;
        throw error;
      }
    }
    return {
      setUp: ({ varve }) => queueOf(varve).ready(),
      write: ({ varve }) =>
        ledger.write(async (value) => {
          const { ref } = await queueOf(varve).add("job", value);
          refs.set(value, JSON.stringify(ref));
        }),
      serve(client) {
        const worker = queueOf(client.varve).work({ job: ({ data }) => data }, { concurrency: 3, onError() {} });
        return closeAtShutdown(client, worker, worker);
      },
      async check({ varve }) {
        const kept = new Set(ledger.kept.map(({ value }) => value));
        const wrong: string[] = [];
        const stride = Math.ceil(refs.size / checkedKeptMax);
        for (const [value, ref] of [...refs].filter(([value], at) => !kept.has(value) || at % stride === 0)) {
          const result = await resultOf(varve, ref);
          if (result !== value && (result !== undefined || kept.has(value))) wrong.push(`${value} with ${result}`);
        }
        return problem("refs give a wrong result", wrong);
      },
      remove: (client) => deleteQueue(client, queueOf(client.varve)),
    };
  },
};
