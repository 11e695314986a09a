// The client-facing gRPC server: sets up the login of each connection, closes idle and stalled streams, and drains
// the open ones on shutdown.

import { TopicIds } from "@varve/model";
import { gatewayMethods, healthMethods, securityMethods } from "@varve/proto";
import {
  Allowance,
  type Clock,
  type ConnectionOwner,
  connectionMemory,
  type IncomingConnection,
  type IncomingStream,
  type ListenOptions,
  type Logger,
  type MemoryGate,
  MemoryPool,
  type MessageListener,
  type MessageNetwork,
  type Metrics,
  type ServerTls,
  type StateMemory,
  type StreamEvents,
  type StreamStatus,
  ThrottledLogger,
  type Timer,
} from "@varve/runtime";
import { type Gatekeeper, unauthenticatedBytesMax } from "@varve/security";
import {
  adminRequestBytesMax,
  defaultGrpcLimits,
  defaultInputLimits,
  type GrpcLimits,
  heartbeatBytesInProcessMax,
  initialCreditBytes,
  messageBytesMax,
  produceWindowBytesMax,
  sweepIntervalMs,
} from "../limits.ts";
import {
  drainingMessage,
  type GrpcServices,
  type ServedStream,
  startingMessage,
} from "../server-streams/served-stream.ts";
import { Throttles } from "../server-streams/throttle.ts";
import { type TransportMetrics, transportMetrics } from "../server-streams/transport-metrics.ts";
import { Admission, type AdmissionHost, isHealthMethod } from "./admission.ts";
import { DeferredGateway, type GatewayRoute } from "./deferred-gateway.ts";
import type { GrpcProtocol } from "./grpc-protocol.ts";
import { Health, HealthWatch } from "./health.ts";
import { sessionMethods, uploadMethods } from "./methods.ts";
import { StreamCounts } from "./stream-counts.ts";

/** One address that serves clients. */
export interface ClientEndpoint {
  /**
   * Whether the endpoint serves the node's own gateways, so that the memory budget neither counts nor rejects its
   * connections.
   */
  readonly isInternal?: boolean;
  /** The address to listen on, as `host:port`. Port 0 picks a free port. */
  readonly address: string;
  /**
   * Logs clients in, and is their only way to the broker. Its API advertises the addresses reachable from this
   * endpoint's network.
   */
  readonly gatekeeper: Gatekeeper<GrpcServices>;
  readonly tls?: ServerTls | undefined;
}

