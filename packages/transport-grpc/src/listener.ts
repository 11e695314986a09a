// The client-facing gRPC server: admits streams within the limits, routes each to its method's
// handler, and drains them on shutdown.

import type { ClusterApi, GroupApi } from "@varve/api";
import { fetchMethod, groupMethods, healthMethods, produceMethod } from "@varve/proto";
import {
  type Clock,
  type IncomingStream,
  type Logger,
  MemoryPool,
  type MessageListener,
  type MessageNetwork,
  type Metrics,
  type ServerTls,
  type StreamEvents,
  type StreamStatus,
  type Timer,
} from "@varve/runtime";
import type { ClientServices, Gatekeeper } from "@varve/security";
import type { Operation } from "./admin/operation.ts";
import { operations } from "./admin/operations.ts";
import { FetchStream } from "./fetch-stream.ts";
import { HeartbeatStream } from "./groups/heartbeat-stream.ts";
import { groupOperations } from "./groups/operations.ts";
import { checkHealth, type Health, HealthWatch } from "./health.ts";
import {
  adminRequestBytesMax,
  defaultGrpcLimits,
  type GrpcLimits,
  initialCreditBytes,
  messageBytesMax,
  produceWindowBytesMax,
  sweepIntervalMs,
} from "./limits.ts";
import { ProduceStream } from "./produce-stream.ts";
import { UnaryCall, type UnaryHandler } from "./serve-unary.ts";
import { drainingMessage, type ServedContext, type ServedStream, startingMessage } from "./served-stream.ts";
import { failedStatus } from "./status.ts";
import { TopicIds } from "./topic-ids.ts";
import { type TransportMetrics, transportMetrics } from "./transport-metrics.ts";

/** One address that serves clients. */
export interface ClientEndpoint {
  /** `host:port`; port 0 picks a free port. */
  readonly address: string;
  /** The API for this endpoint. It advertises the broker addresses reachable from its network. */
  readonly api: ClusterApi;
  /** Without it, the Groups service is UNIMPLEMENTED. */
  readonly groups?: GroupApi | undefined;
  readonly gatekeeper?: Gatekeeper<ClientServices>;
  readonly tls?: ServerTls | undefined;
}

export interface GrpcListenerOptions extends ClientEndpoint {
  readonly network: MessageNetwork;
  /** Endpoints for other client networks. All share limits, memory and metrics. */
  readonly additionalEndpoints?: readonly ClientEndpoint[];
  /** Overrides of `defaultGrpcLimits`. */
  readonly limits?: Partial<GrpcLimits>;
  /** Shared with other transports. Defaults to a private pool of `producePoolBytesMax`. */
  readonly pool?: MemoryPool;
  /** While not serving, only health calls are accepted. `drain` sets it to not serving. */
  readonly health: Health;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface GrpcListener {
  /** `host:port` with the real port; the first of `addresses`. */
  readonly address: string;
  /** The bound address of each endpoint, in order. */
  readonly addresses: readonly string[];
  /**
   * Reports NOT_SERVING, rejects new streams except health checks, completes requests in flight and
   * closes. Streams still open after `graceMs` are cancelled. Repeated calls share one promise.
   */
  drain(graceMs: number): Promise<void>;
}

/**
 * Resolves once the server accepts connections.
 * @throws if an address is in use.
 */
export async function serveGrpc(options: GrpcListenerOptions): Promise<GrpcListener> {
  const server = new GrpcServer(options);
  await server.listen();
  return server;
}

/** A pool whose shares match the credit that produce streams are granted. */
export function requestPool(poolBytesMax: number): MemoryPool {
  return new MemoryPool({ poolBytesMax, windowBytesMax: produceWindowBytesMax, windowBytesMin: initialCreditBytes });
}

const healthWatchMethod = healthMethods.Watch.path;
const heartbeatMethod = groupMethods.Heartbeat.path;

/** Open streams of one connection. */
interface StreamCounts {
  all: number;
  data: number;
}

interface BoundEndpoint {
  readonly address: string;
  readonly context: ServedContext;
  readonly groups: GroupApi | undefined;
  readonly unary: ReadonlyMap<string, UnaryHandler>;
  listener: MessageListener | undefined;
}

class GrpcServer implements GrpcListener {
  readonly #options: GrpcListenerOptions;
  readonly #limits: GrpcLimits;
  readonly #metrics: TransportMetrics;
  readonly #endpoints: readonly BoundEndpoint[];
  readonly #streams = new Set<ServedStream>();
  readonly #streamsOfPeer = new Map<string, StreamCounts>();
  #sweep: Timer | undefined;
  #draining: Promise<void> | undefined;
  /** Called whenever a stream has ended. */
  #onEnded: () => void = () => {};

