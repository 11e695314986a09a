// Creates a broker's gateway and its gRPC services on first use, and opens the HTTP and protocol
// listeners that are configured.

import type { ConnectPeer } from "@varve/api";
import type { Broker } from "@varve/broker";
import type { Gateway, NodeLinks, ProtocolContext } from "@varve/gateway";
import type { GrpcGateway } from "@varve/gateway-grpc";
import type { HttpGateway, HttpGatewayOptions } from "@varve/gateway-http";
import type { LogStore } from "@varve/log";
import { topicByName } from "@varve/metadata";
import { enabledProtocols, hostOf, nodeOfBroker, relayAddress, type ServerConfig, superUsersOf } from "@varve/model";
import type { MemoryPool } from "@varve/runtime";
import type { AccessControl } from "@varve/security";
import type { TransportMetrics } from "@varve/transport-grpc";
import type { FiguresApi } from "./monitoring/node-figures.ts";
import { PeerMonitoring } from "./monitoring/peer-monitoring.ts";
import { listenForProtocols, type ProtocolAddresses, type ProtocolListeners } from "./protocol-listeners.ts";
import { hostProtocolServices } from "./protocol-services.ts";
import { clusterView } from "./relay/cluster-view.ts";
import type { RelayEndpoint } from "./relay/endpoint.ts";
import { localBroker } from "./relay/local-broker.ts";
import { LocalProduceCall } from "./relay/local-produce-call.ts";
import { localQueueCalls } from "./relay/local-queue-calls.ts";
import { RelayDialler } from "./relay/network.ts";
import type { ServerPorts } from "./server-ports.ts";
import { hostTopicGrowth } from "./topic-growth.ts";

export type ServeGateway = (options: HttpGatewayOptions) => Promise<HttpGateway>;

interface Served {
  readonly broker: Broker;
  readonly logs: LogStore;
  readonly access: AccessControl;
  readonly relay: RelayEndpoint;
  readonly grpcMetrics: TransportMetrics;
  readonly figures: FiguresApi;
  readonly links: NodeLinks;
  readonly clusterId: string;
  readonly version: string;
  readonly connect: ConnectPeer | undefined;
}

export class Gateways {
  readonly #config: ServerConfig;
  readonly #ports: ServerPorts;
  readonly #served: Served;
  #gateway: Promise<Gateway> | undefined;
  #grpc: Promise<GrpcGateway> | undefined;
  #http: HttpGateway | undefined;
  #protocols: ProtocolListeners | undefined;
  #isDraining = false;

  constructor(config: ServerConfig, ports: ServerPorts, served: Served) {
    this.#config = config;
    this.#ports = ports;
    this.#served = served;
    hostProtocolServices(served.broker.catalog, ports, () => this.protocolContext());
    hostTopicGrowth(config, served.broker, ports.clock);
  }

  get httpAddress(): string | undefined {
    return this.#http?.address;
  }

  get protocolAddresses(): ProtocolAddresses {
    return this.#protocols?.addresses ?? {};
  }

  /** Returns the pool of internal clients that all protocol gateways share. The first call loads the SDK. */
  load(): Promise<Gateway> {
    this.#gateway ??= this.#create();
    return this.#gateway;
  }

  /** Loads the reflection and Records services of the gRPC client listener, on first use. */
  loadGrpc(): Promise<GrpcGateway> {
    this.#grpc ??= this.#createGrpc();
    return this.#grpc;
  }

  /**
   * Opens the listeners of the enabled protocol gateways. Call it before `listen`.
   * @throws if an address is in use.
   */
  async listenForProtocols(pool: MemoryPool): Promise<void> {
    if (enabledProtocols(this.#config).length === 0) return;
    const { broker, access } = this.#served;
    this.#protocols = await listenForProtocols(await this.protocolContext(), this.#ports, {
      pool,
      gatekeeper: access.bareGatekeeper(),
      image: () => broker.image,
      redirects: broker.redirects,
    });
  }

