// Purges or empties a queue while a transaction is open on its topic, with committed jobs behind that transaction.

import type { Varve } from "@varve/client";
import { sleep } from "@varve/runtime";
import { problem } from "../ledger.ts";
import type { Client } from "../workload.ts";
import { queuePolicy, runFor } from "./resources.ts";
import { awaitThat, inRounds, type Round, repeatIf, type Step } from "./rounds.ts";

export const purges = inRounds({
  name: "purges",
  guarantee: "a job that was acknowledged before a successful purge never runs, and a later one does",
  stepsOf,
});

function stepsOf({ name, random, report }: Round): Step[] {
  const queueOf = (varve: Varve) => varve.queue(name, queuePolicy);
  const [dropped, due, ran] = [new Set<string>(), new Set<string>(), new Set<string>()];
  let jobCount = 0;

  async function addJobs({ varve }: Client): Promise<string[]> {
    const values = Array.from({ length: 3 }, () => `job${++jobCount}`);
    for (const value of values) await queueOf(varve).add("job", value, random.pick([{}, { delayMs: 500 }]));
    return values;
  }

  async function purgeBesideTransaction(client: Client): Promise<void> {
    const { varve, ports } = client;
    const queue = queueOf(varve);
    const [opened, isPurging] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const body: Parameters<Varve["transaction"]>[0] = async (tx) => {
      await queue.add("job", "transactional", { tx });
      opened.resolve();
      await isPurging.promise;
      await sleep(ports.clock, random.below(2_000));
      if (random.chance(0.5)) throw new Error("a planned abort");
    };
    const ended = varve.transaction(body, { id: name, timeoutMs: 10_000 }).catch(opened.reject);
    const drop = random.pick([
      () => queue.purge(),
      () => queue.purge({ states: ["ready", "delayed"] }),
      () => queue.empty(),
    ]);
    try {
      const behind = await opened.promise.then(() => addJobs(client)).finally(isPurging.resolve);
      await drop();
      for (const value of behind) dropped.add(value);
    } finally {
      await ended;
    }
  }

  async function drain(client: Client): Promise<void> {
    const queue = queueOf(client.varve);
    const worker = queue.work({ job: ({ data }) => void ran.add(String(data)) }, { onError() {} });
    await runFor(worker, worker, async () => {
      await awaitThat(client, () => problem("jobs from after the purge have not run", due.difference(ran)));
      await sleep(client.ports.clock, 600);
      const { depth } = await queue.counts();
      repeatIf(depth === 0 ? [] : [`${depth} jobs are unfinished`]);
    });
    report(problem("purged jobs have run", dropped.intersection(ran)));
  }

  return [
    ({ varve }) => queueOf(varve).ready(),
    purgeBesideTransaction,
    async (client) => {
      for (const value of await addJobs(client)) due.add(value);
    },
    drain,
  ];
}
