// A pipeline adds a job for each placed order, and cancels it in a transaction once the order is paid.

import type { Varve } from "@varve/client";
import { sleep } from "@varve/runtime";
import { problem } from "../ledger.ts";
import type { Client } from "../workload.ts";
import { createTopics, pipelineOptions, queuePolicy, runFor } from "./resources.ts";
import { awaitThat, inRounds, type Round, repeatIf, type Step } from "./rounds.ts";

export const transactionalCancels = inRounds({
  name: "transactional-cancels",
  guarantee: "a job that a committed transaction has cancelled never runs, and the others do",
  stepsOf,
});

function stepsOf({ name, random, costs, report }: Round): Step[] {
  const input = `${name}.orders`;
  const queueOf = (varve: Varve) => varve.queue(name, queuePolicy);
  const [paid, unpaid, ran] = [new Set<string>(), new Set<string>(), new Set<string>()];
  let orderCount = 0;

  /** The orders of a failed attempt may be stored in part, so a repeat has new ones. */
  async function placeOrders({ varve }: Client): Promise<void> {
    const ids = Array.from({ length: 6 }, () => `order${++orderCount}`);
    const paidIds = ids.filter(() => random.chance(0.6));
    const events = [...ids.map((key) => ({ key, value: "placed" })), ...paidIds.map((key) => ({ key, value: "paid" }))];
    await varve.send(input, events);
    for (const id of ids) (paidIds.includes(id) ? paid : unpaid).add(id);
  }

  async function runPipeline(client: Client): Promise<void> {
    const { varve } = client;
    const queue = queueOf(varve);
    const options = { ...pipelineOptions, id: `${name}.reminders`, commitRecordsMax: random.pick([1, 4, 100]) };
    const delayMs = random.pick([0, 500]);
    const pipeline = varve.pipeline({ ...options, topics: input }, (record, tx) => {
      const id = record.keyText()!;
      return record.text() === "placed" ? queue.add("job", id, { tx, id, delayMs }) : queue.job(id).cancel({ tx });
    });
    await runFor(pipeline, pipeline, async () => {
      await sleep(client.ports.clock, 1_500, client.signal);
      const { partitions, lag } = await varve.admin.groups.lag(options.id);
      // The group has no partitions, and so no lag, until the pipeline has joined.
      repeatIf(partitions.length > 0 && lag === 0 ? [] : ["the pipeline lags"]);
    });
  }

  async function drain(client: Client): Promise<void> {
    const queue = queueOf(client.varve);
    // The marker of the last transaction may still be on its way, and the queue cannot see its cancels until then.
    const { partitions } = await queue.describe();
    repeatIf(partitions.every(({ status }) => status?.heldBack === 0) ? [] : ["a transaction is open"]);
    const worker = queue.work({ job: ({ data }) => void ran.add(String(data)) }, { onError() {} });
    await runFor(worker, worker, async () => {
      await awaitThat(client, () => problem("the jobs of unpaid orders have not run", unpaid.difference(ran)));
      await sleep(client.ports.clock, 600);
    });
    // A payment that overtakes its order cancels nothing.
    if (!costs.mayReorderKeys) report(problem("cancelled jobs have run", paid.intersection(ran)));
  }

  return [
    (client) => createTopics(client, [input]),
    ({ varve }) => queueOf(varve).ready(),
    placeOrders,
    runPipeline,
    drain,
  ];
}
