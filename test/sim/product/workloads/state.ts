// Feeds a pipeline with state, and compares its output with the model of its kind.

import { tombstone } from "@varve/client";
import { Ledger } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { serveInstances } from "./instances.ts";
import { compareOutput } from "./pipeline.ts";
import { createTopics, read, removeAll } from "./resources.ts";
import { customers, edgeKey, formerCustomer, graceMs, type Names, type StateKind, stateKinds } from "./state-kinds.ts";

/** Event time between two records. */
const stepMs = 200;
const dayMs = 86_400_000;

export const statefulPipelines: readonly Workload[] = stateKinds.map((kind) => ({
  name: kind.name,
  guarantee: "the results are those of a plain model over the input that the cluster holds, each exactly once",
  start: (context) => runOf(kind, context),
}));

function runOf(kind: StateKind, context: RunContext): WorkloadRun {
  const { name: id, costs, random } = context;
  const names: Names = {
    id,
    sales: `${id}.sales`,
    refunds: `${id}.refunds`,
    rows: `${id}.rows`,
    output: `${id}.out`,
    late: `${id}.late`,
  };
  const streams = kind.reads === "refunds" ? [names.sales, names.refunds] : [names.sales];
  const disorderMs = kind.lateOf === undefined ? graceMs / 4 : 2 * graceMs;
  const ledger = new Ledger(context);
  const startMs = Math.floor(context.nowMs()) - dayMs;
  const readReal = async (client: Client, topic: string) =>
    (await read(client, topic)).filter((record) => record.keyText() !== edgeKey && !record.text().startsWith(edgeKey));
  // The first late record creates this topic.
  const readLate = async (client: Client) =>
    (await client.varve.admin.listTopics()).some(({ name }) => name === names.late) ? readReal(client, names.late) : [];
  async function moveTime({ varve }: Client, timestamp: number): Promise<void> {
    const { partitions } = await varve.admin.describeTopic(names.sales);
    const edges = partitions.map(({ partition }) => ({
      key: edgeKey,
      value: `${edgeKey}-0`,
      partition,
      timestamp,
    }));
    for (const topic of streams) await varve.send(topic, edges);
  }
  return {
    async setUp(client) {
      await createTopics(client, [...streams, names.output]);
      // The first stream time is a leap, which takes a second record to confirm.
      if (kind.lateOf !== undefined) for (const _ of [1, 2]) await moveTime(client, startMs - disorderMs);
      if (kind.reads !== "rows") return;
      await createTopics(client, [names.rows], { "cleanup.policy": "compact" });
      const timestamp = kind.hasLaterRows ? startMs + dayMs : startMs - graceMs;
      const rows = customers.map((key) => ({ key, value: key.toUpperCase(), timestamp }));
      await client.varve.send(names.rows, [...rows, { ...tombstone(formerCustomer), timestamp }]);
    },
    write: ({ varve }) =>
      ledger.write((value, count) => {
        // Many late records in a row would show instead that the record before them has a fast clock.
        const timestamp = startMs + count * stepMs - random.below(count % 4 === 0 ? disorderMs : graceMs / 4);
        return varve.send(random.pick(streams), { key: random.pick(customers), value, timestamp });
      }),
    serve: (client) =>
      serveInstances(
        client,
        ({ options, disturb }) =>
          kind.start(client.varve, {
            ...names,
            options,
            emit(tx, value) {
              void tx.send(names.output, { key: value, value });
              return disturb();
            },
          }),
        kind.isBounded,
      ),
    /** Closes every window. */
    finish: (client) => moveTime(client, startMs + ledger.entries.length * stepMs + 4 * graceMs),
    async check(client) {
      const [sales = [], refunds = []] = await Promise.all(streams.map((topic) => readReal(client, topic)));
      const late = kind.lateOf?.(sales);
      const onTime = sales.filter((sale) => !late?.includes(sale));
      const problems = [
        ...ledger.checkStored([...sales, ...refunds].map((record) => record.text())),
        ...compareOutput(await readReal(client, names.output), kind.model(onTime, refunds), costs),
        ...(late === undefined
          ? []
          : compareOutput(
              await readLate(client),
              late.map((sale) => sale.text()),
              costs,
            )),
      ];
      return problems.length > 0 || sales.length === 0
        ? problems
        : ((await kind.checkState?.(client.varve, id, sales)) ?? []);
    },
    remove: (client) => removeAll(client, id),
  };
}
