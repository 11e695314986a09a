// Appends records with the default producer, and reads them back.

import { Ledger, problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { createTopics, read, removeAll } from "./resources.ts";

export const log: Workload = {
  name: "log",
  guarantee: "an acknowledged record is stored once, at the offset of its receipt",
  start(context) {
    const { name } = context;
    const ledger = new Ledger(context);
    const places = new Map<string, string>();
    const placeOf = ({ partition, offset }: { partition: number; offset: number | undefined }) =>
      `${partition}@${offset}`;
    return {
      setUp: (client) => createTopics(client, [name]),
      write: ({ varve }) =>
        ledger.write(async (value) => places.set(value, placeOf(await varve.send(name, { key: value, value })))),
      async check(client) {
        const records = await read(client, name);
        const moved = records.filter((record) => (places.get(record.text()) ?? placeOf(record)) !== placeOf(record));
        return [
          ...ledger.checkStored(records.map((record) => record.text())),
          ...problem("records are not at their receipts' offsets", moved.map(placeOf)),
        ];
      },
      remove: (client) => removeAll(client, name),
    };
  },
};
