// Calls between nodes whose requests and responses are JSON.

import { decodeJson, type NodeId } from "@varve/model";
import type { NodeLinks } from "./node-links.ts";

const encoder = new TextEncoder();

export function serveJson<Request>(
  links: NodeLinks,
  service: string,
  handle: (request: Request, signal: AbortSignal) => unknown,
): Disposable {
  return links.serve(service, async (_from, request, signal) =>
    encoder.encode(JSON.stringify(await handle(decodeJson(request), signal))),
  );
}

/** Calls a service on a node with a JSON request and response. It fails as `NodeLinks.call` does. */
export async function callJson<Response>(
  links: NodeLinks,
  nodeId: NodeId,
  service: string,
  request: unknown,
  signal: AbortSignal,
): Promise<Response | undefined> {
  const response = await links.call(nodeId, service, encoder.encode(JSON.stringify(request)), signal);
  return response && decodeJson(response);
}
