// Rows that measure throughput or latency on a warm cluster.

import { cpuSeconds, residentBytes } from "@varve/load";
import { type Client, type Job, type JobResult, partitions, valueBytes } from "../clients/client.ts";
import type { Cluster } from "../cluster.ts";
import type { Contender, Row, RowContext, Sample } from "../row.ts";
import { createTopic, syncDisk, type Topic, untilEmpty } from "../topics.ts";
import { warmUp } from "../warm-up.ts";

export interface Load {
  readonly kind: Job["kind"];
  readonly nodes: number;
  readonly fsync: boolean;
}

/** The warm-up uses the first. The last just fits the default max.message.bytes. */
const batchSizes = [262_144, 131_072, 983_040] as const;
/** Over all replicas. */
const topicBytesMax = 2e9;
const backlogRecordsMax = 800_000;
const recordsMin = { produce: 20_000, consume: 40_000, latency: 100 };
/** Limits on the warm-up, in multiples of a run's length. A cluster's first load gets longer. */
const warmUpLimits = { oneNode: { first: 30, later: 10 }, replicated: { first: 60, later: 15 } };
const usedClusters = new WeakSet<Cluster>();

export async function prepareLoad({ kind, nodes, fsync }: Load, contender: Contender, context: RowContext): ReturnType<Row["prepare"]> {
  const { testbed, seconds, isQuick, resources } = context;
  const cluster = await testbed.cluster(contender.system, nodes);
  const client = await testbed.client(contender.client);
  const bootstrap = cluster.bootstrap(contender.client === "Varve SDK" ? "grpc" : "kafka");
  let records = recordsMin[kind];
  let recordsMax = isQuick ? records : Math.floor(topicBytesMax / nodes / valueBytes);
  let backlog: Topic | undefined;
  if (kind === "consume") {
    recordsMax = Math.min(recordsMax, backlogRecordsMax);
    backlog = resources.use(await createTopic(cluster, partitions, fsync));
    await client.run({ kind: "produce", bootstrap, topic: backlog.name, records: recordsMax, batchBytes: batchSizes[0] });
  }

  /** Also sizes the next run, so that it takes about `seconds`. */
  async function run(batchBytes: number = batchSizes[0]): Promise<Sample & JobResult> {
    const topic = backlog ?? (await createTopic(cluster, kind === "latency" ? 1 : partitions, fsync));
    const sample = await measure(cluster, client, { kind, bootstrap, topic: topic.name, records, batchBytes });
    records = Math.min(recordsMax, Math.max(recordsMin[kind], Math.round(sample.recordsPerSecond * seconds)));
    if (topic !== backlog) {
      await topic[Symbol.asyncDispose]();
      await untilEmpty(cluster);
    }
    return sample;
  }

  if (isQuick) return { isWarm: false, run: () => run() };
  let lastRate = 0;
  const limit = warmUpLimits[nodes === 1 ? "oneNode" : "replicated"][usedClusters.has(cluster) ? "later" : "first"];
  usedClusters.add(cluster);
  const pids = [...cluster.pids, client.subprocess.child.pid!];
  const isWarm = await warmUp(async () => (lastRate = (await run()).recordsPerSecond), pids, limit * seconds);
  if (kind !== "produce") return { isWarm, run: () => run() };

  const rates = [lastRate];
  for (const size of batchSizes.slice(1)) rates.push((await run(size)).recordsPerSecond);
  const batchBytes = batchSizes[rates.indexOf(Math.max(...rates))]!;
  return { isWarm, batchBytes, run: () => run(batchBytes) };
}

async function measure(cluster: Cluster, client: Client, job: Job): Promise<Sample & JobResult> {
  const total = (read: (pid: number) => number) => cluster.pids.reduce((sum, pid) => sum + read(pid), 0);
  syncDisk(cluster);
  const cpuBefore = total(cpuSeconds);
  const result = await client.run(job);
  return {
    ...result,
    cpuSecondsPerGb: (total(cpuSeconds) - cpuBefore) / ((job.records * valueBytes) / 1e9),
    residentMb: total(residentBytes) / cluster.nodes.length / 1e6,
  };
}
