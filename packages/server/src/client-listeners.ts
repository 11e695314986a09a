// Opens a broker's gRPC and Kafka listeners, which share one pool of request memory.

import type { Broker } from "@varve/broker";
import { effectiveSetting, type MetadataImage } from "@varve/metadata";
import { type ListenerId, type NodeId, relayListener, type ServerConfig } from "@varve/model";
import type { MemoryPool } from "@varve/runtime";
import type { AccessControl, ExchangeApiFor, SchemaApiFor } from "@varve/security";
import { type GatewayRoute, type Health, requestPool, serveGrpc, type TransportMetrics } from "@varve/transport-grpc";
import type { KafkaListener } from "@varve/transport-kafka";
import { hashingOf } from "./access.ts";
import { kafkaListenerName } from "./advertised.ts";
import { watchConnectionLimit } from "./connection-limit-warning.ts";
import { connectionLimits } from "./connection-limits.ts";
import { type RelayEndpoint, relayGatekeeper } from "./relay/endpoint.ts";
import type { ServerPorts } from "./server-ports.ts";
import { transportLimits } from "./settings.ts";

export interface ClientListeners {
  /** The bound addresses of the gRPC listeners, in the order of their setting. */
  readonly grpcAddresses: readonly string[];
  /** The bound addresses of the Kafka listeners, in the order of their setting. */
  readonly kafkaAddresses: readonly string[];
  /** Memory for requests in flight, which the protocol gateways share too. */
  readonly pool: MemoryPool;
  readonly grpcMetrics: TransportMetrics;
  /** Finishes the requests in flight for at most `graceMs`, then closes. */
  drain(graceMs: number): Promise<void>;
}

interface Served {
  readonly broker: Broker;
  readonly access: AccessControl;
  readonly health: Health;
  readonly relay: RelayEndpoint;
  readonly loadGateway: () => Promise<GatewayRoute>;
  readonly exchanges: ExchangeApiFor;
  readonly schemas: SchemaApiFor;
}

/**
 * Opens a broker's gRPC and Kafka listeners.
 * @throws if an address cannot be bound; nothing is left open then.
 */
export async function listenForClients(
  config: ServerConfig,
  ports: ServerPorts,
  served: Served,
): Promise<ClientListeners> {
  const { health, loadGateway } = served;
  const { memory } = served.broker;
  const { clock, logger, metrics } = ports;
  served.access.shareMemory(memory.gate("clients"));
  const pool = requestPool(config["memory.pool.bytes"]);
  const [endpoint, ...additionalEndpoints] = config.listener.map((address, at) =>
    endpointOf(address, at, ports, served),
  );
  additionalEndpoints.push(relayEndpointOf(served));
  const network = served.relay.clientNetwork(await ports.loadNetwork());
  const limits = transportLimits(config);
  const grpc = await serveGrpc({
    ...endpoint!,
    additionalEndpoints,
    network,
    pool,
    limits,
    memory,
    health,
    loadGateway,
    clock,
    logger,
    metrics,
  });
  try {
    const kafka = config["kafka.listener"].length === 0 ? undefined : await listenForKafka(config, ports, served, pool);
    return {
      grpcAddresses: grpc.addresses.slice(0, -1),
      kafkaAddresses: kafka?.addresses ?? [],
      pool,
      grpcMetrics: grpc.metrics,
      async drain(graceMs) {
        await Promise.all([grpc.drain(graceMs), kafka?.drain(graceMs)]);
      },
    };
  } catch (error) {
    await grpc.drain(0);
    throw error;
  }
}

async function listenForKafka(
  config: ServerConfig,
  ports: ServerPorts,
  served: Served,
  pool: MemoryPool,
): Promise<KafkaListener> {
  const { broker, health } = served;
  const { serveKafka } = ports.kafkaTransport ?? (await import("@varve/transport-kafka"));
  const connectionsMax = connectionLimits(config, ports).kafka;
  let listener: KafkaListener | undefined;
  const onAccept = watchConnectionLimit({
    ...ports,
    kind: "kafka",
    config,
    broker,
    connectionsMax,
    openCount: () => listener?.admitted.size ?? 0,
    holders: () => listener?.admitted ?? [],
  });
  listener = await serveKafka({
    ...ports,
    onAccept,
    hashing: hashingOf(ports),
    endpoints: config["kafka.listener"].map((address, at) => endpointOf(address, kafkaListenerName(at), ports, served)),
    pool,
    memory: broker.memory,
    limits: {
      connectionsMax,
      idleMsMax: config["connections.max.idle.ms"],
    },
    autoCreateTopics: () => effectiveSetting(broker.image, config, "auto.create.topics.enable", config["node.id"]),
    listsInternalTopics: () => effectiveSetting(broker.image, config, "kafka.list.internal.topics"),
    isServing: () =>
      health.isServing &&
      canServeKafka(broker.image, config["node.id"]) &&
      broker.redirects.rejectionOf("kafka") === undefined,
  });
  broker.redirects.onRejection("kafka", () => listener.disconnectAll());
  return listener;
}

/**
 * Whether the broker is ready for Kafka clients. A decommissioned one is missing from its own Metadata responses: it
 * stays ready, and directs clients to the others.
 */
function canServeKafka({ brokers, retiredBrokers }: MetadataImage, nodeId: NodeId): boolean {
  return brokers.has(nodeId) || retiredBrokers.has(nodeId);
}

function endpointOf(address: string, listener: ListenerId, { security }: ServerPorts, served: Served) {
  return { address, gatekeeper: served.access.gatekeeper(servicesOf(served, listener)), tls: security?.tls?.clients };
}

function relayEndpointOf(served: Served) {
  const { broker, access } = served;
  const services = servicesOf(served, relayListener);
  // The health report is for people, so it has the brokers' real addresses.
  const api = { ...services.api, describeHealth: broker.api(0).describeHealth };
  return {
    address: relayListener,
    isInternal: true,
    gatekeeper: relayGatekeeper(access.gatekeeper({ ...services, api })),
    tls: undefined,
  };
}

function servicesOf({ broker, exchanges, schemas }: Served, listener: ListenerId) {
  return {
    api: broker.api(listener),
    groups: broker.groupApi(listener),
    transactions: broker.transactionApi(listener),
    queues: broker.queueApi,
    schedules: broker.schedules,
    security: broker.security,
    exchanges,
    schemas,
  };
}
