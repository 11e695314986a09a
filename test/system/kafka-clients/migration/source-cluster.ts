// The Apache Kafka cluster that a migration leaves, on the spare addresses 1 to 6.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { startKafkaBroker } from "../../../peers/kafka/broker.ts";
import type { Subprocess } from "../../../peers/subprocess.ts";
import { type Cluster, logOnFailure } from "../cluster.ts";

export class SourceCluster {
  readonly brokers: string[];
  readonly #cluster: Cluster;
  readonly #ids: readonly number[];
  readonly #nodes = new Map<number, Subprocess>();

  /** Stops when the current test ends. */
  constructor(cluster: Cluster, nodeCount: 1 | 3) {
    this.#cluster = cluster;
    this.#ids = [1, 2, 3].slice(0, nodeCount);
    this.brokers = this.#ids.map((id) => cluster.address("spare", id));
    onTestFinished(() => this.kill());
  }

  async start(ids = this.#ids): Promise<void> {
    await Promise.all(ids.map((id) => this.#startNode(id)));
  }

  async kill(ids = this.#ids): Promise<void> {
    await Promise.all(ids.map((id) => this.#nodes.get(id)?.stop("SIGKILL")));
  }

  /** The segment files of partition 0 on node 1, joined. */
  logOf(topic: string): Buffer {
    const directory = join(this.#cluster.directory, "kafka-1/data", `${topic}-0`);
    const names = readdirSync(directory).filter((name) => name.endsWith(".log"));
    return Buffer.concat(names.sort().map((name) => readFileSync(join(directory, name))));
  }

  async #startNode(nodeId: number): Promise<void> {
    const nodeCount = this.#ids.length;
    const node = await startKafkaBroker({
      directory: join(this.#cluster.directory, `kafka-${nodeId}`),
      nodeId,
      listener: this.brokers[nodeId - 1]!,
      controllers: this.#ids.map((id) => this.#cluster.address("spare", 3 + id)),
      properties: {
        "default.replication.factor": nodeCount,
        "min.insync.replicas": Math.min(2, nodeCount),
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": nodeCount,
        "transaction.state.log.min.isr": 1,
        "group.initial.rebalance.delay.ms": 0,
        "log.cleaner.backoff.ms": 100,
        "log.cleaner.dedupe.buffer.size": 4 << 20,
        // Otherwise a kill within a minute brings deleted records back.
        "log.initial.task.delay.ms": 0,
        "log.flush.start.offset.checkpoint.interval.ms": 200,
        // A killed node can register again only after this.
        "broker.session.timeout.ms": 4000,
        "broker.heartbeat.interval.ms": 500,
      },
    });
    logOnFailure(`Kafka ${nodeId}`, node);
    this.#nodes.set(nodeId, node);
  }
}
