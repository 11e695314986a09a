// Tracks the quorum's members: first from the settings, then from the metadata.

import type { PeerConnection } from "@varve/api";
import type { ControllerEndpoint, MetadataImage } from "@varve/metadata";
import type { BrokerCluster, KnownController } from "../cluster.ts";

export class Controllers {
  readonly #cluster: Pick<BrokerCluster, "connect" | "controllers" | "voters">;
  /** Connections to controllers that are missing from the settings or have moved. */
  readonly #connections = new Map<ControllerEndpoint, PeerConnection>();
  #endpoints: readonly ControllerEndpoint[] = [];
  /** The index of the latest metadata image that `follow` has seen. */
  #index = 0;
  #all: readonly KnownController[];

  constructor(cluster: Pick<BrokerCluster, "connect" | "controllers" | "voters">) {
    this.#cluster = cluster;
    this.#all = cluster.controllers;
  }

  /** The controllers to which this broker can send requests. The list is never empty. */
  get all(): readonly KnownController[] {
    return this.#all;
  }

  /** Current controller addresses, plus the configured ones in case the metadata is stale. */
  get endpoints(): BrokerCluster["voters"] {
    const { voters } = this.#cluster;
    return [
      ...this.#endpoints,
      ...voters.filter(({ nodeId }) => !this.#endpoints.some((endpoint) => endpoint.nodeId === nodeId)),
    ];
  }

  /**
   * Updates the list of controllers from a metadata image. Ignores older images, which a lagging or removed
   * controller may send.
   */
  follow({ controllers }: MetadataImage, index: number): void {
    if (index < this.#index) return;
    this.#index = index;
    if (controllers === this.#endpoints || controllers.length === 0 || this.#cluster.connect === undefined) return;
    this.#endpoints = controllers;
    const kept = new Set<ControllerEndpoint>();
    this.#all = controllers.map((endpoint) => this.#configured(endpoint) ?? this.#connected(endpoint, kept));
    for (const [endpoint, connection] of this.#connections) {
      if (kept.has(endpoint)) continue;
      this.#connections.delete(endpoint);
      void connection.close();
    }
  }

  /** Returns the controller if it is in process or still at its configured address. */
  #configured({ nodeId, address }: ControllerEndpoint): KnownController | undefined {
    const { controllers, voters } = this.#cluster;
    const known = controllers.find((controller) => controller.nodeId === nodeId);
    const endpoint = voters.find((voter) => voter.nodeId === nodeId);
    return endpoint === undefined || endpoint.address === address ? known : undefined;
  }

  #connected(endpoint: ControllerEndpoint, kept: Set<ControllerEndpoint>): KnownController {
    const { nodeId, address } = endpoint;
    const same =
      [...this.#connections.keys()].find((one) => one.nodeId === nodeId && one.address === address) ?? endpoint;
    const connection = this.#connections.get(same) ?? this.#cluster.connect!(address, nodeId);
    this.#connections.set(same, connection);
    kept.add(same);
    return { nodeId, api: connection.controller };
  }
}
