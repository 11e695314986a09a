// A broker's connections to other nodes, at the addresses in its metadata.

import type { ConnectPeer, NodeApi, PeerConnection } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId, type ServerConfig } from "@varve/model";
import { votersOf } from "../config/voters.ts";

export interface ConnectionSources {
  readonly broker: { readonly image: MetadataImage };
  /**
   * Opens a connection to another node; undefined in a single-node cluster. Its owner closes the connections that
   * are open at shutdown.
   */
  readonly connect: ConnectPeer | undefined;
}

export class NodeConnections {
  readonly #config: ServerConfig;
  readonly #sources: ConnectionSources;
  readonly #connections = new Map<NodeId, PeerConnection>();

  constructor(config: ServerConfig, sources: ConnectionSources) {
    this.#config = config;
    this.#sources = sources;
  }

  /** The brokers that are not fenced. Also closes the connections to nodes that have left the cluster. */
  liveBrokers(): readonly NodeId[] {
    for (const [nodeId, connection] of this.#connections) {
      if (this.addressOf(nodeId) !== "") continue;
      this.#connections.delete(nodeId);
      void connection.close();
    }
    return [...this.#sources.broker.image.brokers.values()].filter(({ isFenced }) => !isFenced).map(({ id }) => id);
  }

  /** Returns the address of a node's cluster listener; empty if unknown. */
  addressOf(nodeId: NodeId): string {
    const { brokers, controllers } = this.#sources.broker.image;
    return (
      brokers.get(nodeId)?.clusterAddress ||
      ([...controllers, ...votersOf(this.#config)].find((voter) => voter.nodeId === nodeId)?.address ?? "")
    );
  }

  /**
   * Returns the interface for calling another node, connecting on first use.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE if the node's address is unknown.
   */
  apiOf(nodeId: NodeId): NodeApi {
    const { connect } = this.#sources;
    const address = this.addressOf(nodeId);
    if (connect === undefined || address === "")
      throw new ClusterError("BROKER_NOT_AVAILABLE", `there is no connection to node ${nodeId}`);
    let connection = this.#connections.get(nodeId);
    if (connection?.address !== address) {
      void connection?.close();
      connection = connect(address, nodeId);
      this.#connections.set(nodeId, connection);
    }
    return connection.node;
  }
}
