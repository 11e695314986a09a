// The life of a cluster with `--partitions` partitions of three replicas on three nodes. Each phase
// also reports its CPU time, which shows superlinear costs even on a busy machine.

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import type { Program } from "../../scripts/program.mjs";
import { level6ReleaseCommit } from "../../test/system/upgrade/release.ts";
import { retry } from "../broker-process.ts";
import { type ClusterProcesses, startCluster } from "../cluster-processes.ts";
import type { Sample } from "../figures.ts";
import { cpuSeconds, residentBytes } from "../load/proc.ts";
import { releasedProgram } from "../released-program.ts";
import { interleaved, type Row, type RunContext, rowOfPairs, type Samples, shown } from "../row.ts";
import { whenSynced } from "./many-partitions.ts";

const partitionsPreset = 50_000;
export const quickPartitions = 300;
const topicPartitions = 1_000;
const phaseMsMax = 600_000;
const pollMs = 50;
/** Describing a topic more often would take a notable share of the CPU from the phase that is measured. */
const describeMs = 200;
/** A node samples its event loop ten times a second, so the p99 of this interval is the maximum. */
const scrapeMs = 5_000;
/** Lets the last checkpoints finish before the idle cost is measured. */
const settleMs = 6_000;

const phases = ["create", "sync", "failover", "write", "rejoin", "shutdown", "restart"] as const;
type Phase = (typeof phases)[number];
/** The phases that have a goal against a baseline. */
export const comparedPhases = ["create", "rejoin", "shutdown"] as const;

export interface Topic {
  readonly name: string;
  readonly partitions: number;
}

interface PartitionState {
  readonly leader: number | undefined;
  readonly inSyncReplicas: readonly number[];
}

export function topicsFor(partitions: number): readonly Topic[] {
  return Array.from({ length: Math.ceil(partitions / topicPartitions) }, (_, at) => ({
    name: `scale-${at}`,
    partitions: Math.min(topicPartitions, partitions - at * topicPartitions),
  }));
}

/** Resolves when one record in each partition is acked. */
async function writeToEach(varve: Varve, topics: readonly Topic[]): Promise<void> {
  const producer = varve.producer({ deliveryTimeoutMs: phaseMsMax });
  for (const { name, partitions } of topics)
    await Promise.all(
      Array.from({ length: partitions }, (_, partition) => producer.send(name, { value: "x", partition })),
    );
  await producer.close();
}

/** Polls one topic at a time, so that the cost of polling does not grow with the cluster. */
async function whenEach({ admin }: Varve, topics: readonly Topic[], holds: (state: PartitionState) => boolean) {
  const deadlineMs = performance.now() + phaseMsMax;
  for (const { name } of topics) {
    while (!(await retry(() => admin.describeTopic(name))).partitions.every(holds)) {
      if (performance.now() > deadlineMs) throw new Error(`${name} has not settled after ${phaseMsMax} ms`);
      await delay(describeMs);
    }
  }
}

/** Since the previous scrape; 0 for a node that is down. */
async function loopDelayMs(httpAddress: string | undefined): Promise<number> {
  const text = await fetch(`http://${httpAddress}/metrics`)
    .then((response) => response.text())
    .catch(() => "");
  return Number(/^varve_loop_delay_seconds\S* (\S+)$/m.exec(text)?.[1] ?? 0) * 1_000;
}

/** Records the duration of phases, and the CPU time of all nodes in them. */
class Meter {
  readonly samples: Record<string, Sample> = {};
  readonly #cluster: ClusterProcesses;
  /** By pid. A process that has exited keeps its last reading. */
  readonly #cpuSeconds = new Map<number, number>();

  constructor(cluster: ClusterProcesses) {
    this.#cluster = cluster;
  }

