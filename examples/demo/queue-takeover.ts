// The demo's queue: a worker process is killed while it holds jobs, and a second one finishes them.

import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { CommandError, grouped } from "../../packages/cli/src/index.ts";
import { ClusterError, type Varve } from "../../packages/client/src/index.ts";
import { requestShutdown, wasKilled } from "../../packages/tools/local-cluster/src/index.ts";
import { programOf } from "../../scripts/program.mjs";
import type { JobResult, WorkerSettings } from "./checksum-worker.ts";
import { bold, dim, report } from "./demo-report.ts";
import { inventory } from "./inventory.ts";

export const queueGroupId = "checksums";

/** The lock is short so that the jobs of a dead worker return soon. */
const policy = { lockMs: 1_000, retry: { attempts: 20, backoffMs: 0 }, deadLetter: false } as const;
const resultTopic = "checksum.results";
const jobCount = 300;
const fatalJob = 100;
const pollMs = 25;
/** Only ends a demo that hangs. */
const waitMsMax = 120_000;

export interface QueueDemoOptions extends Pick<WorkerSettings, "bootstrap" | "credentials"> {
  /** The repository's directory. */
  readonly root: string;
  readonly replicationFactor: number;
  readonly signal: AbortSignal;
}

/** @returns whether every job has a result, and every result is correct. */
export async function showQueue(varve: Varve, options: QueueDemoOptions): Promise<boolean> {
  const { root, replicationFactor, signal } = options;
  const startedMs = performance.now();
  for (const name of [queueGroupId, resultTopic]) {
    await varve.admin.createTopic({ name, partitions: 1, replicationFactor }, { signal }).catch((error: unknown) => {
      if (!(error instanceof ClusterError && error.code === "TOPIC_ALREADY_EXISTS")) throw error;
    });
  }
  const [earlierResults] = await varve.admin.listOffsets(resultTopic, "latest", { signal });
  const expected = await checksumsByPath(join(root, "node_modules"));
  const jobs = [...expected.keys()].map((data) => ({ name: "hash", data }));
  await varve.queue(queueGroupId, policy).addBulk(jobs, { signal });
  report("queued", `${jobs.length} jobs in ${queueGroupId}, each to hash one file`);

  await runWorker("A", fatalJob, options, async (child) => wasKilled(child));
  report("killed", "worker A by SIGKILL in the middle of its jobs, then started worker B");
  await runWorker("B", undefined, options, async () => {
    const { partitions } = await varve.admin.queues.describe(queueGroupId, { signal });
    return partitions.every(({ status }) => status?.depth === 0);
  });

  const stored = varve.consume(resultTopic, { from: { offset: earlierResults?.offset ?? 0 }, until: "end", signal });
  const all = await Array.fromAsync(stored, (record) => JSON.parse(record.text()) as JobResult);
  // An interrupted run may have left jobs for other files.
  const results = all.filter(({ path }) => expected.has(path));
  return check(expected, results, performance.now() - startedMs);
}

async function checksumsByPath(modules: string): Promise<ReadonlyMap<string, string>> {
  const checksums = new Map<string, string>();
  for await (const { value } of inventory(modules)) {
    const { path, sha256 } = JSON.parse(value) as Pick<JobResult, "path" | "sha256">;
    if (checksums.set(join(modules, path), sha256).size === jobCount) break;
  }
  return checksums;
}

/** Runs a worker process until `isDone`. @throws {CommandError} if it exits first, or takes too long. */
async function runWorker(
  name: string,
  fatalJob: number | undefined,
  { root, bootstrap, credentials, signal }: QueueDemoOptions,
  isDone: (child: ChildProcess) => Promise<boolean>,
): Promise<void> {
  const { args, environment } = programOf(root, "demo-worker");
  const child = spawn(process.execPath, args, {
    env: { ...environment, ...process.env },
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  const exited = new Promise((resolve) => child.once("exit", resolve));
  child.send({
    name,
    bootstrap,
    credentials,
    queueName: queueGroupId,
    resultTopic,
    fatalJob,
  } satisfies WorkerSettings);
  const deadlineMs = performance.now() + waitMsMax;
  try {
    while (!(await isDone(child))) {
      const exit = child.exitCode ?? child.signalCode;
      if (exit !== null) throw new CommandError("failed", `queue worker ${name} exited with ${exit}`);
      if (performance.now() > deadlineMs)
        throw new CommandError("failed", `queue worker ${name} did not finish its jobs`);
      await setTimeout(pollMs, undefined, { signal });
    }
  } finally {
    requestShutdown(child);
    await exited;
  }
}

function check(expected: ReadonlyMap<string, string>, results: readonly JobResult[], tookMs: number): boolean {
  const missing = expected.size - new Set(results.map(({ path }) => path)).size;
  const wrong = results.filter(({ path, sha256 }) => sha256 !== expected.get(path)).length;
  if (missing + wrong > 0) {
    report("worked", `MISMATCH: ${missing} of ${expected.size} jobs have no result, and ${wrong} results are wrong`);
    return false;
  }
  const byB = results.filter(({ worker }) => worker === "B");
  const redelivered = byB.filter(({ deliveryCount }) => deliveryCount > 1).length;
  const shares = `A did ${results.length - byB.length}, B ${byB.length}, of which ${redelivered} were redelivered`;
  const details = dim(`(${results.length - expected.size} done twice; ${grouped(tookMs)} ms)`);
  report("worked", `${bold(`all ${expected.size} jobs`)}, every result correct: ${shares} ${details}`);
  return true;
}
