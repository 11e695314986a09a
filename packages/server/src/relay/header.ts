// The header with which a node opens a client's stream at a broker, on behalf of a principal.

import { ClusterError, type NodeId } from "@varve/model";
import type { Principal } from "@varve/security";

/**
 * The cluster listener's gRPC method through which a node opens a client stream at a broker for its gateways. The
 * stream's messages are those of the method that its header names.
 */
export const relayMethod = "/varve.v1.Relay/Open";

export interface RelayHeader {
  readonly clusterId: string;
  /** The id of the broker that the relaying gateway expects to reach at the address it dialed. */
  readonly nodeId: NodeId;
  readonly method: string;
  readonly principal: Principal;
}

const scheme = "Relay ";

export function encodeRelayHeader(header: RelayHeader): string {
  return scheme + encodeURIComponent(JSON.stringify(header));
}

/**
 * Parses the header in which a node names the broker, method and principal of a stream that it opens for a
 * gateway.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodeRelayHeader(authorization = ""): RelayHeader {
  try {
    const header = JSON.parse(decodeURIComponent(authorization.slice(scheme.length))) as RelayHeader;
    const { user, mechanism, userId = "", host, protocol } = header.principal;
    const texts = [header.clusterId, header.method, user, mechanism, userId, host, protocol];
    const { isSharedReader = false, isGatewayNode = false } = header.principal;
    const hasFlags = typeof isSharedReader === "boolean" && typeof isGatewayNode === "boolean";
    if (authorization.startsWith(scheme) && hasFlags && texts.every((text) => typeof text === "string")) return header;
  } catch {
    // Reported below.
  }
  throw new ClusterError("INVALID_REQUEST", "the relay header is malformed");
}
