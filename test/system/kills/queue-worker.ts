// A worker process of queue-kills.test.ts. It appends what happens to each job to a file that all
// workers share, which gives one order of all events.

import { openSync, writeSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type Job } from "@varve/client";
import { events, isFlaky, isPoison } from "./queue-audit.ts";

const [bootstrap, path] = process.argv.slice(2);
const file = openSync(path!, "a");

async function handle(job: Job): Promise<void> {
  const number = Number(job.text());
  const note = (event: number) => writeSync(file, Uint32Array.of(number, event));
  note(Date.now() < Number(job.header("varve.deliver.at")) ? events.startedEarly : events.started);
  // Makes jobs finish out of order, and keeps workers busy when they are killed.
  if (number % 499 === 0) await delay(50);
  if (isPoison(number)) return job.reject("poison");
  if (isFlaky(number) && job.deliveryCount === 1) throw new Error("flaky");
  note(events.accepting);
  await job.accept();
  note(events.accepted);
}

await using varve = await connect(bootstrap!);
// The end of stdin asks for a clean stop, and also comes if the test dies.
process.stdin.resume().on("end", () => void varve.close());
const retry = { attempts: 20, backoffMs: 20, backoffMsMax: 200 };
await varve.work(
  "jobs",
  { group: "workers", clientId: `${process.pid}`, concurrency: 256, orderBy: "key", lockMs: 3_000, retry },
  handle,
);
