// What a node offers to the other nodes of its cluster, on a listener of its own: no client's connection, stream or memory counts here, and a
// stream may be silent for as long as both ends live.

import type { PeerApi, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import { callerMessage, quorumMethod, snapshotMethod } from "@varve/proto";
import type { Clock, IncomingStream, Logger, MessageListener, MessageNetwork, Metrics, StreamEvents, StreamStatus } from "@varve/runtime";
import type { Operation } from "../admin/operation.ts";
import { controllerRequestBytesMax, defaultPeerLimits, type PeerLimits, peerMessageBytesMax } from "../limits.ts";
import { drainingMessage } from "../served-stream.ts";
import { failedStatus } from "../status.ts";
import { transportMetrics } from "../transport-metrics.ts";
import { type Answer, UnaryCall } from "../unary-call.ts";
import { AcceptedStream, type AcceptedStreamContext, type AcceptPeerStream } from "./accepted-stream.ts";
import { controllerOperations } from "./controller-operations.ts";
import { callerOf } from "./greeting.ts";
import { describeNode, logBounds, logPositions } from "./node-operations.ts";
import { type StreamKind, streamKinds } from "./stream-kinds.ts";

export interface ServePeersOptions {
  readonly network: MessageNetwork;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Who answers. */
  readonly identity: PeerIdentity;
  readonly api: PeerApi;
  /** `host:port`; port 0 takes a free one. */
  readonly address: string;
  /** Where they differ from `defaultPeerLimits`. */
  readonly limits?: Partial<PeerLimits>;
}

export interface PeerListener {
  /** `host:port` with the real port. */
  readonly address: string;
  /**
   * This process is about to stop: its presence ends, and is not taken up again, so that whoever watches it knows. Everything else goes on.
   */
  endPresence(): void;
  /**
   * Ends all streams, takes no new ones, and answers the calls that it has begun. Resolves when that is done, at the latest after `graceMs`, when
   * they are cut. A second call waits for the first.
   */
  close(graceMs: number): Promise<void>;
}

/** Resolves when connections are taken. @throws when the address is taken. */
export async function servePeers(options: ServePeersOptions): Promise<PeerListener> {
  const server = new PeerServer(options);
  await server.listen();
  return server;
}

/** A stream or a call in the server's hands. */
interface Served extends StreamEvents {
  drain(): void;
}

type Serve = (stream: IncomingStream) => Served;

class PeerServer implements PeerListener {
  readonly #options: ServePeersOptions;
  readonly #limits: PeerLimits;
  readonly #context: AcceptedStreamContext;
  /** By method. */
  readonly #serve: ReadonlyMap<string, Serve>;
  readonly #open = new Set<Served>();
  readonly #streamsOfPeer = new Map<string, number>();
  #listener: MessageListener | undefined;
  #closed: Promise<void> | undefined;
  readonly #watchers = new Set<PeerStream<never>>();
  #isPresent = true;

  constructor(options: ServePeersOptions) {
    const { api, clock, identity } = options;
    this.#options = options;
    this.#limits = { ...defaultPeerLimits, ...options.limits };
    const gauges = { streams: () => this.#open.size, connections: () => this.#streamsOfPeer.size };
    this.#context = {
      clock,
      identity,
      callBytesMax: controllerRequestBytesMax,
      metrics: transportMetrics(options.metrics, "varve_cluster", gauges),
    };
    const kinds = streamKinds();
    this.#serve = new Map([
      ...controllerOperations.map((operation) => this.#unary(operation, api.controller)),
      this.#unary(describeNode, api.node),
      this.#unary(logBounds, api.node),
      this.#unary(logPositions, api.node),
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
    const { address, identity, logger, network } = this.#options;
    const { streamsPerConnectionMax } = this.#limits;
    const methods = [...this.#serve.keys()];
    this.#listener = await network.listen(
      { address, messageBytesMax: peerMessageBytesMax, streamsPerConnectionMax, methods, bulkMethods: [quorumMethod, snapshotMethod] },
      (stream) => this.#accept(stream),
    );
    logger.info("listens for the cluster's other nodes", { address: this.#listener.address, node: identity.nodeId });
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
      this.#context.metrics.refusals.add(1, { reason: "streams" });
      return failedStatus("THROTTLING_QUOTA_EXCEEDED", `the node has ${connectionsMax} connections with open streams, as many as it may`);
    }
    const serve = this.#serve.get(method);
    if (serve === undefined) return { status: "UNIMPLEMENTED", message: `there is no method ${method.slice(0, 100)} here` };
    const served = serve(stream);
    this.#open.add(served);
    this.#streamsOfPeer.set(peer, streams + 1);
    return served;
  }

  #watch(stream: PeerStream<never>): PeerStreamEvents<never> {
    // Who asks only now, a new active controller for one, hears the same as those who were there before.
    if (this.#isPresent) this.#watchers.add(stream);
    else stream.close();
    return { message() {}, room() {}, closed: () => this.#watchers.delete(stream) };
  }

  #ended(served: Served, peer: string): void {
    this.#open.delete(served);
    const streams = (this.#streamsOfPeer.get(peer) ?? 1) - 1;
    if (streams === 0) this.#streamsOfPeer.delete(peer);
    else this.#streamsOfPeer.set(peer, streams);
  }

  #stream<Up, Down>(kind: StreamKind<Up, Down>, accept: AcceptPeerStream<Up, Down>): readonly [string, Serve] {
    const serve: Serve = (stream) => new AcceptedStream(stream, this.#context, kind, accept, (ended) => this.#ended(ended, stream.peer));
    return [kind.method, serve];
  }

  #unary<Api, Request, Result>(operation: Operation<Api, Request, Result>, api: Api): readonly [string, Serve] {
    const { identity } = this.#options;
    const answer: Answer = async (bytes, signal) => {
      const { hello, content } = callerMessage.decode(bytes);
      callerOf(hello, identity);
      const request = operation.decodeRequest(content);
      return operation.encodeResult(await operation.call(api, request, signal));
    };
    const serve: Serve = (stream) => new UnaryCall(stream, this.#context, (ended) => this.#ended(ended, stream.peer), "controller", answer);
    return [operation.path, serve];
  }
}
