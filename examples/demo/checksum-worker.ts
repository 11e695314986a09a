// The demo's queue worker, a process of its own. A job names a file, and its result is the file's SHA-256.

import process from "node:process";
import { type ConnectOptions, connect, type QueueJob } from "../../packages/client/src/index.ts";
import { shutdownMessage } from "../../packages/tools/local-cluster/src/index.ts";
import { hashStream } from "./inventory.ts";

/** Sent over the IPC channel, which keeps the password off the command line. */
export interface WorkerSettings {
  readonly name: string;
  readonly bootstrap: string;
  readonly credentials: ConnectOptions;
  readonly queueName: string;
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

/** Resolves on the message that stands for SIGTERM on Windows, which may arrive before the worker has connected. */
const shutdownRequested = new Promise<void>((resolve) => {
  process.on("message", (message) => {
    if (message === shutdownMessage) resolve();
  });
});

async function work({ name, bootstrap, credentials, queueName, resultTopic, fatalJob }: WorkerSettings): Promise<void> {
  await using varve = await connect(bootstrap, credentials);
  let jobs = 0;
  const hash = async (job: QueueJob) => {
    const path = String(job.data);
    const result: JobResult = { path, sha256: await hashStream(path), worker: name, deliveryCount: job.deliveryCount };
    if (++jobs === fatalJob) process.kill(process.pid, "SIGKILL");
    await varve.send(resultTopic, { value: JSON.stringify(result) });
  };
  const worker = varve.queue(queueName).work({ hash }, { concurrency: 16 });
  process.once("SIGTERM", () => worker.close());
  void shutdownRequested.then(() => worker.close());
  await worker;
}

// The demo was killed.
process.once("disconnect", () => process.exit(1));
process.once("message", (settings: WorkerSettings) => void work(settings).then(() => process.exit(0)));
