// Runs one job of a contender on a quiet machine, and measures the brokers meanwhile.

import { residentBytes, totalCpuSeconds } from "../../load/proc.ts";
import { type Client, type DefaultClients, type Job, workload } from "../clients/client.ts";
import type { Cluster } from "../cluster.ts";
import type { Contender } from "../contenders.ts";
import { touchFreePages } from "../free-pages.ts";
import { watchMemory } from "../memory.ts";
import type { Sample } from "../row.ts";
import { settle } from "../settle.ts";
import type { ClusterShape, Testbed } from "../testbed.ts";
import { createTopic, type Topic, untilEmpty } from "../topics.ts";

export interface Load {
  readonly kind: Job["kind"];
  readonly fsync: boolean;
  readonly defaults?: DefaultClients;
}

/** The records that `consume` jobs read. */
export interface Backlog {
  readonly topic: Topic;
  readonly records: number;
}

export interface LoadSample extends Sample {
  readonly recordsPerSecond: number;
  readonly cores: number;
}

type Target = Pick<Job, "bootstrap" | "caFile">;

const defaultBatchBytes = 262_144;
/** Per run, over all replicas. */
const topicBytesMax = 2e9;
const fillSecondsMax = 60;
/** Shorter runs are smoke tests. */
const bulkSecondsMin = 0.5;

export class LoadRunner {
  readonly cluster: Cluster;
  readonly #testbed: Testbed;
  readonly #client: Client;
  readonly #target: Target;

  private constructor(testbed: Testbed, cluster: Cluster, client: Client, target: Target) {
    this.cluster = cluster;
    this.#testbed = testbed;
    this.#client = client;
    this.#target = target;
  }

  static async open(testbed: Testbed, { system, client }: Contender, shape: ClusterShape): Promise<LoadRunner> {
    const cluster = await testbed.cluster(system, shape);
    return new LoadRunner(testbed, cluster, await testbed.client(client), {
      bootstrap: cluster.bootstrap(client === "Varve SDK" ? "grpc" : "kafka"),
      ...(cluster.tls && { caFile: cluster.tls.ca }),
    });
  }

  /** The brokers and the client. */
  get pids(): readonly number[] {
    return [...this.cluster.pids, this.#client.subprocess.child.pid!];
  }

  get #recordsMax(): number {
    return Math.floor(topicBytesMax / this.cluster.nodes.length / workload.valueBytes);
  }

  /** Runs the load on a new topic, and deletes the topic. */
  async write(
    { kind, fsync, defaults }: Load,
    seconds: number,
    batchBytes: number = defaultBatchBytes,
  ): Promise<LoadSample> {
    const partitions = defaults?.partitions ?? (kind === "ack" || kind === "e2e" ? 1 : workload.partitions);
    const topic = await createTopic(this.cluster, partitions, fsync);
    const recordsMax = Math.floor((this.#recordsMax * workload.valueBytes) / (defaults ?? workload).valueBytes);
    const sample = await this.#measure({ kind, topic: topic.name, seconds, recordsMax, batchBytes, defaults });
    await this.delete(topic);
    return sample;
  }

  /** Produces without a limit on the records, so the topic needs retention. */
  writeFor({ name }: Topic, seconds: number, batchBytes: number = defaultBatchBytes): Promise<LoadSample> {
    return this.#measure({ kind: "produce", topic: name, seconds, recordsMax: Number.MAX_SAFE_INTEGER, batchBytes });
  }

  /** The caller deletes the topic. */
  async fill(recordsMax: number = this.#recordsMax): Promise<Backlog> {
    const topic = await createTopic(this.cluster, workload.partitions, false);
    const job = { topic: topic.name, seconds: fillSecondsMax, recordsMax, batchBytes: defaultBatchBytes };
    const { records } = await this.#client.run({ kind: "produce", ...this.#target, ...job });
    return { topic, records };
  }

  read({ topic, records }: Backlog, seconds: number): Promise<LoadSample> {
    return this.#measure({
      kind: "consume",
      topic: topic.name,
      seconds,
      recordsMax: records,
      batchBytes: defaultBatchBytes,
    });
  }

  async delete(...topics: readonly Topic[]): Promise<void> {
    for (const topic of topics) await topic[Symbol.asyncDispose]();
    await untilEmpty(this.cluster);
  }

  async #measure(job: Omit<Job, keyof Target>): Promise<LoadSample> {
    const brokers = this.cluster.pids;
    const idle = this.#testbed.pids.filter((pid) => !this.pids.includes(pid));
    const readCpu = () => ({ brokers: totalCpuSeconds(brokers), idle: totalCpuSeconds(idle) });
    await settle(this.#testbed.directory, idle);
    if ((job.kind === "produce" || job.kind === "consume") && job.seconds >= bulkSecondsMin) await touchFreePages();
    let before = readCpu();
    const stopWatching = watchMemory(brokers);
    const running = this.#client.run({ ...job, ...this.#target }, () => {
      before = readCpu();
    });
    const { records, seconds, ...latencies } = await running.finally(stopWatching);
    const after = readCpu();
    const brokerSeconds = after.brokers - before.brokers;
    return {
      recordsPerSecond: records / seconds,
      ...latencies,
      cpuSecondsPerGb: brokerSeconds / ((records * (job.defaults ?? workload).valueBytes) / 1e9),
      cores: brokerSeconds / seconds,
      residentMb: brokers.reduce((sum, pid) => sum + residentBytes(pid), 0) / brokers.length / 1e6,
      ...stopWatching(),
      idleCores: (after.idle - before.idle) / seconds,
    };
  }
}
