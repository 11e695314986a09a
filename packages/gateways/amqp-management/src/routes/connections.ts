// The routes of AMQP connections.

import { type ListedConnection, type Management, nodeNameOf } from "@varve/gateway-exchanges";
import { type Call, found, type Routes, Status } from "../call.ts";
import { checkRange, pageOf, pageParameters, rangeOf } from "../listing.ts";

type Selection = Parameters<Management["connections"]["list"]>[0];

export const connectionRoutes: Routes = {
  "GET /connections": { query: pageParameters, handle: (call) => list(call, {}) },
  "GET /vhosts/*/connections": { query: pageParameters, handle: (call, virtualHost) => list(call, { virtualHost }) },
  "GET /connections/username/*": { query: pageParameters, handle: (call, user) => list(call, { user }) },
  "GET /connections/*": async ({ management }: Call, name: string) =>
    connectionJson(found((await management.connections.list({ name }, 0, 1)).connections[0])),
  "DELETE /connections/username/*": (call: Call, user: string) => close(call, { user }).then(() => new Status()),
  "DELETE /connections/*": async (call: Call, name: string) =>
    found((await close(call, { name })) > 0 ? new Status() : undefined),
};

async function list(call: Call, selection: Selection): Promise<unknown> {
  const range = rangeOf(call);
  const { selected, connections } = await call.management.connections.list(selection, range.skip, range.limit);
  checkRange(range, selected);
  return pageOf(range, connections.map(connectionJson), selected, selected);
}

function close({ management, headers }: Call, selection: Selection): Promise<number> {
  return management.connections.close(selection, headers.get("x-reason") || "Closed via management plugin");
}

function connectionJson(connection: ListedConnection): object {
  const { name, user, protocol, channels, remoteAddress } = connection;
  const properties = JSON.parse(connection.propertiesJson);
  const portAt = remoteAddress.lastIndexOf(":");
  return {
    name,
    node: nodeNameOf(connection.nodeId),
    vhost: connection.virtualHost,
    user,
    protocol,
    channels,
    state: "running",
    ssl: connection.isTls,
    peer_host: remoteAddress.slice(0, portAt).replace(/^\[|\]$/g, ""),
    peer_port: Number(remoteAddress.slice(portAt + 1)),
    connected_at: Math.floor(connection.connectedAtMs),
    user_provided_name: properties.connection_name,
    client_properties: properties,
  };
}
