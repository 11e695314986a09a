// The demo's queue worker, a process of its own. A job names a file, and its result is the file's SHA-256.

import process from "node:process";
import { type ConnectOptions, connect } from "../../packages/client/src/index.ts";
import { hashStream } from "./inventory.ts";

/** Sent over the IPC channel, which keeps the password off the command line. */
export interface WorkerSettings {
  readonly name: string;
  readonly bootstrap: string;
  readonly credentials: ConnectOptions;
  readonly group: string;
  readonly jobTopic: string;
  readonly resultTopic: string;
  /** The process sends itself SIGKILL during this job, counted from 1. */
  readonly fatalJob: number | undefined;
}

export interface JobResult {
  readonly path: string;
  readonly sha256: string;
  readonly worker: string;
  readonly deliveryCount: number;
}

/** The lock is short so that the jobs of a dead worker return soon. */
const workOptions = {
  concurrency: 16,
  lockMs: 1_000,
  retry: { attempts: 20, backoffMs: 0 },
  deadLetter: false,
} as const;

async function work({
  name,
  bootstrap,
  credentials,
  group,
  jobTopic,
  resultTopic,
  fatalJob,
}: WorkerSettings): Promise<void> {
  await using varve = await connect(bootstrap, credentials);
  let jobs = 0;
  const worker = varve.work(jobTopic, { group, ...workOptions }, async (job) => {
    const path = job.text();
    const result: JobResult = { path, sha256: await hashStream(path), worker: name, deliveryCount: job.deliveryCount };
    if (++jobs === fatalJob) process.kill(process.pid, "SIGKILL");
    await varve.send(resultTopic, { value: JSON.stringify(result) });
  });
  process.once("SIGTERM", () => worker.close());
  await worker;
}

// The demo was killed.
process.once("disconnect", () => process.exit(1));
process.once("message", (settings: WorkerSettings) => void work(settings).then(() => process.exit(0)));
