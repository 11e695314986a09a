// Jobs that a rule keeps waiting: those of a paused key, and debounced ones with a longest wait.

import type { QueueJob, Varve } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { closeAtShutdown, deleteQueue, queuePolicy } from "./resources.ts";

export const pausedKeys: Workload = {
  name: "paused-keys",
  guarantee: "no job runs while its key is paused, and every job runs afterwards",
  start(context) {
    const { name, costs, random, nowMs } = context;
    const ledger = new Ledger(context);
    const queueOf = (varve: Varve) => varve.queue(name, queuePolicy);
    /** By key, when its pause was acknowledged. A key leaves before its first resume is sent. */
    const pausedMs = new Map<string, number>();
    /** The entries of `pausedMs` whose jobs have run. */
    const overrun = new Map<string, number>();
    function job(running: QueueJob): unknown {
      const key = running.raw.keyText()!;
      if (pausedMs.has(key)) overrun.set(key, pausedMs.get(key)!);
      return random.chance(0.1) ? running.pauseKey({ delayMs: 300 }) : ledger.delivered(String(running.data));
    }
    function resume(varve: Varve, key: string): Promise<void> {
      pausedMs.delete(key);
      return queueOf(varve).resumeKey(key);
    }
    return {
      setUp: ({ varve }) => queueOf(varve).ready(),
      async write({ varve }) {
        await ledger.write(async (value) => {
          const queue = queueOf(varve);
          const key = random.chance(0.5) ? value : "shared";
          if (key === value) await queue.pauseKey(key).then(() => pausedMs.set(key, nowMs()));
          await queue.add("job", value, { key });
        });
        const [oldest] = pausedMs.keys();
        if (oldest !== undefined && random.chance(0.3)) await resume(varve, oldest);
      },
      serve(client) {
        const worker = queueOf(client.varve).work({ job }, { concurrency: 2, onError() {} });
        return closeAtShutdown(client, worker, worker);
      },
      async check({ varve }) {
        for (const { key } of await queueOf(varve).pausedKeys()) await resume(varve, key);
        const keys = [...overrun].filter(([, atMs]) => !costs.mayLose(atMs)).map(([key]) => key);
        return [...ledger.checkDelivered(), ...problem("jobs ran while their keys were paused", keys)];
      },
      remove: (client) => deleteQueue(client, queueOf(client.varve)),
    };
  },
};

/** The jobs outwait the seed and its pauses, so that their due times can be checked whatever the outages and the clocks' skew. */
const periodMs = 100 * 86_400_000;
const burstUpdates = 8;

export const longestWait: Workload = {
  name: "longest-wait",
  guarantee: "a debounced burst leaves one job, which is due by the longest wait of its first update",
  start(context) {
    const ledger = new Ledger(context);
    const queueOf = (varve: Varve) => varve.queue(context.name, queuePolicy);
    const updates = new Map<unknown, { readonly id: string; readonly waitMs: number }>();
    const early = new Set<unknown>();
    return {
      setUp: ({ varve }) => queueOf(varve).ready(),
      write: ({ varve }) =>
        ledger.write((value, count) => {
          const id = `burst-${Math.floor(count / burstUpdates)}`;
          const waitMs = (count % burstUpdates === 0 ? 1 : 3) * periodMs;
          updates.set(value, { id, waitMs });
          return queueOf(varve).add("job", value, {
            delayMs: waitMs,
            deduplication: { id, mode: "debounce", maxWaitMs: waitMs },
          });
        }),
      serve(client) {
        const worker = queueOf(client.varve).work({ job: ({ data }) => void early.add(data) });
        return closeAtShutdown(client, worker, worker);
      },
      async check({ varve }) {
        const { jobs } = await queueOf(varve).jobs({ limit: 1_000 });
        const waiting = Map.groupBy(jobs, ({ data }) => updates.get(data)?.id);
        const unserved = ledger.kept.filter(({ value, sentMs }) => {
          const { id, waitMs } = updates.get(value)!;
          return !waiting.get(id)?.some(({ dueTimeMs = 0 }) => dueTimeMs < sentMs + waitMs + periodMs);
        });
        return [
          ...problem(
            "updates have no job that is due within their longest wait",
            unserved.map(({ value }) => value),
          ),
          ...problem(
            "bursts have several jobs",
            [...waiting.keys()].filter((id) => waiting.get(id)!.length > 1),
          ),
          ...problem("jobs are deleted or invented ones", waiting.get(undefined)?.map(({ data }) => data) ?? []),
          ...problem("jobs ran before their time", early),
        ];
      },
      remove: (client) => deleteQueue(client, queueOf(client.varve)),
    };
  },
};
