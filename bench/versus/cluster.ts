// A Varve or Apache Kafka cluster on loopback. Every node is both broker and controller.

import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { startKafkaBroker } from "../../test/peers/kafka/broker.ts";
import { fetchKafkaJars, type Properties } from "../../test/peers/kafka/jvm.ts";
import { Subprocess } from "../../test/peers/subprocess.ts";
import { varveProgram } from "../broker-process.ts";
import { until } from "./polling.ts";
import { cipherSuite, type TlsFiles } from "./tls.ts";

export type System = "Varve" | "Kafka";

/** The heap and collector settings of kafka-server-start.sh. */
export const kafkaJvmOptions = [
  "-Xms1g",
  "-Xmx1g",
  "-XX:+UseG1GC",
  "-XX:MaxGCPauseMillis=20",
  "-XX:InitiatingHeapOccupancyPercent=35",
  "-XX:+ExplicitGCInvokesConcurrent",
];

const kafkaProperties = {
  // Let the kernel size socket buffers, as it does for Varve.
  "socket.send.buffer.bytes": -1,
  "socket.receive.buffer.bytes": -1,
  "replica.socket.receive.buffer.bytes": -1,
  // Each run has a new topic and group: start them at once, and free their disk space at once.
  "group.initial.rebalance.delay.ms": 0,
  "replica.fetch.backoff.ms": 50,
  "offsets.topic.num.partitions": 16,
  "log.initial.task.delay.ms": 0,
  "log.segment.delete.delay.ms": 100,
  // An idle controller would otherwise fsync a no-op record twice a second, also during Varve's runs.
  "metadata.max.idle.interval.ms": 0,
};

const retentionCheckMs = 1_000;

interface Addresses {
  readonly kafka: string;
  readonly grpc: string;
  readonly controller: string;
}

export interface ClusterOptions {
  /** More settings for Kafka. */
  readonly properties?: Properties;
  /** Applies retention every second. */
  readonly checksRetention?: boolean;
  /** Makes clients and replication use TLS. */
  readonly tls?: TlsFiles | undefined;
}

export class Cluster implements AsyncDisposable {
  readonly system: System;
  readonly directory: string;
  readonly nodes: readonly Addresses[];
  readonly tls: TlsFiles | undefined;
  readonly checksRetention: boolean;
  readonly #properties: Properties;
  readonly #processes: Subprocess[] = [];

  private constructor(system: System, directory: string, nodes: readonly Addresses[], options: ClusterOptions) {
    this.checksRetention = options.checksRetention ?? false;
    const retention = this.checksRetention ? { "log.retention.check.interval.ms": retentionCheckMs } : undefined;
    this.#properties = { ...kafkaProperties, ...retention, ...options.properties };
    this.tls = options.tls;
    this.system = system;
    this.directory = directory;
    this.nodes = nodes;
  }

  /** The nodes may not serve yet when this resolves. */
  static async start(
    system: System,
    nodeCount: number,
    parentDirectory: string,
    options: ClusterOptions = {},
  ): Promise<Cluster> {
    // Otherwise each node would run Maven, and those runs fail on each other's partial downloads.
    if (system === "Kafka") await fetchKafkaJars();
    const nodes: Addresses[] = [];
    while (nodes.length < nodeCount)
      nodes.push({ kafka: await freeAddress(), grpc: await freeAddress(), controller: await freeAddress() });
    const cluster = new Cluster(system, mkdtempSync(join(parentDirectory, system)), nodes, options);
    const starts = await Promise.allSettled(nodes.map((_, index) => cluster.startNode(index)));
    const failure = starts.find((start) => start.status === "rejected");
    if (failure === undefined) return cluster;
    await cluster[Symbol.asyncDispose]();
    throw failure.reason;
  }

  get pids(): readonly number[] {
    return this.#processes.map(({ child }) => child.pid!);
  }

  /** The end of each node's log. */
  get logs(): string {
    return this.#processes
      .map(({ stderr }, index) => `${this.system} node ${index + 1}: ${stderr.slice(-1_500)}`)
      .join("\n");
  }

  /** The addresses of the running nodes. */
  bootstrap(protocol: "kafka" | "grpc"): string[] {
    return this.nodes.filter((_, index) => this.#processes[index]?.isRunning).map((node) => node[protocol]);
  }

  async startNode(index: number): Promise<void> {
    const { kafka, grpc, controller } = this.nodes[index]!;
    const nodeId = index + 1;
    const directory = join(this.directory, `node-${nodeId}`);
    const controllers = this.nodes.map((node) => node.controller);
    if (this.system === "Kafka") {
      const options = {
        directory,
        nodeId,
        controllers,
        listener: kafka,
        properties: { ...this.#properties, ...(this.tls && kafkaTlsProperties(this.nodes[index]!, this.tls, index)) },
        jvmOptions: kafkaJvmOptions,
      };
      this.#processes[index] = await startKafkaBroker(options);
      return;
    }
    const settings = {
      "node-id": nodeId,
      "cluster-id": "VmFydmUgYmVuY2htYXJrcw",
      "data-dir": directory,
      listener: grpc,
      "kafka-listener": kafka,
      "cluster-listener": controller,
      "controller-quorum-voters":
        controllers.length === 1 ? "" : controllers.map((address, at) => `${at + 1}@${address}`).join(","),
      "http-listener": "",
      "log-level": "warn",
      ...(this.checksRetention && { "log-retention-check-interval-ms": retentionCheckMs }),
      ...(this.tls && varveTlsSettings(this.tls, index)),
    };
    const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    const { args, environment } = varveProgram();
    this.#processes[index] = new Subprocess(process.execPath, [...args, "server", ...flags], {
      ...process.env,
      ...environment,
    });
  }

  killNode(index: number): Promise<void> {
    return this.#processes[index]!.stop("SIGKILL");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((node) => node.stop("SIGKILL")));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function varveTlsSettings({ ca, nodes }: TlsFiles, index: number): Readonly<Record<string, string>> {
  return { "tls-cert-file": nodes[index]!.cert, "tls-key-file": nodes[index]!.key, "tls-ca-file": ca };
}

function kafkaTlsProperties({ kafka, controller }: Addresses, { ca, nodes }: TlsFiles, index: number): Properties {
  return {
    listeners: `SSL://${kafka},CONTROLLER://${controller}`,
    "listener.security.protocol.map": "SSL:SSL,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name": "SSL",
    "ssl.cipher.suites": cipherSuite,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": nodes[index]!.keystore,
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": ca,
  };
}

/** Below the ephemeral range, so that an outgoing connection cannot take a killed node's port. */
let lastPort = randomInt(10_000, 14_000);

export async function freeAddress(): Promise<string> {
  await until("a free port", async () => {
    await using probe = createServer().listen(++lastPort, "127.0.0.1");
    await once(probe, "listening");
  });
  return `127.0.0.1:${lastPort}`;
}