export interface GrpcListenerOptions extends ClientEndpoint {
  readonly network: MessageNetwork;
  /** Endpoints for other client networks. All share limits, memory and metrics. */
  readonly additionalEndpoints?: readonly ClientEndpoint[];
  /** Overrides of `defaultGrpcLimits`. */
  readonly limits?: Partial<GrpcLimits>;
  /**
   * The memory for requests in flight, shared with other transports. Defaults to a private pool of
   * `producePoolBytesMax`.
   */
  readonly pool?: MemoryPool;
  /** The budget that counts the connections and the produce and fetch streams, and sizes the limits on bytes. */
  readonly memory?: StateMemory | undefined;
  /** Gives the handlers of reflection and `Records` when a call needs them. Without it they are UNIMPLEMENTED. */
  readonly loadGateway?: () => Promise<GatewayRoute>;
  /** The serving status. While it is not serving, only health calls are accepted. `drain` sets it to not serving. */
  readonly health: Health;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface GrpcListener {
  /** The first endpoint's bound address, as `host:port` with the real port. */
  readonly address: string;
  /** The bound address of each endpoint, in order. */
  readonly addresses: readonly string[];
  /** The listener's metrics, for calls that reach the broker without a stream. */
  readonly metrics: TransportMetrics;
  /**
   * Reports NOT_SERVING, rejects new streams except health checks, completes requests in flight and
   * closes. Streams still open after `graceMs` are cancelled. Repeated calls share one promise.
   */
  drain(graceMs: number): Promise<void>;
}

/**
 * Starts the gRPC client listener, and resolves once it accepts connections.
 * @throws if an address is in use.
 */
export async function serveGrpc(options: GrpcListenerOptions): Promise<GrpcListener> {
  const server = new GrpcServer(options);
  await server.listen();
  return server;
}

export interface GrpcProtocolOptions
  extends Omit<GrpcListenerOptions, "gatekeeper" | "additionalEndpoints" | "loadGateway" | "health"> {
  readonly gatekeeper: Gatekeeper<unknown>;
  /** Why the node cannot serve the protocol yet, if so. Calls then fail with UNAVAILABLE. */
  readonly unavailable: () => string | undefined;
  /** Counts a connection against the limit of all gateways. @returns what frees its place, or why it has none. */
  readonly admit: (hasAuthenticated: () => boolean, evict: () => void) => (() => void) | string;
  readonly onHttp1?: ListenOptions["onHttp1"];
}

export interface GrpcProtocolListener extends GrpcListener {
  /** Ends the open streams with UNAVAILABLE, which tells their clients to reconnect. */
  endStreams(message: string): void;
}

/** Starts a gRPC listener with only one protocol's methods. Draining also closes `protocol`. */
export async function serveGrpcProtocol(
  protocol: GrpcProtocol,
  options: GrpcProtocolOptions,
): Promise<GrpcProtocolListener> {
  const health = new Health();
  health.set(true);
  // No method of this listener reads a session's services.
  const gatekeeper = options.gatekeeper as Gatekeeper<GrpcServices>;
  const server = new GrpcServer({ ...options, gatekeeper, health, protocol });
  try {
    await server.listen();
  } catch (error) {
    await protocol.close(0);
    throw error;
  }
  return server;
}

type ServerOptions = GrpcListenerOptions &
  Partial<Pick<GrpcProtocolOptions, "unavailable" | "admit" | "onHttp1">> & { readonly protocol?: GrpcProtocol };

/**
 * Creates the memory pool for requests in flight. A client's share of it has the same bounds as a produce stream's
 * flow-control credit.
 */
export function requestPool(poolBytesMax: number): MemoryPool {
  return new MemoryPool({ poolBytesMax, windowBytesMax: produceWindowBytesMax, windowBytesMin: initialCreditBytes });
}

/** The estimated memory of a connection with its session, most of which is the session's permission-checking API. */
const connectionBytes = { heap: 28_000, native: 20_000 };
const streamHeapBytes = 5_000;
const resetsLogIntervalMs = 10_000;
/** How long a connection over the limit stays open, so that its first calls learn the cause. */
const rejectedConnectionMs = 1_000;

interface BoundEndpoint extends ClientEndpoint {
  listener: MessageListener | undefined;
}

class GrpcServer implements GrpcProtocolListener {
  readonly metrics: TransportMetrics;
  readonly #options: ServerOptions;
  readonly #host: AdmissionHost;
  readonly #endpoints: readonly BoundEndpoint[];
  readonly #streams = new Set<ServedStream>();
  readonly #admissions = new WeakMap<IncomingConnection, Pick<Admission, "admit">>();
  readonly #memory: MemoryGate | undefined;
  readonly #input: ListenOptions["input"];
  #connectionCount = 0;
  #sweep: Timer | undefined;
  #draining: Promise<void> | undefined;
  readonly #resetWarnings: ThrottledLogger;
  /** Called whenever a stream has ended. */
  #onEnded: () => void = () => {};

