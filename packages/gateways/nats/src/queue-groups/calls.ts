// Calls between the NATS gateways of two nodes, with JSON in both directions.

import type { Gateway } from "@varve/gateway";
import type { NodeId } from "@varve/model";
import { withTimeout } from "@varve/runtime";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Calls a service on another node, with a time limit. It fails as `NodeLinks.call` does. */
export async function callNode<Response>(
  { links, ports }: Gateway,
  nodeId: NodeId,
  service: string,
  request: unknown,
  timeoutMs: number,
): Promise<Response | undefined> {
  const call = (signal: AbortSignal) => links.call(nodeId, service, encoder.encode(JSON.stringify(request)), signal);
  const message = `node ${nodeId} did not respond within ${timeoutMs} ms`;
  const response = await withTimeout(ports.clock, timeoutMs, message, undefined, call);
  return response && JSON.parse(decoder.decode(response));
}

export function serveJson<Request>(
  { links }: Gateway,
  service: string,
  handle: (request: Request, signal: AbortSignal) => unknown,
): Disposable {
  return links.serve(service, async (_, request, signal) =>
    encoder.encode(JSON.stringify(await handle(JSON.parse(decoder.decode(request)), signal))),
  );
}
