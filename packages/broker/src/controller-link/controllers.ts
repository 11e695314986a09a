// Tracks the quorum's members: first from the settings, then from the metadata.

import type { PeerConnection } from "@varve/api";
import type { ControllerPlace, MetadataImage } from "@varve/metadata";
import type { BrokerCluster, KnownController } from "../cluster.ts";

export class Controllers {
  readonly #cluster: Pick<BrokerCluster, "connect" | "controllers" | "voters">;
  /** Connections to controllers that are missing from the settings or have moved. */
  readonly #connections = new Map<ControllerPlace, PeerConnection>();
  #places: readonly ControllerPlace[] = [];
  /** The index of the latest image seen. */
  #index = 0;
  #all: readonly KnownController[];

  constructor(cluster: Pick<BrokerCluster, "connect" | "controllers" | "voters">) {
    this.#cluster = cluster;
    this.#all = cluster.controllers;
  }

  /** Never empty. */
  get all(): readonly KnownController[] {
    return this.#all;
  }

  /** Current controller addresses, plus the configured ones in case the metadata is stale. */
  get places(): BrokerCluster["voters"] {
    const { voters } = this.#cluster;
    return [...this.#places, ...voters.filter(({ nodeId }) => !this.#places.some((place) => place.nodeId === nodeId))];
  }

  /** Updates the members. Ignores older images, which a lagging or removed controller may send. */
  follow({ controllers }: MetadataImage, index: number): void {
    if (index < this.#index) return;
    this.#index = index;
    if (controllers === this.#places || controllers.length === 0 || this.#cluster.connect === undefined) return;
    this.#places = controllers;
    const kept = new Set<ControllerPlace>();
    this.#all = controllers.map((place) => this.#settled(place) ?? this.#connected(place, kept));
    for (const [place, connection] of this.#connections) {
      if (kept.has(place)) continue;
      this.#connections.delete(place);
      void connection.close();
    }
  }

  /** Returns the controller if it is in process or still at its configured address. */
  #settled({ nodeId, address }: ControllerPlace): KnownController | undefined {
    const { controllers, voters } = this.#cluster;
    const known = controllers.find((controller) => controller.nodeId === nodeId);
    const place = voters.find((voter) => voter.nodeId === nodeId);
    return place === undefined || place.address === address ? known : undefined;
  }

  #connected(place: ControllerPlace, kept: Set<ControllerPlace>): KnownController {
    const { nodeId, address } = place;
    const same = [...this.#connections.keys()].find((one) => one.nodeId === nodeId && one.address === address) ?? place;
    const connection = this.#connections.get(same) ?? this.#cluster.connect!(address, nodeId);
    this.#connections.set(same, connection);
    kept.add(same);
    return { nodeId, api: connection.controller };
  }
}
