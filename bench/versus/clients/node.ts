// Runs jobs with a Node client library, in a process of its own with default V8 flags.

import { join } from "node:path";
import { Subprocess } from "../../../scripts/kafka/subprocess.ts";
import { type Client, type JobResult, lineCaller, type NodeClientName } from "./client.ts";

export function startNodeClient(name: NodeClientName): Client {
  const subprocess = new Subprocess(process.execPath, [join(import.meta.dirname, "node-worker.ts"), name]);
  const call = lineCaller(name, subprocess);
  return { subprocess, run: async (job) => JSON.parse(await call(JSON.stringify(job))) as JobResult };
}