  constructor(options: ServerOptions) {
    const { clock, health, protocol, memory, additionalEndpoints = [] } = options;
    const limits = { ...defaultGrpcLimits, ...options.limits };
    const producePool = options.pool ?? requestPool(limits.producePoolBytesMax);
    this.#memory = memory?.gate("clients");
    memory?.add(
      "clients",
      connectionMemory("gRPC", () => this.#connectionCount, connectionBytes),
    );
    memory?.add("clients", { use: () => ({ heapBytes: counts.dataStreams * streamHeapBytes }) });
    const allowance = (bytesMax: number) => memory?.allowance(bytesMax) ?? new Allowance(bytesMax);
    // A client within the credit that it was granted must not reach the limits on input.
    const creditBytes = producePool.limits.poolBytesMax + messageBytesMax;
    this.#input = memory && {
      partial: memory.allowance(defaultInputLimits.partialMessageBytesMax, creditBytes),
      paused: memory.allowance(defaultInputLimits.pausedInputBytesMax, creditBytes),
    };
    const fetches = { count: 0, unsentBytes: allowance(limits.fetchUnsentBytesMax), runStreams: 0 };
    const heartbeats = { count: 0, bytes: allowance(heartbeatBytesInProcessMax) };
    const counts = new StreamCounts(limits, fetches.unsentBytes, this.#memory);
    this.#resetWarnings = new ThrottledLogger(options, { intervalMs: resetsLogIntervalMs });
    const metrics = transportMetrics(options.metrics, `varve_${protocol?.name ?? "grpc"}`, {
      streams: () => this.#streams.size,
      connections: () => counts.connections,
    });
    const held = {
      name: "varve_grpc_produce_held_bytes",
      help: "Bytes of pending gRPC produce requests and Kafka requests.",
    } as const;
    if (protocol === undefined) options.metrics.gauge(held, () => producePool.heldBytes);
    this.#options = options;
    this.metrics = metrics;
    const context = {
      clock,
      limits,
      topicIds: new TopicIds(),
      producePool,
      throttles: new Throttles(clock),
      metrics,
      callBytesMax: adminRequestBytesMax,
      fetches,
      heartbeats,
    };
    this.#host = {
      context,
      counts,
      health,
      gateway: new DeferredGateway(options.loadGateway, protocol),
      opened: (stream) => {
        this.#streams.add(stream);
        this.#scheduleSweep();
      },
      closed: (stream) => {
        this.#streams.delete(stream);
        this.#onEnded();
      },
    };
    this.#endpoints = [options, ...additionalEndpoints].map((endpoint) => ({ ...endpoint, listener: undefined }));
  }

  get address(): string {
    return this.addresses[0]!;
  }

  get addresses(): readonly string[] {
    return this.#endpoints.map(({ address, listener }) => listener?.address ?? address);
  }

