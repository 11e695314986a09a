// Calls between the NATS gateways of two nodes, with JSON in both directions.

import { callJson, type Gateway } from "@varve/gateway";
import type { NodeId } from "@varve/model";
import { withTimeout } from "@varve/runtime";

/** Calls a service on another node, with a time limit. It fails as `NodeLinks.call` does. */
export function callNode<Response>(
  { links, ports }: Gateway,
  nodeId: NodeId,
  service: string,
  request: unknown,
  timeoutMs: number,
): Promise<Response | undefined> {
  const message = `node ${nodeId} did not respond within ${timeoutMs} ms`;
  return withTimeout(ports.clock, timeoutMs, message, undefined, (signal) =>
    callJson(links, nodeId, service, request, signal),
  );
}
