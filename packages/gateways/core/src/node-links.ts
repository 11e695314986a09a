// Calls between the gateways of different nodes, for state that is not stored.

import type { NodeId } from "@varve/model";

export type LinkHandler = (from: NodeId, request: Uint8Array, signal: AbortSignal) => Promise<Uint8Array> | Uint8Array;

export interface NodeLinks {
  /** The brokers that are not fenced in this node's metadata, itself included. */
  liveNodes(): readonly NodeId[];
  /** A broker's incarnation id from this node's metadata, even if it is fenced. The id differs after each restart. */
  incarnationOf(nodeId: NodeId): string | undefined;
  /**
   * Calls a gateway service on a node, which may be this one. It makes one attempt of at most 30 s. Request and
   * response have at most 4 MiB, and must not change afterwards. A request over 16 KiB costs another round trip.
   * Calls may overtake each other.
   * @returns undefined if the node does not serve `service`, as when it lacks that protocol.
   * @throws {ClusterError} the handler's, or a retriable one if the node cannot be reached; the signal's reason.
   */
  call(nodeId: NodeId, service: string, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array | undefined>;
  /** Registers the handler for calls to a service on this node. A service has one handler at a time. */
  serve(service: string, handler: LinkHandler): Disposable;
}