  /**
   * Binds all endpoints.
   * @throws if an address is in use, after closing the endpoints already bound.
   */
  async listen(): Promise<void> {
    const { network, logger, protocol, onHttp1 } = this.#options;
    const { streamsPerConnectionMax } = this.#host.context.limits;
    const sessionless = [securityMethods.Login.path, healthMethods.Check.path, healthMethods.Watch.path];
    const methods = protocol?.methods ?? [...sessionMethods(), ...this.#host.gateway.methods, ...sessionless];
    const bulkMethods = protocol?.bulkMethods ?? [...uploadMethods(), gatewayMethods.publish];
    const common = { messageBytesMax, unauthenticatedBytesMax, streamsPerConnectionMax, methods, bulkMethods };
    try {
      for (const endpoint of this.#endpoints) {
        const { address, tls } = endpoint;
        const onConnection = (connection: IncomingConnection) => this.#connected(connection, endpoint);
        endpoint.listener = await network.listen(
          { ...common, address, tls, onConnection, onHttp1, input: this.#input },
          (stream) => this.#accept(stream),
        );
        if (protocol === undefined) logger.info("gRPC listener started", { address: endpoint.listener.address });
      }
    } catch (error) {
      await this.#closeEndpoints(0);
      throw error;
    }
  }

  endStreams(message: string): void {
    for (const stream of [...this.#streams]) stream.drain({ status: "UNAVAILABLE", message });
  }

  drain(graceMs: number): Promise<void> {
    this.#draining ??= this.#drain(graceMs);
    return this.#draining;
  }

  async #drain(graceMs: number): Promise<void> {
    const { clock, health, logger, protocol } = this.#options;
    const untilMs = clock.monotonicMs() + graceMs;
    health.set(false);
    logger.info("gRPC listener draining", { streams: this.#streams.size, graceMs });
    for (const stream of [...this.#streams]) if (!(stream instanceof HealthWatch)) stream.drain();
    await Promise.all([this.#awaitStreamsEnded(graceMs), protocol?.close(graceMs)]);
    for (const stream of [...this.#streams]) stream.drain();
    await this.#closeEndpoints(Math.max(0, untilMs - clock.monotonicMs()));
    this.#sweep?.cancel();
    logger.info("gRPC listener closed", { cutStreams: this.#streams.size });
  }

  async #closeEndpoints(graceMs: number): Promise<void> {
    await Promise.all(this.#endpoints.map(({ listener }) => listener?.close(graceMs)));
  }

  /** Resolves when only health watches remain, or after `graceMs`. */
  #awaitStreamsEnded(graceMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.setTimer(graceMs, resolve);
      this.#onEnded = () => {
        for (const stream of this.#streams) if (!(stream instanceof HealthWatch)) return;
        timer.cancel();
        resolve();
      };
      this.#onEnded();
    });
  }

  #connected(connection: IncomingConnection, { gatekeeper, isInternal }: ClientEndpoint): ConnectionOwner {
    const { address, certificate, isTls } = connection;
    const { protocol, admit, clock } = this.#options;
    // As on the other gateways, plaintext gets this far only on loopback or because the operator chose `insecure`.
    const ofGateway = protocol && { protocol: protocol.name, isLoopback: true, labels: protocol.labelsOf(connection) };
    const gate = gatekeeper.accept({ protocol: "grpc", address, isTls, certificate, ...ofGateway }, (cause) => {
      this.#options.logger.debug("gRPC connection dropped", { address, cause });
      connection.close();
    });
    const place =
      admit?.(
        () => gate.isAuthenticated,
        () => connection.close(),
      ) ?? (isInternal ? undefined : this.#count());
    if (typeof place === "string") {
      gate.close();
      this.#host.context.metrics.rejections.add(1, { reason: "connections" });
      this.#admissions.set(connection, { admit: () => ({ status: "UNAVAILABLE", message: place }) });
      const timer = clock.setTimer(rejectedConnectionMs, () => connection.close());
      return { isAuthenticated: false, closed: () => timer.cancel() };
    }
    this.#admissions.set(connection, new Admission(this.#host, gate));
    return {
      get isAuthenticated() {
        return gate.isAuthenticated;
      },
      suspendLoginDeadline: () => gate.suspendDeadline(),
      exceededResetLimit: (limit) => this.#reportResets(address, limit),
      closed() {
        place?.();
        gate.close();
      },
    };
  }

  /** Counts a connection in the memory budget. @returns what ends that, or why there is no memory for it. */
  #count(): (() => void) | string {
    const rejection = this.#memory?.rejectionOfGrowth("another connection");
    if (rejection !== undefined) return rejection.message;
    this.#connectionCount += 1;
    return () => {
      this.#connectionCount -= 1;
    };
  }

  #reportResets(address: string, limit: string): void {
    this.#host.context.metrics.rejections.add(1, { reason: "resets" });
    this.#resetWarnings.warn("a gRPC connection cancelled too many calls; its client must reconnect for new ones", {
      address,
      limit,
    });
  }

  #accept(stream: IncomingStream): StreamEvents | StreamStatus {
    if (!this.#options.health.isServing && !isHealthMethod(stream.method)) {
      // Until the metadata is applied, clients would wrongly be told that their topics or users do
      // not exist.
      return { status: "UNAVAILABLE", message: this.#draining === undefined ? startingMessage : drainingMessage };
    }
    const cause = this.#options.unavailable?.();
    if (cause !== undefined) return { status: "UNAVAILABLE", message: cause };
    return this.#admissions.get(stream.connection)!.admit(stream);
  }

  /**
   * Schedules the next check for idle and stalled streams. One timer serves all streams, and stops when there are
   * none.
   */
  #scheduleSweep(): void {
    this.#sweep ??= this.#options.clock.setTimer(sweepIntervalMs, () => {
      this.#sweep = undefined;
      const nowMs = this.#options.clock.monotonicMs();
      for (const stream of [...this.#streams]) stream.sweep(nowMs);
      if (this.#streams.size > 0 && this.#draining === undefined) this.#scheduleSweep();
    });
  }
}
