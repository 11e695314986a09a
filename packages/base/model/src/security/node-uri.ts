// The URI among a certificate's subject alternative names that makes it a node's certificate.

import { nodeOfBroker } from "../extra-brokers.ts";

/**
 * Builds the URI that identifies a node in its certificate: `urn:varve:node:3`, or `urn:varve:node:3:<cluster id>`
 * to bind it to one cluster too.
 */
export function nodeUri(nodeId: number, clusterId?: string): string {
  return `urn:varve:node:${nodeId}${clusterId === undefined ? "" : `:${clusterId}`}`;
}

/** Whether a certificate with these URIs identifies the node. A node's certificate serves all its brokers. */
export function certifiesNode(uris: readonly string[], nodeId: number, clusterId: string): boolean {
  return [nodeId, nodeOfBroker(nodeId)].some(
    (id) => uris.includes(nodeUri(id)) || uris.includes(nodeUri(id, clusterId)),
  );
}

/** Returns the node ids that a certificate's URIs name, for any cluster. Empty for a client's certificate. */
export function certifiedNodeIds(uris: readonly string[]): readonly number[] {
  return uris.flatMap((uri) => /^urn:varve:node:(\d{1,10})(?::|$)/.exec(uri)?.[1] ?? []).map(Number);
}
