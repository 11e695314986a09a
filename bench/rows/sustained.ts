// Ten minutes of writes and reads on three brokers while retention runs. Checks that throughput
// and memory do not drift.

import { randomBytes } from "node:crypto";
import { globSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { type ClusterProcesses, startCluster, whenInSync } from "../cluster-processes.ts";
import type { Measure, Sample } from "../figures.ts";
import { LoadCounts } from "../load/measure-load.ts";
import { residentBytes } from "../load/proc.ts";
import { SendLoad } from "../load/send-load.ts";
import { type Row, type RunContext, rowOfPairs, type Samples, shown } from "../row.ts";

const topic = "sustained";
const partitions = 6;
const recordsInFlight = 8_192;
/** A minute each at the default length. The first is the warm-up, and the rest form three thirds. */
const intervalCount = 10;
const pollsPerInterval = 30;
const quickSeconds = 5;
/** Per partition. With 18 replicas, the cluster keeps about 3 GB. */
const retention = { "retention.bytes": 134_217_728, "segment.bytes": 33_554_432 };
const quickRetention = { "retention.bytes": 4_194_304, "segment.bytes": 1_048_576 };

interface Interval {
  readonly recordsPerSecond: number;
  /** The mean of each node. */
  readonly residentMb: readonly number[];
}

const intervalMeasures = Array.from({ length: intervalCount }, (_, at): [string, Measure][] => [
  [`throughput, interval ${at + 1}`, { unit: "records/s", goal: shown }],
  [`memory, interval ${at + 1}`, { unit: "MB, largest node", goal: shown }],
]).flat();

export const sustained: Row = rowOfPairs(
  {
    name: "sustained",
    about:
      "3 brokers, fsync, size retention, 1 KiB records at full speed and a tailing consumer: the last third against the first",
    pairs: 1,
    longSeconds: 600,
    measures: {
      throughput: { unit: "records/s", goal: { kind: "ratio at least", ratio: 0.9 } },
      memory: { unit: "MB, node that grew most", goal: { kind: "ratio at most", ratio: 1.1 } },
      "records consumed, against acked": { unit: "records", goal: { kind: "ratio at least", ratio: 0.99 } },
      "segments deleted": { unit: "on the node with fewest", goal: shown },
      "peak size of segments": { unit: "MB on all nodes", goal: shown },
      ...Object.fromEntries(intervalMeasures),
    },
  },
  async (context) => {
    const cluster = await startCluster({
      directory: context.directory,
      environment: { VARVE_LOG_RETENTION_CHECK_INTERVAL_MS: "500" },
    });
    try {
      await using varve = await connect(cluster.bootstrap);
      return await sustain(cluster, varve, context);
    } finally {
      await cluster.end();
    }
  },
);

async function sustain(cluster: ClusterProcesses, varve: Varve, { seconds, isQuick }: RunContext): Promise<Samples> {
  const config = { durability: "fsync", ...(isQuick ? quickRetention : retention) };
  await varve.admin.createTopic({ name: topic, partitions, replicationFactor: 3, config });
  await whenInSync(varve, topic);
  const counts = new LoadCounts();
  const producer = varve.producer({ lingerMs: 5, batchBytes: 262_144 });
  const load = new SendLoad(producer, { topic, value: randomBytes(1_024), depth: recordsInFlight }, counts);
  // A consumer that retention overtakes skips ahead, and so misses its goal.
  await using consumer = varve.consume(topic, { from: "earliest", onOutOfRange: "earliest" });
  let consumed = 0;
  (async () => {
    for await (const batch of consumer.batches()) batch.forEach(() => void consumed++);
  })().catch((error: unknown) => counts.fail(String(error)));

  const pids = cluster.servers.map(({ pid }) => pid);
  const segments = new SegmentWatch(cluster.nodeDirectories);
  const intervalMs = ((isQuick ? quickSeconds : seconds) * 1_000) / intervalCount;
  const intervals: Interval[] = [];
  load.start();
  try {
    while (intervals.length < intervalCount) {
      const interval = await measureInterval(intervalMs, counts, pids, segments);
      intervals.push(interval);
      const memory = interval.residentMb.map(Math.round).join(", ");
      process.stdout.write(
        `interval ${intervals.length}: ${Math.round(interval.recordsPerSecond)} records/s; ${memory} MB\n`,
      );
    }
  } finally {
    load.stop();
  }
  await producer.flush();
  // Lets the consumer read the last records.
  await delay(500);
  if (segments.deletedMin === 0)
    throw new Error("retention deleted no segment on one of the nodes; is --seconds too short?");

  const growths = pids.map((_, node) => drift(intervals.map(({ residentMb }) => residentMb[node]!)));
  return {
    throughput: drift(intervals.map(({ recordsPerSecond }) => recordsPerSecond)),
    memory: growths.reduce((most, one) => (one.value / one.floor > most.value / most.floor ? one : most)),
    "records consumed, against acked": { value: consumed, floor: counts.records },
    "segments deleted": { value: segments.deletedMin },
    "peak size of segments": { value: segments.peakBytes / 1e6 },
    ...Object.fromEntries(
      intervals.flatMap(({ recordsPerSecond, residentMb }, at): [string, Sample][] => [
        [`throughput, interval ${at + 1}`, { value: recordsPerSecond }],
        [`memory, interval ${at + 1}`, { value: Math.max(...residentMb) }],
      ]),
    ),
  };
}

/** @throws if a send or the consumer failed, or a node exited. */
async function measureInterval(
  lengthMs: number,
  counts: LoadCounts,
  pids: readonly number[],
  segments: SegmentWatch,
): Promise<Interval> {
  const before = { ms: performance.now(), records: counts.records };
  const polls: number[][] = [];
  while (performance.now() < before.ms + lengthMs) {
    await delay(lengthMs / pollsPerInterval);
    if (counts.failures > 0) throw new Error(`the load failed: ${counts.firstFailure}`);
    polls.push(pids.map(residentBytes));
    segments.poll();
  }
  return {
    recordsPerSecond: ((counts.records - before.records) * 1_000) / (performance.now() - before.ms),
    residentMb: pids.map((_, node) => mean(polls.map((bytes) => bytes[node]!)) / 1e6),
  };
}

/** The mean of the last third against that of the first, after the warm-up. */
function drift([, ...values]: readonly number[]): Record<"value" | "floor", number> {
  const third = values.length / 3;
  return { value: mean(values.slice(-third)), floor: mean(values.slice(0, third)) };
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

/** Counts the segment files that disappear between polls. */
class SegmentWatch {
  peakBytes = 0;
  readonly #nodes: { readonly directory: string; paths: ReadonlySet<string>; deleted: number }[];

  constructor(directories: readonly string[]) {
    this.#nodes = directories.map((directory) => ({ directory, paths: new Set(), deleted: 0 }));
  }

  get deletedMin(): number {
    return Math.min(...this.#nodes.map(({ deleted }) => deleted));
  }

  poll(): void {
    let bytes = 0;
    for (const node of this.#nodes) {
      const paths = new Set(globSync("**/*.log", { cwd: node.directory }));
      node.deleted += node.paths.difference(paths).size;
      node.paths = paths;
      for (const path of paths) bytes += statSync(join(node.directory, path), { throwIfNoEntry: false })?.size ?? 0;
    }
    this.peakBytes = Math.max(this.peakBytes, bytes);
  }
}
