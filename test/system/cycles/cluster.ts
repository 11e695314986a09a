// A cluster of real processes, each in its own network namespace.

import { join } from "node:path";
import { Supervisor } from "@varve/local-cluster";
import type { NodeId } from "@varve/model";
import { bareEnvironment, varve } from "../../support/processes/server-process.ts";
import { brokers, ports } from "./layout.ts";
import type { Network } from "./network.ts";
import { ScratchDirectory } from "./scratch-directory.ts";

const stopMsMax = 60_000;
const clusterId = "AAAAAAAAAAAAAAAAAAAAAQ";
const neverAborted = new AbortController().signal;

export interface ClusterOptions {
  /** Default: three. */
  readonly brokers?: readonly NodeId[];
  /** By default the brokers are also the controllers. */
  readonly controllers?: readonly NodeId[];
  /** The script of a node's `varve` command; by default this checkout's. */
  readonly scriptOf?: ((nodeId: NodeId) => string | undefined) | undefined;
  /** A node's environment variables, each as `NAME=value`. */
  readonly variablesOf?: (nodeId: NodeId) => readonly string[];
  /** The host name that a node advertises in place of its address. */
  readonly hostOf?: ((nodeId: NodeId) => string) | undefined;
  /** More flags for every node. */
  readonly flags?: readonly string[];
  /** Gets each line that a node logs. */
  readonly onLine: (nodeId: NodeId, text: string) => void;
}

export class NamespacedCluster {
  readonly brokers: readonly NodeId[];
  readonly controllers: readonly NodeId[];
  readonly supervisor: Supervisor;
  /** Describes each exit that neither `stop` nor `kill` caused. The supervisor may have restarted the node. */
  readonly crashes: string[] = [];
  readonly #network: Network;
  readonly #directory = new ScratchDirectory();
  readonly #hostOf: (nodeId: NodeId) => string;

  /** @param network has a machine for each node. The caller closes it. */
  constructor(network: Network, options: ClusterOptions) {
    this.brokers = options.brokers ?? brokers;
    this.controllers = options.controllers ?? this.brokers;
    this.#network = network;
    this.#hostOf = options.hostOf ?? ((nodeId) => network.addressOf(nodeId));
    const nodes = this.nodes.map((nodeId) => ({
      nodeId,
      args: [
        ...network.programOn(nodeId),
        ...["env", ...(options.variablesOf?.(nodeId) ?? []), process.execPath, options.scriptOf?.(nodeId) ?? varve],
        ...this.#argumentsOf(nodeId),
        ...(options.flags ?? []),
      ],
    }));
    this.supervisor = new Supervisor(
      { file: "ip", args: [], environment: bareEnvironment() },
      nodes,
      (nodeId, event) => {
        if (event.kind === "line") options.onLine(nodeId, event.text);
        else if (event.kind === "ended" && event.next !== undefined)
          this.crashes.push(`node ${nodeId} crashed: ${JSON.stringify(event.end)}`);
      },
    );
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
    this.#directory[Symbol.dispose]();
  }

  #argumentsOf(nodeId: NodeId): readonly string[] {
    const isBroker = this.brokers.includes(nodeId);
    const isController = this.controllers.includes(nodeId);
    // The wildcard covers only the node's own namespace, and still holds after its address changes.
    const listener = (name: string, port: number) => ({
      [name]: `0.0.0.0:${port}`,
      [`advertised-${name}`]: `${this.#hostOf(nodeId)}:${port}`,
    });
    const settings = {
      "node-id": nodeId,
      "cluster-id": clusterId,
      "data-dir": join(this.#directory.path, `node-${nodeId}`),
      roles: [...(isBroker ? ["broker"] : []), ...(isController ? ["controller"] : [])].join(","),
      "http-listener": "",
      ...listener("cluster-listener", ports.cluster),
      "controller-quorum-voters": this.controllers.map((id) => `${id}@${this.#hostOf(id)}:${ports.cluster}`).join(","),
      ...(isBroker ? { ...listener("listener", ports.client), ...listener("kafka-listener", ports.kafka) } : {}),
    };
    return [
      "server",
      "--format=json",
      "--insecure",
      ...Object.entries(settings).map(([name, text]) => `--${name}=${text}`),
    ];
  }
}
