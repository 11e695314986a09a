// The routes of AMQP connections and their consumers.

import { type ListedConnection, type ListedConsumer, type Management, nodeNameOf } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { type Call, found, type Routes, Status } from "../call.ts";
import { listedItemsMax } from "../limits.ts";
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
  "GET /consumers": listConsumers,
  "GET /consumers/*": listConsumers,
};

async function listConsumers({ management }: Call, virtualHost?: string): Promise<object[]> {
  if (virtualHost !== undefined) management.virtualHosts.get(virtualHost);
  const consumers = await management.connections.consumers({ virtualHost }, listedItemsMax + 1);
  if (consumers.length > listedItemsMax)
    throw new RestError(400, `the listing has more than ${listedItemsMax} items; ask for one vhost`);
  return consumers.filter((each) => management.queue(each.virtualHost, each.queue) !== undefined).map(consumerJson);
}

function consumerJson(consumer: ListedConsumer): object {
  const { details, user } = consumer;
  return {
    queue: { name: consumer.queue, vhost: consumer.virtualHost },
    consumer_tag: details?.tag ?? "",
    ack_required: details?.needsAcks,
    prefetch_count: details?.prefetch,
    exclusive: consumer.isExclusive,
    active: consumer.isActive,
    channel_details: {
      connection_name: consumer.connection,
      node: nodeNameOf(consumer.nodeId),
      number: details?.channel,
      user,
    },
  };
}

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
