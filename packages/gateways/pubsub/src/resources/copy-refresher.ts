// Makes every node read a changed topic or schema before the change is confirmed. Publishes are validated against a
// node's copy of the catalog, which lags, and a read stops the node from using an outdated row of it.

import { withTimeout } from "@varve/runtime";
import { decode } from "../wire/decode.ts";
import { encode } from "../wire/encode.ts";
import type { Registries } from "./registries.ts";

const service = "pubsub-refresh";
const notice = { table: [1, "string"], name: [2, "string"] } as const;
const noResponse = new Uint8Array(0);
const refreshMsMax = 2_000;

export function serveRefreshes({ gateway, topics, schemas }: Registries): Disposable {
  return gateway.links.serve(service, async (_, request, signal) => {
    const { table, name } = decode(notice, request);
    await (table === "topics" ? topics : schemas).get(name, signal);
    return noResponse;
  });
}

/**
 * Has the other nodes refresh their cached copy of a changed topic or subscription. Never fails, since the change
 * is already stored; a node that does not respond in time learns of it a little later anyway.
 */
export async function refreshCopies({ gateway }: Registries, table: "topics" | "schemas", name: string): Promise<void> {
  const { links, nodeId, ports } = gateway;
  const others = links.liveNodes().filter((node) => node !== nodeId);
  await withTimeout(ports.clock, refreshMsMax, "no response", undefined, (signal) =>
    Promise.allSettled(others.map((node) => links.call(node, service, encode(notice, { table, name }), signal))),
  );
}
