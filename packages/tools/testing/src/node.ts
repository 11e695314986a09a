// One node of a test cluster across restarts: the production server on a simulated machine,
// optionally with a real data directory.

import { join } from "node:path";
import { Gateway as ClientGateway } from "@varve/gateway";
import { Mirrors } from "@varve/mirror";
import { enabledProtocols, type ProtocolName, protocols, type ServerConfig } from "@varve/model";
import type { Clock, Disk, MessageNetwork, OpenKeyValueStore } from "@varve/runtime";
import { nodeHttpPost, nodeMemoryCapacity } from "@varve/runtime/node";
import { type ProtocolModules, type RunningServer, type SecurityPorts, startServer } from "@varve/server";
import type { Death, SimNode } from "@varve/sim";
import { serveKafka } from "@varve/transport-kafka";
import type { Gateway } from "./gateway.ts";
import { HttpPort } from "./http-port.ts";
import { outsideAddress } from "./node-config.ts";
import { OutboundTcp } from "./outbound-tcp.ts";
import { RealDisk } from "./real-disk.ts";
import type { TcpGateway } from "./tcp-gateway.ts";

export interface NodeOptions {
  readonly machine: SimNode;
  readonly config: ServerConfig;
  /** The parent of the nodes' data directories; undefined for in-memory disks. */
  readonly directory: string | undefined;
  /** The proxy from real ports into the simulated network. Undefined if the cluster has no real ports. */
  readonly gateway: Gateway | undefined;
  /** Whether the node reaches this address through the real network. */
  readonly isRealAddress: (address: string) => boolean;
  readonly security: SecurityPorts;
  readonly protocols: ProtocolModules | undefined;
  /** Wraps the clock that the node gets at each start. */
  readonly clockOf: (clock: Clock) => Clock;
  /** Called with an error that would crash a real process. */
  readonly failed: (error: unknown) => void;
}

interface Incarnation {
  running: RunningServer | undefined;
  /** Rejects when the node is killed, to release a pending `start` or `stop`. */
  readonly ended: PromiseWithResolvers<never>;
  readonly disk: RealDisk | undefined;
  readonly tcp: OutboundTcp;
}

export class TestNode {
  readonly machine: SimNode;
  readonly http: HttpPort = new HttpPort();
  readonly #memoryCapacity = nodeMemoryCapacity();
  readonly #options: NodeOptions;
  #tcpGateway: TcpGateway | undefined;
  #kafkaAddresses: readonly string[] = [];
  readonly #protocolAddresses = new Map<ProtocolName, string>();
  /** The real addresses of the gRPC-based protocol gateways. A node learns them when it starts. */
  readonly #grpcAddresses = new Map<ProtocolName, string>();
  #incarnation: Incarnation | undefined;
  /** Resolves when the previous incarnation has released the data directory. */
  #freed: Promise<void> = Promise.resolve();

  constructor(options: NodeOptions) {
    this.#options = options;
    this.machine = options.machine;
  }

  get isAlive(): boolean {
    return this.#incarnation !== undefined;
  }

  /** The address for external clients. Undefined unless the node is running behind a gateway. */
  get address(): string | undefined {
    return this.#incarnation?.running?.addresses[1];
  }

  /** The number of brokers whose Kafka address this node knows. */
  get kafkaBrokerCount(): number {
    const brokers = this.#incarnation?.running?.view.broker?.metadata.image.brokers.values() ?? [];
    return [...brokers].filter(({ listeners }) => listeners !== undefined).length;
  }

