// Transactions across two topics, which commit or abort at once, or stay open for longer than a seed's events.

import { untilAborted } from "@varve/runtime";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { createTopics, readValues, removeAll } from "./resources.ts";

const guarantee =
  "a transaction is in both topics or in neither, a committed one in both, and an aborted one in neither";
const openMsMax = 600_000;

export const transactions: Workload = {
  name: "transactions",
  guarantee,
  start: transfers,
};

export const longTransaction: Workload = {
  name: "long-transaction",
  guarantee,
  start(context) {
    const run = transfers(context);
    const topic = `${context.name}.open`;
    const holdOpen = ({ varve, signal }: Client) =>
      varve.transaction(
        async (tx) => {
          await tx.send(topic, { value: "open" });
          await untilAborted(new Promise(() => {}), signal);
        },
        // The id lets the next process abort what a killed one has left open.
        { id: context.name, timeoutMs: openMsMax },
      );
    return {
      ...run,
      setUp: (client) => createTopics(client, [topic]).then(() => run.setUp(client)),
      async serve(client) {
        while (!client.signal.aborted) await holdOpen(client).catch(() => {});
        // A fault can defeat the abort, and a clean promotion would wait for the timeout.
        const abort = () => client.varve.transaction((tx) => tx.send(topic, []), { id: context.name }).then(() => true);
        while (!client.varve.isClosed && !(await abort().catch(() => false)));
      },
      check: async (client) => [
        ...(await run.check(client)),
        ...problem("records of an open transaction are committed", await readValues(client, topic)),
      ],
    };
  },
};

/** One transaction, which writes `value` to each of `topics`. */
export interface Transfer {
  readonly topics: readonly string[];
  readonly value: string;
  readonly isAborted: boolean;
}

async function transactWithSdk({ varve }: Client, { topics, value, isAborted }: Transfer): Promise<void> {
  const body: Parameters<typeof varve.transaction>[0] = async (tx) => {
    for (const topic of topics) await tx.send(topic, { key: `${topic} ${value}`, value });
    if (isAborted) throw new Error("a planned abort");
  };
  await varve.transaction(body, { timeoutMs: 5_000 });
}

/** @param transact resolves only if the transaction has committed. */
export function transfers(context: RunContext, transact: typeof transactWithSdk = transactWithSdk): WorkloadRun {
  const { name, costs, random } = context;
  const topics = [`${name}.left`, `${name}.right`];
  const ledger = new Ledger(context);
  const aborted = new Set<string>();
  /** When each transaction's outcome was known, or the call failed. */
  const endedMs = new Map<string, number>();
  return {
    setUp: (client) => createTopics(client, topics),
    write: (client) =>
      ledger.write(async (value) => {
        const isAborted = random.chance(0.2);
        if (isAborted) aborted.add(value);
        await transact(client, { topics, value, isAborted }).finally(() => endedMs.set(value, context.nowMs()));
      }),
    async check(client) {
      const [left, right] = [await readValues(client, topics[0]!), await readValues(client, topics[1]!)];
      const halves = ledger.entries.filter(({ value, sentMs }) => {
        const mayBeTorn = costs.mayTear(sentMs) || costs.mayTear(endedMs.get(value) ?? sentMs);
        return left.includes(value) !== right.includes(value) && !mayBeTorn;
      });
      return [
        ...ledger.checkStored(left),
        ...ledger.checkStored(right),
        ...problem(
          "transactions are in one topic only",
          halves.map(({ value }) => value),
        ),
        ...problem("aborted transactions are visible", aborted.intersection(new Set([...left, ...right]))),
      ];
    },
    remove: (client) => removeAll(client, name),
  };
}
