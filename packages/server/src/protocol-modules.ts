// Loads the code of the protocol gateways that a node has enabled, and no other.

import type { ProtocolContext, StartProtocol } from "@varve/gateway";
import type * as Exchanges from "@varve/gateway-exchanges";
import type { PubSubServer, PushPorts } from "@varve/gateway-pubsub";
import type * as Registry from "@varve/gateway-schema-registry";
import type { ConnectionHost } from "@varve/listener";
import type { ProtocolName, ServerConfig } from "@varve/model";

export type ProtocolModule =
  | { readonly start: StartProtocol }
  | { readonly startGrpc: (context: ProtocolContext, ports: PushPorts) => PubSubServer };

export interface ProtocolModules {
  readonly ConnectionHost: typeof ConnectionHost;
  readonly gateways: { readonly [Name in ProtocolName]?: ProtocolModule };
  /**
   * The code for AMQP's exchanges, loaded with AMQP, STOMP or the management API. Another node loads it when it
   * has to run their cleanup.
   */
  readonly exchanges?: Pick<typeof Exchanges, "exchangeApiOf" | "reapExchanges"> | undefined;
  /**
   * The code of the schema registry, loaded with its listener. Another node loads it for its first call about
   * schemas.
   */
  readonly registry?: Pick<typeof Registry, "schemaApiOf"> | undefined;
}

/** The settings, besides the protocols' main listeners, that require further code to be loaded. */
type ModuleConfig = Partial<Pick<ServerConfig, "pulsar.http.listener">>;

const protocolLoaders: { readonly [Name in ProtocolName]: (config: ModuleConfig) => Promise<ProtocolModule> } = {
  mqtt: () => import("@varve/gateway-mqtt"),
  nats: () => import("@varve/gateway-nats"),
  redis: () => import("@varve/gateway-redis"),
  zeromq: () => import("@varve/gateway-zeromq"),
  amqp: () => import("@varve/gateway-amqp"),
  stomp: () => import("@varve/gateway-stomp"),
  sqs: () => import("@varve/gateway-sqs"),
  pubsub: () => import("@varve/gateway-pubsub"),
  async pulsar(config) {
    const pulsar = await import("@varve/gateway-pulsar");
    return config["pulsar.http.listener"] ? pulsar.loadWithAdmin() : pulsar;
  },
  registry: () => import("@varve/gateway-schema-registry"),
  management: () => import("@varve/gateway-amqp-management"),
};

export async function loadProtocolModules(
  names: readonly ProtocolName[],
  config: ModuleConfig = {},
): Promise<ProtocolModules> {
  const { ConnectionHost } = await import("@varve/listener");
  const loaded = await Promise.all(names.map(async (name) => [name, await protocolLoaders[name](config)] as const));
  const hasExchanges = names.includes("amqp") || names.includes("stomp") || names.includes("management");
  const exchanges = hasExchanges ? await import("@varve/gateway-exchanges") : undefined;
  const registry = names.includes("registry") ? await import("@varve/gateway-schema-registry") : undefined;
  return { ConnectionHost, gateways: Object.fromEntries(loaded), exchanges, registry };
}
