// The demo's aggregate, a process of its own: the number and size of each package's files.

import process from "node:process";
import { type ConnectOptions, connect } from "../../packages/client/src/index.ts";
import { keyedState } from "../../packages/client/src/state/index.ts";
import { type Total, withFile } from "./sums.ts";

/** Sent over the IPC channel, which keeps the password off the command line. */
export interface CounterSettings {
  readonly bootstrap: string;
  readonly credentials: ConnectOptions;
  readonly id: string;
  readonly topic: string;
  readonly totalsTopic: string;
  /** The process sends itself SIGKILL at this record, counted from 1. */
  readonly fatalRecord: number | undefined;
}

async function count({ bootstrap, credentials, id, topic, totalsTopic, fatalRecord }: CounterSettings): Promise<void> {
  await using varve = await connect(bootstrap, { ...credentials, onWarning() {} });
  let records = 0;
  // The timeout is short, so that the transaction of a killed process ends soon.
  const options = { id, topics: topic, until: "end", timeoutMs: 3_000, commitRecordsMax: 1_000 } as const;
  await varve.pipeline({ ...options, state: keyedState<Total>() }, (record, tx) => {
    if (++records === fatalRecord) process.kill(process.pid, "SIGKILL");
    const key = record.keyText();
    if (key === undefined) return;
    const total = withFile(tx.state.get(key), record);
    tx.state.set(key, total);
    return tx.send(totalsTopic, { key, value: JSON.stringify(total) });
  });
}

// The demo was killed.
process.once("disconnect", () => process.exit(1));
process.once("message", (settings: CounterSettings) => void count(settings).then(() => process.exit(0)));
