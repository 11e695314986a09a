// Rewrites a few keys of a compacted topic, and reads the topic whole or through `varve.table`.

import type { Table } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { closeAtShutdown, createTopics, read, removeAll } from "./resources.ts";

const keyCount = 5;
const config = { "cleanup.policy": "compact", "segment.ms": 2_000, "min.cleanable.dirty.ratio": 0 };
/** The compaction lag, which outlasts a seed's pauses. */
const lagMs = 100 * 86_400_000;

const countOf = (value: string) => Number(value.split("-")[1]);

export const compaction: Workload = {
  name: "compaction",
  guarantee: "each key keeps its latest value, and all its values for the compaction lag that the topic began with",
  config: (_, random) => ({ "log.cleaner.min.compaction.lag.ms": random.pick([0, lagMs]) }),
  start(context) {
    const { name } = context;
    const ledger = new Ledger(context);
    const rows = rowsRun(context, ledger);
    let keepsHistory = false;
    return {
      ...rows,
      async setUp(client) {
        await rows.setUp(client);
        const entries = await client.varve.admin.describeConfigs(name);
        keepsHistory = entries.some(({ key, value }) => key === "min.compaction.lag.ms" && Number(value) === lagMs);
      },
      async check(client) {
        const values = (await read(client, name)).map((record) => record.text());
        return keepsHistory ? ledger.checkStored(values) : staleKeys(ledger, values);
      },
    };
  },
};

export const table: Workload = {
  name: "table",
  guarantee: "a table that follows its topic has the latest committed value of each key",
  start(context) {
    const ledger = new Ledger(context);
    let current: Table<string> | undefined;
    const rows = rowsRun(context, ledger);
    const abortRow: Parameters<Client["varve"]["transaction"]>[0] = async (tx) => {
      await tx.send(context.name, { key: "aborted", value: "aborted" });
      throw new Error("a planned abort");
    };
    return {
      ...rows,
      write: (client) =>
        context.random.chance(0.1) ? client.varve.transaction(abortRow, { timeoutMs: 5_000 }) : rows.write(client),
      async serve(client) {
        current = undefined;
        // Unlike a table that is open, one that is opening gives up during an outage.
        while (current === undefined && !client.signal.aborted)
          current = await client.varve.table(context.name).catch(() => undefined);
        if (!client.signal.aborted) await closeAtShutdown(client, current!, current!.closed);
      },
      check: async () =>
        staleKeys(
          ledger,
          Array.from(current ?? [], ([, value]) => value),
        ),
    };
  },
};

function rowsRun({ name }: RunContext, ledger: Ledger): Omit<WorkloadRun, "check"> {
  // A key keeps its partition when the topic grows.
  const send = ({ varve }: Client, value: string, row: number) =>
    varve.send(name, { key: `row${row}`, value, partition: row % 2 });
  return {
    setUp: (client) => createTopics(client, [name], config),
    write: (client) => ledger.write((value, count) => send(client, value, count % keyCount)),
    remove: (client) => removeAll(client, name),
  };
}

function staleKeys(ledger: Ledger, values: readonly string[]): string[] {
  const isCovered = (acked: number) =>
    values.some((value) => countOf(value) % keyCount === acked % keyCount && countOf(value) >= acked);
  const sent = new Set(ledger.entries.map(({ value }) => value));
  return [
    ...problem(
      "acknowledged values have no equal or later one",
      ledger.kept.map(({ value }) => value).filter((value) => !isCovered(countOf(value))),
    ),
    ...problem(
      "values are deleted or invented ones",
      values.filter((value) => !sent.has(value)),
    ),
  ];
}
