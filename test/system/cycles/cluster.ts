// A cluster of real processes, each in its own network namespace.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Supervisor } from "@varve/local-cluster";
import type { NodeId } from "@varve/model";
import { bareEnvironment, varve } from "../../support/processes/server-process.ts";
import { Network } from "./network.ts";

const stopMsMax = 60_000;
const clusterId = "AAAAAAAAAAAAAAAAAAAAAQ";
const ports = { client: 7070, cluster: 7071, kafka: 9092 };
const neverAborted = new AbortController().signal;

export class NamespacedCluster {
  readonly brokers: readonly NodeId[] = [1, 2, 3];
  readonly controllers: readonly NodeId[];
  readonly supervisor: Supervisor;
  /** The nodes' error-level log lines. */
  readonly errors: string[] = [];
  readonly #network: Network;
  readonly #directory = mkdtempSync(join(tmpdir(), "varve-cycles-"));

  constructor(hasSeparateRoles: boolean) {
    this.controllers = hasSeparateRoles ? [101, 102, 103] : this.brokers;
    this.#network = new Network(this.nodes);
    const program = { file: "ip", args: [], environment: { ...bareEnvironment(), VARVE_LOG_LEVEL: "error" } };
    const nodes = this.nodes.map((nodeId) => ({
      nodeId,
      args: [...this.#network.programOn(nodeId), process.execPath, varve, ...this.#argumentsOf(nodeId)],
    }));
    this.supervisor = new Supervisor(program, nodes, (nodeId, event) => {
      if (event.kind === "line") this.errors.push(`node ${nodeId}: ${event.text}`);
    });
  }

  get nodes(): readonly NodeId[] {
    return [...new Set([...this.brokers, ...this.controllers])];
  }

  get bootstrap(): string {
    return this.brokers.map((nodeId) => `${this.#network.addressOf(nodeId)}:${ports.client}`).join(",");
  }

  get kafkaBootstrap(): string {
    return this.brokers.map((nodeId) => `${this.#network.addressOf(nodeId)}:${ports.kafka}`).join(",");
  }

  async start(nodes: readonly NodeId[] = this.nodes): Promise<void> {
    this.supervisor.start(nodes);
    await this.supervisor.whenServing(neverAborted, nodes);
  }

  /** Drops packets from `nodeId` to the other nodes. Client traffic is unaffected. */
  mute(nodeId: NodeId): void {
    for (const other of this.nodes) if (other !== nodeId) this.#network.drop(nodeId, other);
  }

  /** Drops packets from the other nodes to `nodeId`. Client traffic is unaffected. */
  deafen(nodeId: NodeId): void {
    for (const other of this.nodes) if (other !== nodeId) this.#network.drop(other, nodeId);
  }

  healNetwork(): void {
    this.#network.heal();
  }

  async stop(): Promise<void> {
    await this.supervisor.stop(this.nodes, stopMsMax);
    this.#network.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #argumentsOf(nodeId: NodeId): readonly string[] {
    const isBroker = this.brokers.includes(nodeId);
    const isController = this.controllers.includes(nodeId);
    const address = this.#network.addressOf(nodeId);
    const settings = {
      "node-id": nodeId,
      "cluster-id": clusterId,
      "data-dir": join(this.#directory, `node-${nodeId}`),
      roles: [...(isBroker ? ["broker"] : []), ...(isController ? ["controller"] : [])].join(","),
      "http-listener": "",
      "cluster-listener": `${address}:${ports.cluster}`,
      "controller-quorum-voters": this.controllers
        .map((id) => `${id}@${this.#network.addressOf(id)}:${ports.cluster}`)
        .join(","),
      ...(isBroker ? { listener: `${address}:${ports.client}`, "kafka-listener": `${address}:${ports.kafka}` } : {}),
    };
    return [
      "server",
      "--format=json",
      "--insecure",
      ...Object.entries(settings).map(([name, text]) => `--${name}=${text}`),
    ];
  }
}
