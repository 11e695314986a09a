// Starts clusters and client processes on first use, and keeps them warm from row to row.

import type { Client, ClientName } from "./clients/client.ts";
import { startJavaClient } from "./clients/java.ts";
import { startNodeClient } from "./clients/node.ts";
import { Cluster, type System } from "./cluster.ts";
import { checkCipherSuite, type TlsFiles, writeTlsFiles } from "./tls.ts";

const nodeCountMax = 3;

export interface ClusterShape {
  readonly nodeCount: number;
  readonly hasTls?: boolean;
  readonly checksRetention?: boolean;
}

export class Testbed {
  readonly directory: string;
  readonly #clusters = new Map<System, Cluster>();
  readonly #clients = new Map<ClientName, Client>();
  #tlsFiles: TlsFiles | undefined;

  constructor(directory: string) {
    this.directory = directory;
  }

  /** The end of every process's log. */
  get logs(): string {
    const clients = [...this.#clients].map(
      ([name, { subprocess }]) => `${name} client: ${subprocess.stderr.slice(-3_000)}`,
    );
    return [...this.#clusters.values().map(({ logs }) => logs), ...clients].join("\n");
  }

  /** Every broker and client. */
  get pids(): readonly number[] {
    const clients = this.#clients.values().map(({ subprocess }) => subprocess.child.pid!);
    return [...this.#clusters.values().flatMap(({ pids }) => pids), ...clients];
  }

  /** Stops any clusters of another shape. */
  async cluster(system: System, { nodeCount, hasTls, checksRetention = false }: ClusterShape): Promise<Cluster> {
    if (hasTls) this.#tlsFiles ??= await writeTlsFiles(this.directory, nodeCountMax);
    const tls = hasTls ? this.#tlsFiles : undefined;
    const fits = (one: Cluster) =>
      one.nodes.length === nodeCount && one.tls === tls && one.checksRetention === checksRetention;
    if (!this.#clusters.values().every(fits)) await this.stopClusters();
    const cluster =
      this.#clusters.get(system) ?? (await Cluster.start(system, nodeCount, this.directory, { tls, checksRetention }));
    this.#clusters.set(system, cluster);
    if (tls !== undefined && system === "Varve") await checkCipherSuite(cluster.nodes[0]!.grpc, tls);
    return cluster;
  }

  async client(name: ClientName): Promise<Client> {
    const client = this.#clients.get(name) ?? (name === "Java" ? await startJavaClient() : startNodeClient(name));
    this.#clients.set(name, client);
    return client;
  }

  async stopClusters(): Promise<void> {
    for (const cluster of this.#clusters.values()) await cluster[Symbol.asyncDispose]();
    this.#clusters.clear();
  }

  async stop(): Promise<void> {
    for (const { subprocess } of this.#clients.values()) await subprocess.stop("SIGKILL");
    this.#clients.clear();
    await this.stopClusters();
  }
}
