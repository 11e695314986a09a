// Creates a broker's gateway and its gRPC services on first use, and opens its HTTP listener if that is configured.

import type { ConnectPeer } from "@varve/api";
import type { Broker } from "@varve/broker";
import type { Gateway } from "@varve/gateway";
import type { GrpcGateway } from "@varve/gateway-grpc";
import type { HttpGateway, HttpGatewayOptions } from "@varve/gateway-http";
import { topicByName } from "@varve/metadata";
import { hostOf, relayAddress, type ServerConfig, superUsersOf } from "@varve/model";
import type { AccessControl } from "@varve/security";
import type { FiguresApi } from "./monitoring/node-figures.ts";
import { PeerMonitoring } from "./monitoring/peer-monitoring.ts";
import type { RelayEndpoint } from "./relay/endpoint.ts";
import { RelayDialler } from "./relay/network.ts";
import type { ServerPorts } from "./server-ports.ts";

export type ServeGateway = (options: HttpGatewayOptions) => Promise<HttpGateway>;

interface Served {
  readonly broker: Broker;
  readonly access: AccessControl;
  readonly relay: RelayEndpoint;
  readonly figures: FiguresApi;
  readonly connect: ConnectPeer | undefined;
}

export class Gateways {
  readonly #config: ServerConfig;
  readonly #ports: ServerPorts;
  readonly #served: Served;
  #gateway: Promise<Gateway> | undefined;
  #grpc: Promise<GrpcGateway> | undefined;
  #http: HttpGateway | undefined;
  #isDraining = false;

  constructor(config: ServerConfig, ports: ServerPorts, served: Served) {
    this.#config = config;
    this.#ports = ports;
    this.#served = served;
  }

  get httpAddress(): string | undefined {
    return this.#http?.address;
  }

  /** The pool of clients that all protocols share. The first call loads the SDK. */
  load(): Promise<Gateway> {
    this.#gateway ??= this.#create();
    return this.#gateway;
  }

  /** The reflection and Records services of the client listener. */
  loadGrpc(): Promise<GrpcGateway> {
    this.#grpc ??= this.#createGrpc();
    return this.#grpc;
  }

  /** @throws if the address is in use. */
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
      allowedHosts: [...ownHosts, ...config["gateway.allowed.hosts"]],
      allowedOrigins: config["gateway.allowed.origins"],
      trustedProxies: config["gateway.trusted.proxies"],
    });
  }

  /** Ends subscriptions, and finishes the requests in flight for at most `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    this.#isDraining = true;
    await Promise.all([this.#http?.drain(graceMs), this.#grpc?.then((grpc) => grpc.drain(graceMs))]);
  }

  async close(): Promise<void> {
    await this.drain(0);
    await (await this.#gateway)?.close();
  }

  async #createGrpc(): Promise<GrpcGateway> {
    const { grpcGateway } = await import("@varve/gateway-grpc");
    const grpc = await grpcGateway(await this.load());
    if (this.#isDraining) await grpc.drain(0);
    return grpc;
  }

  async #create(): Promise<Gateway> {
    const ports = this.#ports;
    const { broker, relay } = this.#served;
    const { Gateway } = ports.gateway ?? (await import("@varve/gateway"));
    const network = await ports.loadNetwork();
    const dialler = new RelayDialler({
      endpoint: relay,
      network,
      clock: ports.clock,
      tls: ports.security?.tls?.cluster,
      image: () => broker.image,
    });
    return new Gateway({
      ports: { ...ports, hashing: ports.security?.hashing },
      nodeId: relay.nodeId,
      bootstrap: relayAddress(relay.nodeId),
      networkOf: (principal) => dialler.networkOf(principal),
      catalog: () => broker.image,
      topicOf(name) {
        const topic = topicByName(broker.image, name);
        return topic && { topicId: topic.topicId, partitionCount: topic.partitions.size, config: topic.config };
      },
    });
  }
}
