// A queue worker whose handler kills its process or blocks its event loop. Prints each job that it finishes.
// Usage: unruly-worker.ts BOOTSTRAP kill|block

import { setTimeout } from "node:timers/promises";
import { connect } from "@varve/client";

const [bootstrap, fault] = process.argv.slice(2);
const varve = await connect(bootstrap!);
// A long, healthy job of another queue shares the process.
void varve.work("reports", { group: "reporter", lockMs: 1_000, retry: { backoffMs: 0 } }, () => setTimeout(4_000));
await varve.work("jobs", { group: "g", concurrency: 16, lockMs: 1_000, retry: { backoffMs: 0 } }, async (job) => {
  if (job.text() === "poison" && fault === "kill") process.kill(process.pid, "SIGKILL");
  if (job.text() === "poison") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000);
  else await setTimeout(50);
  console.log(job.text());
});
