// A broker's access to the controllers, the metadata and other brokers.

import type { ConnectPeer, ControllerApi } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import type { PeerTable } from "./observations/peer-table.ts";

export interface KnownController {
  readonly nodeId: NodeId;
  readonly api: ControllerApi;
}

/** Called with each committed metadata image and the index of its last log entry. */
export type MetadataListener = (image: MetadataImage, index: number) => void;

export interface BrokerCluster {
  /** The configured controllers, local or remote. Never empty. */
  readonly controllers: readonly KnownController[];
  /**
   * Subscribes to the in-process controller; undefined if there is none. The listener sees each
   * change before that controller acknowledges it.
   * @returns a function that unsubscribes.
   */
  readonly metadata: ((listener: MetadataListener) => () => void) | undefined;
  /** False while an in-process controller knows no quorum leader, and so gets no new metadata. */
  readonly hasQuorumLeader: () => boolean;
  /** Opens a connection to another node. Undefined in a cluster of one node. */
  readonly connect: ConnectPeer | undefined;
  /** The node's table of its peers. By default the broker makes its own, if it has `connect`. */
  readonly peerTable?: PeerTable | undefined;
  /** The configured controller addresses. */
  readonly voters: readonly { readonly nodeId: NodeId; readonly address: string }[];
}