  get knowsUsers(): boolean {
    return (this.#incarnation?.running?.view.broker?.metadata.image.users.size ?? 0) > 0;
  }

  /** Reads a gauge that holds a Unix time, and returns it in milliseconds; infinite if it is 0 or the node is down. */
  timeOf(gauge: `varve_${string}`): number {
    const seconds = this.isAlive && this.machine.alive ? this.machine.ports.metrics.value(gauge) : 0;
    return seconds === 0 ? Number.POSITIVE_INFINITY : seconds * 1_000;
  }

  /** The real addresses of the Kafka listeners, which the node advertises. */
  get kafkaAddresses(): readonly string[] {
    return this.#kafkaAddresses;
  }

  protocolAddress(name: ProtocolName): string | undefined {
    return this.#protocolAddresses.get(name) ?? this.#grpcAddresses.get(name);
  }

  /** Gives each Kafka and protocol listener a real address. Call once, before `start`. */
  async expose(gateway: TcpGateway): Promise<void> {
    const { config } = this.#options;
    this.#tcpGateway = gateway;
    this.#kafkaAddresses = await Promise.all(config["kafka.listener"].map((address) => gateway.open(address)));
    for (const name of enabledProtocols(config).filter((one) => !protocols[one].isGrpc))
      this.#protocolAddresses.set(name, await gateway.open(config[`${name}.listener`]));
  }

  /**
   * Starts a new incarnation on the existing disk.
   * @throws as `startServer`.
   */
  async start(): Promise<void> {
    const { directory, gateway, failed } = this.#options;
    const config = { ...this.#options.config, "advertised.kafka.listener": this.#kafkaAddresses };
    await this.#freed;
    const ports = this.machine.boot();
    const disk = directory === undefined ? undefined : new RealDisk(join(directory, this.machine.name));
    const tcp = new OutboundTcp(ports.tcp, this.#options.isRealAddress);
    const incarnation: Incarnation = { running: undefined, ended: Promise.withResolvers(), disk, tcp };
    incarnation.ended.promise.catch(() => {});
    this.#incarnation = incarnation;
    const grpcProtocols = enabledProtocols(config).filter((name) => protocols[name].isGrpc);
    const proxied = [outsideAddress(config["node.id"]), ...grpcProtocols.map((name) => config[`${name}.listener`])];
    const network: MessageNetwork = gateway?.networkOf(ports.network, ports.tcp, proxied) ?? ports.network;
    const storage: { readonly disk: Disk; readonly openStore: OpenKeyValueStore } = disk ?? ports;
    const { signal } = new AbortController();
    const hooks = { fatal: (_: unknown, error: Error) => failed(error), serveGateway: this.http.prepare };
    const serverPorts = {
      ...ports,
      clock: this.#options.clockOf(ports.clock),
      disk: storage.disk,
      openStore: storage.openStore,
      loadNetwork: async () => network,
      tcp,
      post: nodeHttpPost,
      kafkaTransport: { serveKafka },
      gateway: { Gateway: ClientGateway },
      mirror: { Mirrors },
      objectStore: config["remote.storage.url"] === "" ? undefined : this.machine.objectStore,
      security: this.#options.security,
      protocols: this.#options.protocols,
    };
    incarnation.running = await Promise.race([
      startServer(config, serverPorts, { ...hooks, trustsClock: true, memoryCapacity: this.#memoryCapacity }, signal),
      incarnation.ended.promise,
    ]);
    for (const name of grpcProtocols) this.#grpcAddresses.set(name, incarnation.running.protocolAddresses[name]!);
    for (const address of this.#exposedAddresses) await this.#tcpGateway?.resume(address);
    if (!this.isAlive) this.#suspendPorts();
  }

  get #exposedAddresses(): readonly string[] {
    return [...this.#kafkaAddresses, ...this.#protocolAddresses.values()];
  }

  #suspendPorts(): void {
    for (const address of this.#exposedAddresses) this.#tcpGateway?.suspend(address);
  }

  kill(death: Death): void {
    const incarnation = this.#incarnation;
    this.#incarnation = undefined;
    this.#suspendPorts();
    this.http.close();
    if (incarnation !== undefined || death === "power") this.machine.kill(death);
    if (incarnation === undefined) return;
    incarnation.tcp.end();
    incarnation.ended.reject(new Error(`${this.machine.name} was killed`));
    this.#freed = incarnation.disk?.end() ?? Promise.resolve();
  }

  /** Shuts the node down gracefully. */
  async stop(): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation?.running === undefined) return;
    await Promise.race([incarnation.running.stop(), incarnation.ended.promise]);
    if (this.#incarnation === incarnation) this.kill("process");
  }

  /** Kills the node and waits until its files are closed. */
  async end(): Promise<void> {
    this.kill("process");
    await Promise.all([this.#freed, this.http.closed]);
  }
}
