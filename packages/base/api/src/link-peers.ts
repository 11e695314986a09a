// The call that carries `NodeLinks` of the gateway core between two brokers.

import type { NodeId } from "@varve/model";

/**
 * The largest payload of a request, and of a response, between two nodes' gateways. A request over 16 KiB travels
 * as the response of a call back.
 */
export const linkPayloadBytesMax = 4_194_304;

export interface LinkPeerApi {
  /**
   * Passes a request to a gateway's service on another node.
   * @returns its response, or undefined if the node has no handler for `service`.
   */
  callGateway(from: NodeId, service: string, payload: Uint8Array, signal: AbortSignal): Promise<Uint8Array | undefined>;
}
