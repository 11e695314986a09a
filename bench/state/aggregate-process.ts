// Varve's side of the state rows: `count|window|disk BOOTSTRAP ID RECORDS KEYS DIRECTORY`. It prints
// its records per second, without the first quarter of them, and then waits to be killed.

import { type ConsumerRecord, connect } from "@varve/client";
import { aggregate, keyedState } from "@varve/client/state";

const [kind, bootstrap, id, recordsText, , directory] = process.argv.slice(2) as [string, string, string, ...string[]];
const records = Number(recordsText);
const warmUpRecords = Math.floor(records / 4);
let [seen, startMs] = [0, 0];

function tick(): void {
  if (++seen === warmUpRecords) startMs = performance.now();
  if (seen === records) console.log(((records - warmUpRecords) * 1_000) / (performance.now() - startMs));
}

const adding = (amountOf: (record: ConsumerRecord) => number) => (sum: number, record: ConsumerRecord) => {
  tick();
  return sum + amountOf(record);
};

const varve = await connect(bootstrap);
const shared = { id, topics: "in" };
if (kind === "count") {
  await aggregate(varve, { ...shared, initial: 0, add: adding(() => 1) }, ({ key, value }, tx) =>
    tx.send(`${id}.out`, { key, value: `${value}` }),
  );
} else if (kind === "window") {
  const window = { window: { sizeMs: 60_000 }, graceMs: 5_000, emit: "update" } as const;
  const add = adding((record) => Number(record.text()));
  await aggregate(varve, { ...shared, ...window, initial: 0, add }, ({ key, startMs, value }, tx) =>
    tx.send(`${id}.out`, { key, value: `${startMs} ${value}` }),
  );
} else {
  await varve.pipeline({ ...shared, state: keyedState<number>({ directory }) }, (record, tx) => {
    const key = record.keyText()!;
    const count = (tx.state.get(key) ?? 0) + 1;
    tx.state.set(key, count);
    tick();
    return count > 1 ? tx.send(`${id}.out`, { key, value: "1" }) : undefined;
  });
}