  /**
   * Opens the HTTP API on `gateway.listener`, if that is set.
   * @throws if the address is in use.
   */
  async listen(serve: ServeGateway): Promise<void> {
    const config = this.#config;
    const address = config["gateway.listener"];
    if (address === "") return;
    const ownHosts = [address, ...config["advertised.listener"], ...config["advertised.kafka.listener"]].flatMap(
      (own) => hostOf(own) ?? [],
    );
    this.#http = await serve({
      address,
      gateway: await this.load(),
      gatekeeper: this.#served.access.bareGatekeeper(),
      accessControl: config["access.control"],
      superUsers: superUsersOf(config),
      monitoring: new PeerMonitoring(config, this.#ports.clock, this.#served),
      tls: this.#ports.security?.tls?.clients,
      oidc: this.#ports.security?.oidc,
      allowedHosts: [...ownHosts, ...config["gateway.allowed.hosts"]],
      allowedOrigins: config["gateway.allowed.origins"],
      trustedProxies: config["gateway.trusted.proxies"],
      protocols: this.#protocols,
    });
  }

  /** Ends subscriptions, and finishes the requests in flight for at most `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    this.#isDraining = true;
    await Promise.all([
      this.#protocols?.drain(graceMs),
      this.#http?.drain(graceMs),
      this.#grpc?.then((grpc) => grpc.drain(graceMs)),
    ]);
  }

  async close(): Promise<void> {
    await this.drain(0);
    await (await this.#gateway)?.close();
  }

  async protocolContext(): Promise<ProtocolContext> {
    const { broker, clusterId, version } = this.#served;
    const gateway = await this.load();
    return {
      gateway,
      config: this.#config,
      catalog: broker.catalog,
      broker: localBroker(broker, gateway.ports.hashing),
      clusterId,
      version,
    };
  }

  async #createGrpc(): Promise<GrpcGateway> {
    const create = this.#ports.grpcGateway ?? (await (await import("@varve/gateway-grpc")).loadGrpcGateway());
    const grpc = create(await this.load());
    if (this.#isDraining) await grpc.drain(0);
    return grpc;
  }

  async #create(): Promise<Gateway> {
    const ports = this.#ports;
    const { broker, relay, links, grpcMetrics: metrics } = this.#served;
    const { Gateway } = ports.gateway ?? (await import("@varve/gateway"));
    const network = await ports.loadNetwork();
    const dialler = new RelayDialler({
      endpoint: relay,
      network,
      clock: ports.clock,
      tls: ports.security?.tls?.cluster,
      streamsMax: this.#config["connection.streams"],
      isCutOffFrom: (brokerId) => broker.view.staleness?.silent.includes(nodeOfBroker(brokerId)) === true,
      image: () => broker.image,
    });
    const local = { clock: ports.clock, broker: broker.api(0), metrics, isServing: () => relay.isServing };
    return new Gateway({
      ports: { ...ports, hashing: ports.security?.hashing ?? ports.hashing },
      nodeId: relay.nodeId,
      bootstrap: relayAddress(relay.nodeId),
      networkOf: (principal) => dialler.networkOf(principal),
      localCalls: {
        address: relayAddress(relay.nodeId),
        openProduce: (events) => new LocalProduceCall(local, events),
        queues: localQueueCalls(broker.queueApi, metrics, local.isServing),
      },
      links,
      memory: broker.memory,
      limits: broker.limits,
      routes: this.#config["gateway.routes"],
      cluster: clusterView(this.#config, broker, ports.disk, this.#served.logs, metrics),
      permissionsOf: (principal) => this.#served.access.permissionsOf(principal),
      catalog: () => broker.image,
      topicOf(name) {
        const topic = topicByName(broker.image, name);
        return topic && { topicId: topic.topicId, partitionCount: topic.partitions.size, config: topic.config };
      },
    });
  }
}
