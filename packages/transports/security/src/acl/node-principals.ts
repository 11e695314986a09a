// The principals with which a node acts for many callers, and their fixed rights. ACLs do not apply to them.

import { type AclOperation, type AclResource, internalTopicNames, type ProtocolName } from "@varve/model";
import type { Principal } from "../gatekeeper.ts";

const gatewayTopicOperations: readonly AclOperation[] = ["read", "write", "describe", "describe-configs", "create"];
/**
 * The topic operations that a node may perform for its gateway's clients, beyond the common ones, in the protocols
 * whose queues own their topics.
 */
const ownerOperations: { readonly [Protocol in Principal["protocol"]]?: readonly AclOperation[] } = {
  amqp: ["delete"],
  sqs: ["delete", "alter-configs"],
  pubsub: ["delete", "alter-configs"],
  pulsar: ["delete", "alter-configs"],
};

/** The principal as which a node acts for its gateway's clients. See `Principal.isGatewayNode`. */
export function gatewayNodePrincipal(protocol: ProtocolName | "http" = "http"): Principal {
  return { user: "(gateway node)", mechanism: "certificate", host: "", protocol, isGatewayNode: true };
}

export function isNodePrincipal(principal: Principal | undefined): principal is Principal {
  return principal?.isSharedReader === true || principal?.isGatewayNode === true;
}

export function nodeMay(node: Principal, operation: AclOperation, { type, name }: AclResource): boolean {
  if (node.isGatewayNode !== true) return type === "topic" && (operation === "read" || operation === "describe");
  // AMQP's transactions span several topics.
  if (type === "transactional-id") return node.protocol === "amqp";
  if (type === "topic") {
    const isGranted =
      gatewayTopicOperations.includes(operation) || ownerOperations[node.protocol]?.includes(operation) === true;
    return isGranted && !internalTopicNames.includes(name);
  }
  return type === "group" || (type === "cluster" && operation === "idempotent-write");
}
