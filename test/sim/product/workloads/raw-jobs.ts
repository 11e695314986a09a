// Takes jobs without a worker, as the gateways do, and rejects some of them.

import { sleep } from "@varve/runtime";
import { Ledger, problem } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { createTopics, queuePolicy, readValues, removeAll } from "./resources.ts";

const takeOptions = { limit: 4, waitMs: 1_000, from: "earliest", lockMs: queuePolicy.lockMs } as const;

export const rawJobs: Workload = {
  name: "raw-jobs",
  guarantee: "every job is delivered, and one whose rejection was confirmed has a dead letter",
  start(context) {
    const { name, costs, nowMs } = context;
    const ledger = new Ledger(context);
    const rejectedMs = new Map<string, number>();

    async function takeAndSettle({ varve: { raw }, random, signal }: Client): Promise<void> {
      for (const { record, location } of await raw.jobs.take(name, name, { ...takeOptions, stopWaiting: signal })) {
        ledger.delivered(record.text());
        const action = random.pick([{ kind: "accept" }, { kind: "reject", error: "a planned failure" }] as const);
        const [failure] = await raw.jobs.acknowledge(name, [location], action);
        if (failure === undefined && action.kind === "reject") rejectedMs.set(record.text(), nowMs());
      }
    }

    return {
      async setUp(client) {
        await createTopics(client, [name]);
        await client.varve.raw.jobs.prepare(name, name, client.signal);
      },
      write: ({ varve }) => ledger.write((value) => varve.send(name, { key: value, value })),
      async serve(client) {
        while (!client.signal.aborted) await takeAndSettle(client).catch(() => sleep(client.ports.clock, 500));
      },
      async check(client) {
        const lettered = new Set(await readValues(client, `dlq.${name}`));
        const lost = [...rejectedMs].filter(([value, atMs]) => !lettered.has(value) && !costs.mayLose(atMs));
        return [
          ...ledger.checkDelivered(),
          ...problem(
            "rejected jobs have no dead letter",
            lost.map(([value]) => value),
          ),
        ];
      },
      remove: (client) => removeAll(client, name),
    };
  },
};
