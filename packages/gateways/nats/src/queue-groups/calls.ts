// Calls between the NATS gateways of two nodes, with JSON in both directions.

import type { Gateway } from "@varve/gateway";
import { ClusterError, type NodeId } from "@varve/model";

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
  const deadline = new AbortController();
  const timer = ports.clock.setTimer(timeoutMs, () =>
    deadline.abort(new ClusterError("REQUEST_TIMED_OUT", `node ${nodeId} did not respond within ${timeoutMs} ms`)),
  );
  try {
    const response = await links.call(nodeId, service, encoder.encode(JSON.stringify(request)), deadline.signal);
    return response && JSON.parse(decoder.decode(response));
  } finally {
    timer.cancel();
  }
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
