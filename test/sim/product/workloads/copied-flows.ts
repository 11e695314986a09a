// A queue of flows is replayed into a queue whose worker is running, or restored, and the flows run in the copy.

import type { QueueJob, Varve } from "@varve/client";
import { problem } from "../ledger.ts";
import type { Client } from "../workload.ts";
import { replaying, restoring } from "./copiers.ts";
import { queuePolicy, read, runFor } from "./resources.ts";
import { awaitThat, inRounds, type Round, type Step } from "./rounds.ts";

const guarantee = "in the copy, every whole flow runs, and a parent runs only with the results of its own children";
const childCount = 3;

export const replayedFlows = inRounds({
  name: "replayed-flows",
  guarantee,
  stepsOf: (round) => stepsOf(round, "replay"),
});

export const restoredFlows = inRounds({
  name: "restored-flows",
  guarantee,
  stepsOf: (round) => stepsOf(round, "restore"),
});

const childrenOf = (flow: string) => Array.from({ length: childCount }, (_, at) => `${flow}/${at}`);

function stepsOf(round: Round, way: "replay" | "restore"): Step[] {
  const { name, random, report } = round;
  const [from, to] = [`${name}.source`, `${name}.copy`];
  const flowCount = random.integer(3, 6);
  const padding = " ".repeat(random.pick([0, 900]));
  const [firstOmitted, omittedCount] = [random.integer(1, 6), way === "replay" ? random.pick([0, 0, 4, 5]) : 0];
  const isOmitted = (offset: number) => offset >= firstOmitted && offset < firstOmitted + omittedCount;
  const where = omittedCount > 0 ? `offset < ${firstOmitted} || offset >= ${firstOmitted + omittedCount}` : undefined;
  const replay = replaying(round, { from, to, where });
  const { backUp, restore } = restoring({ from, to });
  const copyConfig = random.pick([{}, { "max.message.bytes": 8_000 }]);
  const queueOf = (varve: Varve, queue: string) => varve.queue(queue, queuePolicy);
  /** The flows that must run in the copy, and those that have. */
  const [due, ran] = [new Set<string>(), new Set<string>()];
  let addCount = 0;

  async function addFlow({ varve }: Client, queue: string): Promise<string> {
    const flow = `flow${++addCount}`;
    const children = childrenOf(flow).map((data) => ({ name: "child", data: data + padding }));
    await queueOf(varve, queue).addFlow({ name: "parent", data: flow, children });
    return flow;
  }

  /** A flow's records are consecutive, and the parent is the first. */
  async function forgetPartialFlows(client: Client): Promise<void> {
    for (const record of await read(client, from))
      if (isOmitted(record.offset)) due.delete(/flow\d+/.exec(record.text())![0]);
  }

  async function besideWorker(client: Client, work: () => Promise<unknown>): Promise<void> {
    const child = ({ data }: QueueJob) => String(data).trim();
    async function parent(job: QueueJob): Promise<void> {
      const flow = String(job.data);
      const results = (await job.children()).map(({ result }) => result).join();
      if (results !== childrenOf(flow).join()) report([`${flow} has run with the results ${results}`]);
      ran.add(flow);
    }
    const worker = queueOf(client.varve, to).work({ child, parent }, { concurrency: 3, onError() {} });
    await runFor(worker, worker, work);
  }

  const runDueFlows: Step = (client) =>
    besideWorker(client, () => awaitThat(client, () => problem("flows have not run", due.difference(ran))));
  const replaySteps: Step[] = [
    async (client) => {
      await forgetPartialFlows(client);
      await queueOf(client.varve, to).ready();
      await client.varve.admin.alterConfigs(to, { set: { "retention.ms": -1, ...copyConfig } });
    },
    (client) => besideWorker(client, () => replay.run(client)),
    replay.verify,
  ];
  return [
    async (client) => {
      while (due.size < flowCount) due.add(await addFlow(client, from));
    },
    ...(way === "replay" ? replaySteps : [backUp, restore]),
    async (client) => due.add(await addFlow(client, to)),
    runDueFlows,
  ];
}
