// A pipeline without state, and the comparison of any pipeline's output with a model's.

import type { ConsumerRecord } from "@varve/client";
import type { Costs } from "../costs.ts";
import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { serveInstances } from "./instances.ts";
import { createTopics, read, readValues, removeAll } from "./resources.ts";

export const pipeline: Workload = {
  name: "pipeline",
  guarantee: "each input record has exactly one output record",
  start(context) {
    const { name, costs } = context;
    const [input, output] = [`${name}.in`, `${name}.out`];
    const ledger = new Ledger(context);
    return {
      setUp: (client) => createTopics(client, [input, output]),
      write: ({ varve }) => ledger.write((value) => varve.send(input, { key: value, value })),
      serve: (client) =>
        serveInstances(client, ({ options, disturb }) =>
          client.varve.pipeline({ ...options, id: name, topics: input }, ({ value }, tx) => {
            void tx.send(output, { key: `out ${value}`, value });
            return disturb();
          }),
        ),
      async check(client) {
        const inputs = await readValues(client, input);
        return [...ledger.checkStored(inputs), ...compareOutput(await read(client, output), inputs, costs)];
      },
      remove: (client) => removeAll(client, name),
    };
  },
};

/** Each expected value must be there once. Only a record that was written while work may be repeated is forgiven. */
export function compareOutput(output: readonly ConsumerRecord[], expected: readonly string[], costs: Costs): string[] {
  const subtract = (values: readonly string[], others: readonly string[]) => {
    const counts = new Map(Array.from(Map.groupBy(others, String), ([value, all]) => [value, all.length]));
    return values.filter((value) => counts.set(value, (counts.get(value) ?? 0) - 1).get(value)! < 0);
  };
  const valuesOf = (records: readonly ConsumerRecord[]) => records.map((record) => record.text());
  const exact = output.filter(({ timestamp }) => !costs.mayTear(timestamp));
  return [
    ...problem("results are missing", subtract(expected, valuesOf(output))),
    ...problem("results are wrong or repeated", subtract(valuesOf(exact), expected)),
  ];
}
