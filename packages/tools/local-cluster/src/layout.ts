// The layout of a local cluster: its nodes, with their roles, ports and server arguments.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { loopbackHosts, type NodeId, type ProtocolName, protocolNames } from "@varve/model";
import { securitySettings } from "./security-files.ts";

export type ProtocolPorts = { readonly [Name in ProtocolName]?: number };

export interface LocalNode {
  readonly nodeId: NodeId;
  readonly roles: readonly ("broker" | "controller")[];
  /** The node's loopback ports. Only brokers have those for clients, and only multi-node clusters have `cluster`. */
  readonly ports: ProtocolPorts & {
    readonly client?: number;
    readonly kafka?: number;
    readonly gateway?: number;
    readonly cluster?: number;
    readonly http: number;
  };
}

export interface LocalLayout {
  readonly clusterId: string;
  /** The first Kafka port that was asked for, 0 for random ones, or "off". Absent until a choice is made. */
  readonly kafkaPort?: number | "off" | undefined;
  /** The first port of the HTTP API that was asked for, 0 for random ones, or "off". Absent until a choice is made. */
  readonly gatewayPort?: number | "off" | undefined;
  /** The first port of each enabled protocol, or 0 for random ones. */
  readonly protocolPorts?: ProtocolPorts | undefined;
  /** The `FILTER=TOPIC` rules that choose a topic for each message of the protocol gateways (`gateway.routes`). */
  readonly routes?: readonly string[] | undefined;
  /** Whether the cluster uses TLS and logins. Set by `varve up --secure`, and never cleared. */
  readonly isSecure?: true;
  /** Whether the cluster has an object store. Set by `varve up --tiered`, and never cleared. */
  readonly isTiered?: true;
  readonly nodes: readonly LocalNode[];
}

export const nodesMax = 32;
/** The most controllers in a local cluster. Three tolerate one failure; more would slow down metadata commits. */
const controllersMax = 3;
/** Controller-only nodes get ids above this. */
const controllerIdBase = 100;

/** Assigns node ids and roles. */
export function rolesOf(brokerCount: number, areRolesApart: boolean): readonly Omit<LocalNode, "ports">[] {
  // A quorum of two fails if either node does, so it is worse than one.
  const controllerCount = brokerCount < controllersMax ? 1 : controllersMax;
  const ids = (count: number) => Array.from({ length: count }, (_, at) => at + 1);
  if (!areRolesApart)
    return ids(brokerCount).map((nodeId) => ({
      nodeId,
      roles: nodeId <= controllerCount ? ["broker", "controller"] : ["broker"],
    }));
  return [
    ...ids(brokerCount).map((nodeId) => ({ nodeId, roles: ["broker"] as const })),
    ...ids(controllerCount).map((id) => ({ nodeId: controllerIdBase + id, roles: ["controller"] as const })),
  ];
}

export function addressOf(port: number): string {
  return `127.0.0.1:${port}`;
}

/** The brokers' client addresses, comma-separated. */
export function bootstrapOf({ nodes }: LocalLayout): string {
  return nodes.flatMap(({ ports }) => (ports.client === undefined ? [] : [addressOf(ports.client)])).join(",");
}

/** The brokers' Kafka addresses, comma-separated; undefined if they have none. */
export function kafkaBootstrapOf({ nodes }: LocalLayout): string | undefined {
  return (
    nodes.flatMap(({ ports }) => (ports.kafka === undefined ? [] : [addressOf(ports.kafka)])).join(",") || undefined
  );
}

/** The brokers' addresses for each enabled protocol. */
export function protocolAddressesOf({ nodes }: LocalLayout): { readonly [Name in ProtocolName]?: readonly string[] } {
  return Object.fromEntries(
    protocolNames.flatMap((name) => {
      const addresses = nodes.flatMap(({ ports }) => (ports[name] === undefined ? [] : [addressOf(ports[name])]));
      return addresses.length === 0 ? [] : [[name, addresses]];
    }),
  );
}

/** The URL of a node's HTTP API and console, if it serves them. */
export function gatewayUrlOf({ isSecure }: LocalLayout, { ports }: LocalNode): string | undefined {
  return ports.gateway === undefined ? undefined : `${isSecure ? "https" : "http"}://${addressOf(ports.gateway)}`;
}

/** A node's data directory. */
export function nodeFolder(directory: string, nodeId: NodeId): string {
  return join(directory, `node-${nodeId}`);
}

/** The directory that serves as a tiered local cluster's object store. */
export function remoteDirectory(directory: string): string {
  return join(directory, "remote");
}

/** The `varve` arguments that start this node. */
export function serverArguments(
  directory: string,
  { clusterId, nodes, isSecure, isTiered, routes = [] }: LocalLayout,
  { nodeId, roles, ports }: LocalNode,
): readonly string[] {
  const settings: Record<string, string> = {
    "node-id": String(nodeId),
    "cluster-id": clusterId,
    "data-dir": nodeFolder(directory, nodeId),
    "http-listener": addressOf(ports.http),
    ...(isSecure && securitySettings(directory, nodeId)),
  };
  if (ports.client !== undefined) settings.listener = addressOf(ports.client);
  if (ports.kafka !== undefined) settings["kafka-listener"] = addressOf(ports.kafka);
  if (ports.gateway !== undefined) settings["gateway-listener"] = addressOf(ports.gateway);
  for (const name of protocolNames) {
    const port = ports[name];
    if (port !== undefined) settings[`${name}-listener`] = addressOf(port);
  }
  if (ports.pubsub !== undefined) settings["pubsub-push-allowed-hosts"] = loopbackHosts.join(",");
  if (routes.length > 0 && roles.includes("broker")) settings["gateway-routes"] = routes.join(",");
  if (isTiered) settings["remote-storage-url"] = pathToFileURL(remoteDirectory(directory)).href;
  if (ports.cluster !== undefined) {
    const voters = nodes.filter((node) => node.roles.includes("controller"));
    settings.roles = roles.join(",");
    settings["cluster-listener"] = addressOf(ports.cluster);
    settings["controller-quorum-voters"] = voters
      .map((voter) => `${voter.nodeId}@${addressOf(voter.ports.cluster!)}`)
      .join(",");
  }
  // Use `--name=value`, because a cluster id may start with a dash.
  return ["server", "--format=json", ...Object.entries(settings).map(([name, text]) => `--${name}=${text}`)];
}
