// The `Hello` that starts every stream and call between nodes. It detects a node of another
// cluster, and an address that now belongs to a different node.

import type { PeerIdentity } from "@varve/api";
import { ClusterError, type NodeId, uuidFromText } from "@varve/model";
import type { contract } from "@varve/proto";
import { invalidRequest, toUuid } from "../admin/values.ts";

/** How much of a foreign cluster id an error message quotes. */
const clusterIdCharactersShown = 40;
/** The longest address in a node's handshake message (`Hello`): the longest DNS name, a colon and a port. */
const addressLengthMax = 261;

export function helloTo(nodeId: NodeId, self: PeerIdentity): contract.HelloInput {
  const { clusterId, nodeId: own, incarnation, address = "" } = self;
  return { clusterId, nodeId: own, incarnation: uuidFromText(incarnation), expectedNodeId: nodeId, address };
}

/**
 * Validates the first message (`Hello`) of a stream from another node, and returns that node's identity.
 * @throws {ClusterError} INCONSISTENT_CLUSTER_ID for the wrong cluster, BROKER_NOT_AVAILABLE for the wrong node,
 * INVALID_REQUEST for a missing or invalid `Hello`.
 */
export function verifyHello(hello: contract.Hello | null, self: PeerIdentity): PeerIdentity {
  if (hello === null) throw invalidRequest("a call to the cluster listener must start with a Hello");
  const { clusterId, nodeId, expectedNodeId } = hello;
  if (clusterId !== self.clusterId) {
    const theirs = JSON.stringify(clusterId.slice(0, clusterIdCharactersShown));
    throw new ClusterError(
      "INCONSISTENT_CLUSTER_ID",
      `this is node ${self.nodeId} of cluster ${self.clusterId}, but the caller belongs to cluster ${theirs}`,
    );
  }
  if (expectedNodeId !== self.nodeId)
    throw new ClusterError("BROKER_NOT_AVAILABLE", `this is node ${self.nodeId}, not node ${expectedNodeId}`);
  if (nodeId < 0) throw invalidRequest(`invalid node id ${nodeId}`);
  const { address } = hello;
  if (address.length > addressLengthMax)
    throw invalidRequest(`the caller's address has ${address.length} characters, the limit is ${addressLengthMax}`);
  return {
    clusterId,
    nodeId,
    incarnation: toUuid(hello.incarnation, "incarnation"),
    ...(address === "" ? {} : { address }),
  };
}
