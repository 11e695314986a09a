// Time from a cold start to the first replicated record, for real processes and for a test cluster.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import { callerWhenListening, createTopic } from "../broker-process.ts";
import { startProcesses } from "../cluster-processes.ts";
import { cpuSeconds } from "../load/proc.ts";
import { type Row, rowOfPairs, shown } from "../row.ts";

const topic = "bench";

async function processes(directory: string): Promise<{ readonly elapsedMs: number; readonly cpuMs: number }> {
  const cluster = await startProcesses({ directory });
  try {
    const { servers, bootstrap } = cluster;
    const caller = await callerWhenListening(servers[0]!.address);
    await createTopic(caller, topic, 1, {}, servers.length);
    const varve = await connect(bootstrap);
    await varve.send(topic, { value: "first" });
    const elapsedMs = performance.now() - cluster.startedMs;
    const cpuMs = servers.reduce((sum, { pid }) => sum + cpuSeconds(pid) * 1_000, 0);
    await Promise.all([varve.close(), caller.close()]);
    return { elapsedMs, cpuMs };
  } finally {
    await cluster.end();
  }
}

async function inside(): Promise<{ readonly elapsedMs: number; readonly cpuMs: number }> {
  const program = join(import.meta.dirname, "..", "load", "first-record.ts");
  const { stdout } = await promisify(execFile)(process.execPath, [program], { timeout: 60_000 });
  return JSON.parse(stdout) as { readonly elapsedMs: number; readonly cpuMs: number };
}

export const clusterStart: Row = rowOfPairs(
  {
    name: "cluster-start",
    about: "from the start of three brokers to the first record that is acknowledged by all of them",
    measures: {
      "three processes": { unit: "ms", goal: { kind: "at most", value: 1_500 } },
      "three processes, processor time": { unit: "ms", goal: shown },
      "inside a test": { unit: "ms", goal: { kind: "at most", value: 300 } },
      "inside a test, processor time": { unit: "ms", goal: shown },
    },
  },
  async ({ directory }) => {
    const apart = await processes(directory);
    const within = await inside();
    return {
      "three processes": { value: apart.elapsedMs },
      "three processes, processor time": { value: apart.cpuMs },
      "inside a test": { value: within.elapsedMs },
      "inside a test, processor time": { value: within.cpuMs },
    };
  },
);
