// Starts clusters and client processes on first use, and keeps them warm from row to row.

import type { Client, ClientName } from "./clients/client.ts";
import { startJavaClient } from "./clients/java.ts";
import { startNodeClient } from "./clients/node.ts";
import { Cluster, type System } from "./cluster.ts";

export class Testbed {
  readonly directory: string;
  readonly #clusters = new Map<System, Cluster>();
  readonly #clients = new Map<ClientName, Client>();

  constructor(directory: string) {
    this.directory = directory;
  }

  /** The end of every process's log. */
  get logs(): string {
    const clients = [...this.#clients].map(([name, { subprocess }]) => `${name} client: ${subprocess.stderr.slice(-3_000)}`);
    return [...this.#clusters.values().map(({ logs }) => logs), ...clients].join("\n");
  }

  /** Stops any clusters of another size. */
  async cluster(system: System, nodeCount: number): Promise<Cluster> {
    if (this.#clusters.values().some(({ nodes }) => nodes.length !== nodeCount)) await this.stopClusters();
    const cluster = this.#clusters.get(system) ?? (await Cluster.start(system, nodeCount, this.directory));
    this.#clusters.set(system, cluster);
    return cluster;
  }

  async client(name: ClientName): Promise<Client> {
    const client = this.#clients.get(name) ?? (name === "Java" ? await startJavaClient(this.directory) : startNodeClient(name));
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
