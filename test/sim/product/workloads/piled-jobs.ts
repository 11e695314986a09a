// Far-off and blocked jobs that pile up beyond a queue's limits, with due jobs among them. Only ageing seeds
// scale those limits down far enough.

import type { QueueJob, Varve } from "@varve/client";
import { toFailure } from "@varve/model";
import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { closeAtShutdown, deleteQueue, queuePolicy } from "./resources.ts";

const delayMs = 30 * 86_400_000;
const bulksPerWrite = 8;
const bulkJobs = 10;
const pausedKey = "paused";

/** A full queue may reject an add. */
function ifFull(error: unknown): void {
  if (toFailure(error).code !== "POLICY_VIOLATION") throw error;
}

export const piledJobs: Workload = {
  name: "piled-jobs",
  guarantee: "an accepted job runs when it is due, however many delayed or blocked jobs are ahead of it",
  start(context) {
    const due = new Ledger(context);
    const blocked = new Ledger({ ...context, tag: `${context.tag}-blocked` });
    const early = new Set<string>();
    const queueOf = (varve: Varve) => varve.queue(context.name, queuePolicy);
    const handlers = {
      due: ({ data }: QueueJob) => due.delivered(String(data)),
      blocked: ({ data }: QueueJob) => blocked.delivered(String(data)),
      later: ({ data }: QueueJob) => void early.add(String(data)),
    };
    let delayedCount = 0;
    /** A job with a deduplication id is not packed, and counts against the lower limit. */
    function delayedJob(_: unknown, at: number) {
      const id = `${context.tag}-${delayedCount++}`;
      return { name: "later", data: id, delayMs, ...(at > 0 && { deduplication: { id } }) };
    }
    return {
      async setUp({ varve }) {
        await queueOf(varve).ready();
        await queueOf(varve).pauseKey(pausedKey);
        // Loads the queue at its leader, which otherwise takes longer than a scaled-down limit takes to fill.
        await varve.admin.queues.describe(context.name);
      },
      async write({ varve, random }) {
        const queue = queueOf(varve);
        // The pause stands for an outage of the workers, in which due jobs pile up too.
        if (random.chance(0.7)) await queue.pause();
        for (let bulk = 0; bulk < bulksPerWrite; bulk += 1) {
          await queue.addBulk(Array.from({ length: bulkJobs }, delayedJob)).catch(ifFull);
          await blocked.write((value) => queue.add("blocked", value, { key: pausedKey })).catch(ifFull);
          if (bulk % 4 === 3) await due.write((value) => queue.add("due", value)).catch(ifFull);
        }
        await queue.resume();
      },
      serve(client) {
        const worker = queueOf(client.varve).work(handlers, { concurrency: 2, onError() {} });
        return closeAtShutdown(client, worker, worker);
      },
      async check({ varve }) {
        await queueOf(varve).resume();
        const problems = [...due.checkDelivered(), ...problem("jobs ran before their time", early)];
        if (problems.length > 0) return problems;
        await queueOf(varve).resumeKey(pausedKey);
        return blocked.checkDelivered();
      },
      remove: (client) => deleteQueue(client, queueOf(client.varve)),
    };
  },
};