  cpuSeconds(): number {
    for (const { pid } of this.#cluster.servers) {
      try {
        this.#cpuSeconds.set(pid, cpuSeconds(pid));
      } catch {
        // The node is down.
      }
    }
    return [...this.#cpuSeconds.values()].reduce((sum, seconds) => sum + seconds, 0);
  }

  async phase(name: Phase, run: () => Promise<void>): Promise<void> {
    const [startMs, startCpu] = [performance.now(), this.cpuSeconds()];
    const sampling = setInterval(() => this.cpuSeconds(), pollMs);
    let stallMs = 0;
    const scrape = async () => {
      const stalls = await Promise.all(this.#cluster.servers.map(({ httpAddress }) => loopDelayMs(httpAddress)));
      stallMs = Math.max(stallMs, ...stalls);
    };
    const scraping = setInterval(scrape, scrapeMs);
    await run().finally(() => [sampling, scraping].forEach(clearInterval));
    const [seconds, cpu] = [(performance.now() - startMs) / 1_000, this.cpuSeconds() - startCpu];
    await scrape();
    this.samples[`${name} stall`] = { value: stallMs };
    this.samples[name] = { value: seconds };
    this.samples[`${name} cpu`] = { value: cpu };
    process.stderr.write(`scale: ${name} took ${seconds.toFixed(1)} s and ${cpu.toFixed(1)} CPU s\n`);
  }

  async idle(seconds: number): Promise<void> {
    const { servers } = this.#cluster;
    const before = this.cpuSeconds();
    await delay(seconds * 1_000);
    const most = (measure: (pid: number) => number) => Math.max(...servers.map(({ pid }) => measure(pid)));
    const percent = (100 * (this.cpuSeconds() - before)) / seconds / servers.length;
    const megabytes = most(residentBytes) / 1e6;
    this.samples["idle cpu"] = { value: percent };
    this.samples.memory = { value: megabytes };
    this.samples.descriptors = { value: most((pid) => readdirSync(`/proc/${pid}/fd`).length) };
    process.stderr.write(`scale: an idle node takes ${percent.toFixed(1)}% CPU and ${megabytes.toFixed(0)} MB\n`);
  }
}

async function measure({ directory, isQuick, seconds, partitions }: RunContext, program?: Program): Promise<Samples> {
  const partitionCount = partitions ?? (isQuick ? quickPartitions : partitionsPreset);
  const topics = topicsFor(partitionCount);
  const cluster = await startCluster({ directory, program });
  const { supervisor, servers } = cluster;
  const varve = await connect(cluster.bootstrap, { requestTimeoutMs: phaseMsMax });
  const meter = new Meter(cluster);
  const whenInSync = () => whenEach(varve, topics, ({ inSyncReplicas }) => inSyncReplicas.length === servers.length);
  try {
    await meter.phase("create", async () => {
      for (const topic of topics) await varve.admin.createTopic({ ...topic, replicationFactor: servers.length });
      await writeToEach(varve, topics);
    });
    await meter.phase("sync", () => whenSynced(cluster, partitionCount));
    if (!isQuick) await delay(settleMs);
    await meter.idle(seconds);
    const { controllerId: victim } = await varve.admin.describeCluster();
    const whenGone = () => whenEach(varve, topics, ({ inSyncReplicas }) => !inSyncReplicas.includes(victim));
    await meter.phase("failover", async () => {
      await supervisor.kill(victim);
      await whenEach(varve, topics, ({ leader }) => leader !== undefined && leader !== victim);
    });
    await meter.phase("write", () => writeToEach(varve, topics));
    const start = () => {
      supervisor.start([victim]);
      return whenInSync();
    };
    await meter.phase("rejoin", start);
    await meter.phase("shutdown", () => supervisor.stop([victim], phaseMsMax));
    await whenGone();
    await meter.phase("restart", start);
    return meter.samples;
  } finally {
    await varve.close();
    await Promise.all(cluster.layout.nodes.map(({ nodeId }) => supervisor.kill(nodeId)));
    await cluster.end();
  }
}

export const scale: Row = rowOfPairs(
  {
    name: "scale",
    about:
      `--partitions (${partitionsPreset}) in topics of ${topicPartitions}, 3 replicas on 3 nodes: create and write to each, ` +
      "sync, idle, kill -9 the active controller, write to each, restart it until in sync, stop it, and restart it again",
    measures: {
      ...Object.fromEntries(
        phases.flatMap((name) => [
          [name, { unit: "s", goal: shown }],
          [`${name} stall`, { unit: "ms, longest of an event loop", goal: shown }],
          [`${name} cpu`, { unit: "CPU s, all nodes", goal: shown }],
        ]),
      ),
      "idle cpu": { unit: "% of a processor per node", goal: shown },
      memory: { unit: "MB RSS, largest node", goal: shown },
      descriptors: { unit: "open, largest node", goal: shown },
    },
    pairs: 1,
    longSeconds: 20,
  },
  (context) => measure(context),
);

export const scaleVersusRelease: Row = {
  ...scale,
  name: "scale-release",
  about: `${scale.about}; against release ${level6ReleaseCommit.slice(0, 8)}`,
  measures: {
    ...scale.measures,
    ...Object.fromEntries(
      comparedPhases.map((name) => [name, { unit: "s", goal: { kind: "ratio at most", ratio: 0.25 } }]),
    ),
  },
  async open(context) {
    const directory = mkdtempSync(join(context.directory, "varve-bench-release-"));
    const remove = () => rmSync(directory, { recursive: true, force: true });
    process.once("exit", remove);
    const release = await releasedProgram(directory, level6ReleaseCommit);
    return {
      async pair(at) {
        const [ours, released] = await interleaved(at, [
          () => measure(context),
          () => measure(context, release),
        ] as const);
        return Object.fromEntries(
          Object.entries(ours).map(([name, { value }]) => [name, { value, floor: released[name]!.value }]),
        );
      },
      close: async () => remove(),
    };
  },
};
