// The cluster listener, which serves other nodes. It shares no limits or memory with clients, and
// its streams have no idle timeout.

import type { PeerApi, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import { callerMessage, type contract, quorumMethod, snapshotMethod } from "@varve/proto";
import type {
  Clock,
  IncomingConnection,
  IncomingStream,
  Logger,
  MessageListener,
  MessageNetwork,
  Metrics,
  ServerTls,
  StreamEvents,
  StreamStatus,
} from "@varve/runtime";
import {
  controllerRequestBytesMax,
  defaultPeerLimits,
  type PeerLimits,
  peerContentBytesMax,
  peerMessageBytesMax,
} from "../limits.ts";
import { catalogOperations } from "../operations/catalog.ts";
import { controllerOperations, nodeOperations } from "../operations/cluster.ts";
import { queuePeerOperations, transactionPeerOperations } from "../operations/coordination.ts";
import { linkOperations } from "../operations/links.ts";
import { invoke, type Operation } from "../operations/table.ts";
import { type CallContext, UnaryCall, type UnaryHandler } from "../server-streams/serve-unary.ts";
import { drainingMessage } from "../server-streams/served-stream.ts";
import { type PeerMethod, transportMetrics } from "../server-streams/transport-metrics.ts";
import { failedStatus } from "../wire/status.ts";
import { AcceptedStream, type AcceptedStreamContext, type AcceptPeerStream } from "./accepted-stream.ts";
import { verifyHello } from "./handshake.ts";
import { checkCaller, listenerTls, TlsFailureLog } from "./peer-tls.ts";
import { type StreamKind, streamKinds } from "./stream-kinds.ts";

export interface ServePeersOptions {
  readonly network: MessageNetwork;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** This node's identity. */
  readonly identity: PeerIdentity;
  readonly api: PeerApi;
  /** The address to listen on, as `host:port`. Port 0 picks a free port. */
  readonly address: string;
  /** Overrides of `defaultPeerLimits`. */
  readonly limits?: Partial<PeerLimits>;
  /** The listener's TLS settings. A caller over TLS must have the certificate of the node that it claims to be. */
  readonly tls?: ServerTls | undefined;
}

export interface PeerListener {
  /** The bound address, as `host:port` with the real port. */
  readonly address: string;
  /**
   * Announces shutdown by closing current and future liveness (`Presence`) streams. Other traffic
   * continues.
   */
  endPresence(): void;
  /**
   * Ends all streams, rejects new ones and completes running calls. Calls still open after
   * `graceMs` are cancelled. Repeated calls share one promise.
   */
  close(graceMs: number): Promise<void>;
}

/**
 * Starts the cluster listener, and resolves once it accepts connections.
 * @throws if the address is in use.
 */
export async function servePeers(options: ServePeersOptions): Promise<PeerListener> {
  const server = new PeerServer(options);
  await server.listen();
  return server;
}

/** An open stream or unary call. */
interface Served extends StreamEvents {
  drain(): void;
}

type Serve = (stream: IncomingStream) => Served;

/** How long a connection with the wrong certificate stays open, so that its calls in flight get their own errors. */
const wrongCertificateLingerMs = 100;

class PeerServer implements PeerListener {
  readonly #options: ServePeersOptions;
  readonly #limits: PeerLimits;
  readonly #context: AcceptedStreamContext;
  /** Handlers by method path. */
  readonly #handlers: ReadonlyMap<string, Serve>;
  /** The paths of the operations with large requests. */
  readonly #largeRequests: string[] = [];
  readonly #open = new Set<Served>();
  readonly #streamsOfPeer = new Map<string, number>();
  readonly #failures: TlsFailureLog;
  #listener: MessageListener | undefined;
  #closed: Promise<void> | undefined;
  readonly #watchers = new Set<PeerStream<never>>();
  #isPresent = true;

  constructor(options: ServePeersOptions) {
    const { api, clock } = options;
    this.#failures = new TlsFailureLog(options.logger, clock);
    this.#options = options;
    this.#limits = { ...defaultPeerLimits, ...options.limits };
    const gauges = { streams: () => this.#open.size, connections: () => this.#streamsOfPeer.size };
    this.#context = {
      clock,
      identify: (hello, connection) => this.#identify(hello, connection),
      callBytesMax: controllerRequestBytesMax,
      metrics: transportMetrics(options.metrics, "varve_cluster", gauges),
    };
    const kinds = streamKinds();
    this.#handlers = new Map([
      ...this.#unary(controllerOperations, "controller", () => api.controller),
      ...this.#unary(nodeOperations, "controller", () => api.node),
      ...this.#unary(catalogOperations, "coordination", () => api.node.catalog),
      ...this.#unary(linkOperations, "coordination", () => api.node.links),
      ...this.#unary(transactionPeerOperations, "coordination", () => api.node.transactions),
      ...this.#unary(queuePeerOperations, "coordination", () => api.node.queues),
      this.#stream(kinds.quorum, (from, stream) => api.acceptQuorum(from, stream)),
      this.#stream(kinds.snapshot, (from, stream) => api.acceptSnapshot(from, stream)),
      this.#stream(kinds.metadata, (from, stream) => api.acceptMetadata(from, stream)),
      this.#stream(kinds.replication, (from, stream) => api.acceptReplication(from, stream)),
      this.#stream(kinds.presence, (_, stream) => this.#watch(stream)),
    ]);
  }

  get address(): string {
    return this.#listener?.address ?? this.#options.address;
  }

  async listen(): Promise<void> {
    const { address, identity, logger, network, tls } = this.#options;
    const { streamsPerConnectionMax } = this.#limits;
    const methods = [...this.#handlers.keys()];
    this.#listener = await network.listen(
      {
        address,
        isForPeers: true,
        messageBytesMax: peerMessageBytesMax,
        streamsPerConnectionMax,
        methods,
        bulkMethods: [quorumMethod, snapshotMethod, ...this.#largeRequests],
        tls: tls && listenerTls(tls, identity.clusterId),
      },
      (stream) => this.#accept(stream),
    );
    logger.info("cluster listener started", { address: this.#listener.address, node: identity.nodeId });
  }

  endPresence(): void {
    this.#isPresent = false;
    for (const watcher of [...this.#watchers]) watcher.close();
  }

  close(graceMs: number): Promise<void> {
    this.#closed ??= this.#close(graceMs);
    return this.#closed;
  }

  async #close(graceMs: number): Promise<void> {
    for (const served of [...this.#open]) served.drain();
    await this.#listener?.close(graceMs);
  }

  #accept(stream: IncomingStream): StreamEvents | StreamStatus {
    const { method, peer } = stream;
    if (this.#closed !== undefined) return { status: "UNAVAILABLE", message: drainingMessage };
    const streams = this.#streamsOfPeer.get(peer) ?? 0;
    const { connectionsMax } = this.#limits;
    if (streams === 0 && this.#streamsOfPeer.size >= connectionsMax) {
      this.#context.metrics.rejections.add(1, { reason: "streams" });
      return failedStatus(
        "THROTTLING_QUOTA_EXCEEDED",
        `the node has ${connectionsMax} connections with open streams, which is the limit`,
      );
    }
    const serve = this.#handlers.get(method);
    if (serve === undefined) return { status: "UNIMPLEMENTED", message: `unknown method ${method.slice(0, 100)}` };
    const served = serve(stream);
    this.#open.add(served);
    this.#streamsOfPeer.set(peer, streams + 1);
    return served;
  }

  #identify(hello: contract.Hello | null, connection: IncomingConnection): PeerIdentity {
    const from = verifyHello(hello, this.#options.identity);
    const error = checkCaller(connection, from);
    if (error === undefined) return from;
    this.#failures.warn("rejected a node with the wrong certificate", from.nodeId, connection.address, error.message);
    // The caller can present a corrected certificate only on a new connection.
    this.#options.clock.setTimer(wrongCertificateLingerMs, () => connection.close());
    throw error;
  }

  #watch(stream: PeerStream<never>): PeerStreamEvents<never> {
    // A late watcher, such as a newly elected controller, must also learn of the shutdown.
    if (this.#isPresent) this.#watchers.add(stream);
    else stream.close();
    return { message() {}, drained() {}, closed: () => this.#watchers.delete(stream) };
  }

  #ended(served: Served, peer: string): void {
    this.#open.delete(served);
    const streams = (this.#streamsOfPeer.get(peer) ?? 1) - 1;
    if (streams === 0) this.#streamsOfPeer.delete(peer);
    else this.#streamsOfPeer.set(peer, streams);
  }

  #stream<Up, Down>(kind: StreamKind<Up, Down>, accept: AcceptPeerStream<Up, Down>): readonly [string, Serve] {
    const serve: Serve = (stream) =>
      new AcceptedStream(stream, this.#context, kind, accept, (ended) => this.#ended(ended, stream.peer));
    return [kind.method, serve];
  }

  /**
   * Builds the handlers of a service's unary operations.
   * @param apiOf throws on a node that is not a broker.
   */
  #unary<Name extends string>(
    operations: Readonly<Record<Name, Operation>>,
    label: PeerMethod,
    apiOf: () => NoInfer<Record<Name, unknown>>,
  ): readonly (readonly [string, Serve])[] {
    const context: CallContext =
      label === "coordination" ? { ...this.#context, callBytesMax: peerContentBytesMax } : this.#context;
    return Object.values<Operation>(operations).map((operation) => {
      if (operation.large === "request") this.#largeRequests.push(operation.path);
      const handler =
        (connection: IncomingConnection): UnaryHandler =>
        async (bytes, signal) => {
          const { hello, content } = callerMessage.decode(bytes);
          const from = this.#identify(hello, connection);
          const args = operation.decodeRequest(content);
          if (operation.actsAs !== undefined && connection.isTls) requireOwnId(from, operation.actsAs(...args));
          return operation.encodeResult(await invoke(apiOf(), operation, args, signal));
        };
      const serve: Serve = (stream) =>
        new UnaryCall(stream, context, (ended) => this.#ended(ended, stream.peer), label, handler(stream.connection));
      return [operation.path, serve];
    });
  }
}

function requireOwnId({ nodeId }: PeerIdentity, brokerId: NodeId): void {
  if (brokerId !== nodeId)
    throw new ClusterError("CLUSTER_AUTHORIZATION_FAILED", `node ${nodeId} may not act as broker ${brokerId}`);
}
