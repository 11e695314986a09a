// The costs of many partitions on three brokers: 1,000 against 100, where each cost may grow at most
// linearly, and the creation of 10,000.

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { settled } from "../broker-process.ts";
import { type ClusterProcesses, startCluster, whenInSync } from "../cluster-processes.ts";
import { cpuSeconds, residentBytes } from "../load/proc.ts";
import { interleaved, type Row, type RunContext, rowOfPairs, type Samples, shown } from "../row.ts";
import { warmClusterDirectory } from "../warm-directories.ts";

const topic = "many";
const [many, few] = [1_000, 100];
/** Wait for the background segment flushes before measuring idle cost. */
const backgroundMs = 20_000;
const idleSeconds = 10;
const quickIdleSeconds = 1;
const pollMs = 5;
const createMsMax = 60_000;
const [created, quickCreated] = [10_000, 200];
const syncPollMs = 100;
const listPollMs = 1_000;
const syncMsMax = 900_000;

const names = ["create", "idle cpu", "memory", "controller killed", "broker back"] as const;
type Costs = Readonly<Record<(typeof names)[number], number>>;

async function costsOf(partitions: number, { directory, isQuick }: RunContext): Promise<Costs> {
  const cluster = await startCluster({ directory, dataDirectory: await warmClusterDirectory(directory) });
  const varve = await connect(cluster.bootstrap, { requestTimeoutMs: createMsMax });
  try {
    const startMs = performance.now();
    await createAndWrite(cluster, varve, partitions);
    const createMs = performance.now() - startMs;
    if (!isQuick) await delay(backgroundMs);
    const { cpuShare, bytes } = await idle(cluster, isQuick ? quickIdleSeconds : idleSeconds);
    const { killedMs, backMs } = await loseController(cluster, varve);
    await varve.admin.deleteTopics([topic]);
    return {
      create: createMs,
      "idle cpu": cpuShare * 100,
      memory: bytes / 1e6,
      "controller killed": killedMs,
      "broker back": backMs,
    };
  } finally {
    await varve.close();
    await cluster.end();
  }
}

/** Creation can return before all replicas exist, so this also writes one record to each partition. */
async function createAndWrite({ servers }: ClusterProcesses, varve: Varve, partitions: number): Promise<void> {
  await varve.admin.createTopic({ name: topic, partitions, replicationFactor: servers.length });
  const producer = varve.producer();
  await Promise.all(
    Array.from({ length: partitions }, (_, partition) => producer.send(topic, { value: "first", partition })),
  );
}

/** Resolves when each node has `partitions` logs, and every log has synced its first record, which writes its leader epoch checkpoint. */
export async function whenSynced({ nodeDirectories }: ClusterProcesses, partitions: number): Promise<void> {
  const deadlineMs = performance.now() + syncMsMax;
  for (const node of nodeDirectories) {
    const logs = () => readdirSync(node).filter((entry) => /^[\w-]{22}-\d+$/.test(entry));
    // A log may get its directory only with its first sync.
    while (logs().length < partitions) {
      if (performance.now() > deadlineMs) throw new Error(`${node} lacks logs after ${syncMsMax} ms`);
      await delay(listPollMs);
    }
    for (const name of logs()) {
      while (!existsSync(join(node, name, "leader-epoch-checkpoint"))) {
        if (performance.now() > deadlineMs) throw new Error(`${join(node, name)} is not synced after ${syncMsMax} ms`);
        await delay(syncPollMs);
      }
    }
  }
}

/** Idle CPU and memory, summed over all nodes. */
async function idle(
  { servers }: ClusterProcesses,
  seconds: number,
): Promise<{ readonly cpuShare: number; readonly bytes: number }> {
  const sumOf = (measure: (pid: number) => number) => servers.reduce((sum, { pid }) => sum + measure(pid), 0);
  await Promise.all(servers.map(({ pid }) => settled(pid)));
  const before = sumOf(cpuSeconds);
  await delay(seconds * 1_000);
  return { cpuShare: (sumOf(cpuSeconds) - before) / seconds, bytes: sumOf(residentBytes) };
}

/** Kills the active controller. Times the failover of its partitions, then its restart and catch-up. */
async function loseController(
  cluster: ClusterProcesses,
  varve: Varve,
): Promise<{ readonly killedMs: number; readonly backMs: number }> {
  const { controllerId } = await varve.admin.describeCluster();
  const startMs = performance.now();
  await cluster.supervisor.kill(controllerId);
  const isOver = ({ leader }: { readonly leader: number | undefined }) =>
    leader !== undefined && leader !== controllerId;
  while (!(await varve.admin.describeTopic(topic)).partitions.every(isOver)) await delay(pollMs);
  const killedMs = performance.now() - startMs;
  const backFromMs = performance.now();
  cluster.supervisor.start([controllerId]);
  await whenInSync(varve, topic);
  return { killedMs, backMs: performance.now() - backFromMs };
}

const units = {
  create: "ms",
  "idle cpu": "% of a processor",
  memory: "MB RSS",
  "controller killed": "ms",
  "broker back": "ms",
} as const;

export const manyPartitions: Row = rowOfPairs(
  {
    name: "partitions-1000",
    about: `a cluster of 3 brokers with ${many} partitions against one with ${few}, 3 replicas each, all nodes together`,
    measures: Object.fromEntries(
      names.map((name) => [name, { unit: units[name], goal: { kind: "ratio at most", ratio: many / few } }]),
    ),
    pairs: 3,
  },
  async (context, at) => {
    const [ours, floor] = await interleaved(at, [() => costsOf(many, context), () => costsOf(few, context)] as const);
    return Object.fromEntries(names.map((name) => [name, { value: ours[name], floor: floor[name] }])) as Samples;
  },
);

export const createPartitions: Row = rowOfPairs(
  {
    name: "create-10000",
    about: `a new topic of ${created} partitions with 3 replicas on 3 brokers, until one record in each is acked, and until all logs are synced`,
    measures: { acked: { unit: "ms", goal: shown }, synced: { unit: "ms", goal: shown } },
    pairs: 3,
  },
  async ({ directory, isQuick }) => {
    const cluster = await startCluster({ directory });
    const varve = await connect(cluster.bootstrap, { requestTimeoutMs: createMsMax });
    try {
      const startMs = performance.now();
      await createAndWrite(cluster, varve, isQuick ? quickCreated : created);
      const ackedMs = performance.now() - startMs;
      await whenSynced(cluster, isQuick ? quickCreated : created);
      return { acked: { value: ackedMs }, synced: { value: performance.now() - startMs } };
    } finally {
      await varve.close();
      await cluster.end();
    }
  },
);
