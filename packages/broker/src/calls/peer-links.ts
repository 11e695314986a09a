// Long-lived connections to other nodes, for the calls between coordinators and partition leaders.

import type { ConnectPeer, NodeApi, PeerConnection } from "@varve/api";
import type { ControllerEndpoint, MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";

export class PeerLinks {
  readonly #connect: ConnectPeer | undefined;
  readonly #image: () => MetadataImage;
  readonly #controllers: () => readonly ControllerEndpoint[];
  readonly #connections = new Map<NodeId, PeerConnection>();
  #isClosed = false;

  constructor(
    connect: ConnectPeer | undefined,
    image: () => MetadataImage,
    controllers: () => readonly ControllerEndpoint[],
  ) {
    this.#connect = connect;
    this.#image = image;
    this.#controllers = controllers;
  }

  /**
   * Returns the API of another broker or a controller. The caller must give each call a deadline.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE
   */
  node(nodeId: NodeId): NodeApi {
    const address =
      this.#image().brokers.get(nodeId)?.clusterAddress ??
      this.#controllers().find((one) => one.nodeId === nodeId)?.address;
    if (this.#connect === undefined || !address || this.#isClosed) {
      throw new ClusterError("BROKER_NOT_AVAILABLE", `there is no connection to broker ${nodeId}`);
    }
    let connection = this.#connections.get(nodeId);
    if (connection?.address !== address) {
      void connection?.close();
      connection = this.#connect(address, nodeId);
      this.#connections.set(nodeId, connection);
    }
    return connection.node;
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) void connection.close();
    this.#connections.clear();
  }
}
