// A member process of group-kills.test.ts. For each record it appends the record's number and its
// own pid to a file that all members share, which gives one order of all deliveries.

import { openSync, writeSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type ConsumerRecord, connect } from "@varve/client";

const [bootstrap, mode, path] = process.argv.slice(2);
const file = openSync(path!, "a");

async function handle(record: ConsumerRecord): Promise<void> {
  // Makes concurrent handlers finish out of order, and keeps members busy when they are killed.
  if (record.offset % 101 === 0) await delay(mode === "run" ? 200 : 20);
  writeSync(file, Uint32Array.of(Number(record.text()), process.pid));
}

await using varve = await connect(bootstrap!);
// The end of stdin asks for a clean stop, and also comes if the test dies.
process.stdin.resume().on("end", () => void varve.close());
// A member that dies together with its coordinator is removed only by the session timeout.
const options = { group: "workers", from: "earliest", clientId: `${process.pid}`, sessionTimeoutMs: 20_000 } as const;
if (mode === "run") await varve.run("orders", { ...options, orderBy: "key", concurrency: 16 }, handle);
else for await (const record of varve.consume("orders", options)) await handle(record);