  constructor(options: GrpcListenerOptions) {
    const { clock, health, additionalEndpoints = [] } = options;
    const limits = { ...defaultGrpcLimits, ...options.limits };
    const producePool = options.pool ?? requestPool(limits.producePoolBytesMax);
    const metrics = transportMetrics(options.metrics, "varve_grpc", {
      streams: () => this.#streams.size,
      connections: () => this.#streamsOfPeer.size,
    });
    const held = { name: "varve_grpc_produce_held_bytes", help: "Bytes of pending gRPC produce requests and Kafka requests." } as const;
    options.metrics.gauge(held, () => producePool.heldBytes);
    this.#options = options;
    const fetches = { count: 0, unsentBytes: 0 };
    const heartbeats = { count: 0, bytes: 0 };
    const shared = {
      clock,
      limits,
      topicIds: new TopicIds(),
      producePool,
      metrics,
      callBytesMax: adminRequestBytesMax,
      fetches,
      heartbeats,
    };
    this.#limits = limits;
    this.#metrics = metrics;
    this.#endpoints = [options, ...additionalEndpoints].map((endpoint) => ({
      address: endpoint.address,
      context: { ...shared, api: endpoint.api },
      groups: endpoint.groups,
      unary: unaryHandlers(endpoint, health),
      listener: undefined,
    }));
  }

  get address(): string {
    return this.addresses[0]!;
  }

  get addresses(): readonly string[] {
    return this.#endpoints.map(({ address, listener }) => listener?.address ?? address);
  }

  /** @throws if an address is in use, after closing the endpoints already bound. */
  async listen(): Promise<void> {
    const { network, logger } = this.#options;
    const { streamsPerConnectionMax } = this.#limits;
    try {
      for (const endpoint of this.#endpoints) {
        const { address, unary } = endpoint;
        const methods = [produceMethod, fetchMethod, heartbeatMethod, healthWatchMethod, ...unary.keys()];
        const options = { address, messageBytesMax, streamsPerConnectionMax, methods, bulkMethods: [produceMethod] };
        endpoint.listener = await network.listen(options, (stream) => this.#accept(stream, endpoint));
        logger.info("gRPC listener started", { address: endpoint.listener.address });
      }
    } catch (error) {
      await this.#closeEndpoints(0);
      throw error;
    }
  }

  drain(graceMs: number): Promise<void> {
    this.#draining ??= this.#drain(graceMs);
    return this.#draining;
  }

  async #drain(graceMs: number): Promise<void> {
    const { clock, health, logger } = this.#options;
    const untilMs = clock.monotonicMs() + graceMs;
    health.set(false);
    logger.info("gRPC listener draining", { streams: this.#streams.size, graceMs });
    for (const stream of [...this.#streams]) if (!(stream instanceof HealthWatch)) stream.drain();
    await this.#awaitStreamsEnded(graceMs);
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

  #accept(stream: IncomingStream, endpoint: BoundEndpoint): StreamEvents | StreamStatus {
    const { method, peer } = stream;
    const isHealth = method === healthMethods.Check.path || method === healthWatchMethod;
    if (!this.#options.health.isServing && !isHealth) {
      // Until the metadata is applied, clients would wrongly be told that their topics do not
      // exist.
      return { status: "UNAVAILABLE", message: this.#draining === undefined ? startingMessage : drainingMessage };
    }
    const isData = method === produceMethod || method === fetchMethod;
    const exceeded = this.#exceededLimit(peer, isData);
    if (exceeded !== undefined) {
      this.#metrics.rejections.add(1, { reason: "streams" });
      return failedStatus("THROTTLING_QUOTA_EXCEEDED", exceeded);
    }
    const served = this.#serve(stream, endpoint, (ended) => this.#ended(ended, peer, isData));
    if (served === undefined) return { status: "UNIMPLEMENTED", message: `unknown method ${method.slice(0, 100)}` };
    this.#streams.add(served);
    const counts = this.#streamsOfPeer.get(peer) ?? { all: 0, data: 0 };
    counts.all += 1;
    if (isData) counts.data += 1;
    this.#streamsOfPeer.set(peer, counts);
    this.#scheduleSweep();
    return served;
  }

  /** Describes the limit that another stream from `peer` would exceed, if any. */
  #exceededLimit(peer: string, isData: boolean): string | undefined {
    const { connectionsMax, dataStreamsPerConnectionMax, streamsMax, streamsPerConnectionMax } = this.#limits;
    const counts = this.#streamsOfPeer.get(peer);
    if (this.#streams.size >= streamsMax) return `the server has ${streamsMax} open streams, which is the limit`;
    if (counts === undefined) {
      const isFull = this.#streamsOfPeer.size >= connectionsMax;
      return isFull ? `the server has ${connectionsMax} connections with open streams, which is the limit` : undefined;
    }
    if (counts.all >= streamsPerConnectionMax) return `the connection has ${streamsPerConnectionMax} open streams, which is the limit`;
    if (isData && counts.data >= dataStreamsPerConnectionMax) {
      return `the connection has ${dataStreamsPerConnectionMax} produce and fetch streams, which is the limit`;
    }
    return undefined;
  }

  #serve(
    stream: IncomingStream,
    { context, groups, unary }: BoundEndpoint,
    onClosed: (stream: ServedStream) => void,
  ): ServedStream | undefined {
    switch (stream.method) {
      case produceMethod:
        return new ProduceStream(stream, context, onClosed);
      case fetchMethod:
        return new FetchStream(stream, context, onClosed);
      case heartbeatMethod:
        return groups === undefined ? undefined : new HeartbeatStream(stream, context, onClosed, groups);
      case healthWatchMethod:
        return new HealthWatch(stream, context, onClosed, this.#options.health);
      default: {
        const handler = unary.get(stream.method);
        const method = stream.method === healthMethods.Check.path ? "health" : operations.has(stream.method) ? "admin" : "groups";
        return handler === undefined ? undefined : new UnaryCall(stream, context, onClosed, method, handler);
      }
    }
  }

  #ended(stream: ServedStream, peer: string, isData: boolean): void {
    this.#streams.delete(stream);
    const counts = this.#streamsOfPeer.get(peer);
    if (counts !== undefined) {
      counts.all -= 1;
      if (isData) counts.data -= 1;
      if (counts.all === 0) this.#streamsOfPeer.delete(peer);
    }
    this.#onEnded();
  }

  /** One timer serves all streams, and stops when there are none. */
  #scheduleSweep(): void {
    this.#sweep ??= this.#options.clock.setTimer(sweepIntervalMs, () => {
      this.#sweep = undefined;
      const nowMs = this.#options.clock.monotonicMs();
      for (const stream of [...this.#streams]) stream.sweep(nowMs);
      if (this.#streams.size > 0 && this.#draining === undefined) this.#scheduleSweep();
    });
  }
}

/** The unary handlers, by method path. */
function unaryHandlers({ api, groups }: ClientEndpoint, health: Health): ReadonlyMap<string, UnaryHandler> {
  const handlers = new Map<string, UnaryHandler>([[healthMethods.Check.path, checkHealth(health)]]);
  const serve = <Api>(target: Api, operation: Operation<Api, unknown, unknown>) => {
    handlers.set(operation.path, async (bytes, signal) => {
      const request: unknown = operation.decodeRequest(bytes);
      return operation.encodeResult(await operation.call(target, request, signal));
    });
  };
  for (const operation of operations.values()) serve(api, operation);
  if (groups !== undefined) for (const operation of groupOperations) serve(groups, operation);
  return handlers;
}
