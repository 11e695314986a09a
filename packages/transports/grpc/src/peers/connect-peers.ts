// Client for other nodes. Calls and streams to one node share a connection. Replication and the
// calls of coordinators and of gateways have their own, so that Raft messages and heartbeats do not queue behind them.
// So do liveness streams, whose failure must mean that the node could not be reached just now.

import type {
  ConnectPeer,
  ControllerApi,
  FollowerMessage,
  LeaderMessage,
  MetadataUpdate,
  NodeApi,
  PeerConnection,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
} from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import { callerMessage } from "@varve/proto";
import type { ClientTls, Clock, ConnectOptions, Logger, MessageConnection, MessageNetwork } from "@varve/runtime";
import { watchedNetwork } from "../dead-connections/watched-network.ts";
import { peerMessageBytesMax, peerQuietMs, peerSilenceMsMax } from "../limits.ts";
import { helloTo } from "./handshake.ts";
import { OpenedStream } from "./opened-stream.ts";
import { type CallConnections, peerCalls } from "./peer-calls.ts";
import { diallerTls, retryingTlsFailures, TlsFailureLog } from "./peer-tls.ts";
import { type StreamKind, type StreamKinds, streamKinds } from "./stream-kinds.ts";

export interface ConnectPeersOptions {
  readonly network: MessageNetwork;
  readonly clock: Clock;
  /** The logger for TLS failures. */
  readonly logger?: Logger | undefined;
  /** This node's identity. */
  readonly identity: PeerIdentity;
  /**
   * The TLS settings for dialling. A peer must have the certificate of the node being dialled, whatever its host
   * name.
   */
  readonly tls?: Pick<ClientTls, "material" | "allowPlaintext"> | undefined;
}

export interface Peers {
  /**
   * Returns a peer for a node. Peers for the same node and address share a connection, which closes with the last
   * of them. Closing one peer does not affect the calls and streams of the others.
   */
  readonly connect: ConnectPeer;
  /** Closes all peers. Any created later are closed immediately. */
  close(): Promise<void>;
}

export function connectPeers(options: ConnectPeersOptions): Peers {
  return new ConnectedPeers(options);
}

const connectOptions: ConnectOptions = { messageBytesMax: peerMessageBytesMax, silenceMsMax: peerSilenceMsMax };

/** The reference-counted connections to one node. Each connects on first use. */
interface SharedConnections extends CallConnections {
  readonly data: MessageConnection;
  /**
   * The connection for liveness streams, which dials whenever it is not connected. `control` fails streams without
   * dialling during its reconnect backoff, which can outlast a restart and would get the new process fenced.
   */
  readonly liveness: MessageConnection;
  /** A separate connection for metadata, so that a snapshot on a slow or lossy link does not hold up heartbeats. */
  readonly metadata: MessageConnection;
  users: number;
}

class ConnectedPeers implements Peers {
  readonly #options: ConnectPeersOptions;
  readonly #kinds: StreamKinds = streamKinds();
  readonly #shared = new Map<string | symbol, SharedConnections>();
  readonly #peers = new Set<Peer>();
  readonly #failures: TlsFailureLog;
  #isClosed = false;

  constructor(options: ConnectPeersOptions) {
    this.#options = { ...options, network: watchedNetwork(options.network, options.clock, peerQuietMs) };
    this.#failures = new TlsFailureLog(options.logger, options.clock);
  }

  readonly connect: ConnectPeer = (address, nodeId, { isFresh } = { isFresh: false }) => {
    const { clock, identity } = this.#options;
    const key = isFresh ? Symbol() : `${nodeId}@${address}`;
    const shared: SharedConnections = this.#shared.get(key) ?? {
      control: this.#connect(address, nodeId, isFresh ? { ...connectOptions, isData: true } : connectOptions),
      data: this.#connect(address, nodeId, { ...connectOptions, isData: true }),
      coordination: this.#connect(address, nodeId, { ...connectOptions, isData: true }),
      liveness: this.#connect(address, nodeId, { ...connectOptions, isData: true }),
      metadata: this.#connect(address, nodeId, { ...connectOptions, isData: true }),
      connectAnother: () => this.#connect(address, nodeId, { ...connectOptions, isData: true }),
      users: 0,
    };
    this.#shared.set(key, shared);
    shared.users += 1;
    const peer = new Peer(shared, clock, identity, nodeId, this.#kinds, async () => {
      this.#peers.delete(peer);
      shared.users -= 1;
      if (shared.users > 0) return;
      this.#shared.delete(key);
      const { control, data, coordination, liveness, metadata, links, probes } = shared;
      await Promise.all(
        [control, data, coordination, liveness, metadata, links, probes].map((connection) => connection?.close()),
      );
    });
    this.#peers.add(peer);
    if (this.#isClosed) void peer.close();
    return peer;
  };

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#peers].map((peer) => peer.close()));
  }

  #connect(address: string, nodeId: NodeId, options: ConnectOptions): MessageConnection {
    const { network, identity, tls } = this.#options;
    // Without `tls` too, since the peer may require it.
    return retryingTlsFailures(
      network.connect(address, { ...options, tls: tls && diallerTls(tls, nodeId, identity.clusterId) }),
      (cause) => this.#failures.warn("cannot authenticate with a node; retrying", nodeId, address, cause),
    );
  }
}

class Peer implements PeerConnection {
  readonly address: string;
  readonly controller: ControllerApi;
  readonly node: NodeApi;
  readonly #connections: SharedConnections;
  readonly #clock: Clock;
  readonly #handshake: Uint8Array;
  readonly #kinds: StreamKinds;
  /** Drops this peer's reference to the connection. */
  readonly #release: () => Promise<void>;
  readonly #streams = new Set<{ endWithConnection(cause: ClusterError): void }>();
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;
  #whenEmpty: (() => void) | undefined;

  constructor(
    connections: SharedConnections,
    clock: Clock,
    identity: PeerIdentity,
    nodeId: NodeId,
    kinds: StreamKinds,
    release: () => Promise<void>,
  ) {
    const hello = helloTo(nodeId, identity);
    this.address = connections.control.address;
    const calls = peerCalls(connections, clock, hello, this.#closing.signal);
    this.controller = calls.controller;
    this.node = calls.node;
    this.#connections = connections;
    this.#clock = clock;
    this.#handshake = callerMessage.encode({ hello });
    this.#kinds = kinds;
    this.#release = release;
  }

  openQuorum(events: PeerStreamEvents<never>): PeerStream<Uint8Array> {
    return this.#open(this.#kinds.quorum, events);
  }

  openSnapshot(events: PeerStreamEvents<never>): PeerStream<Uint8Array> {
    return this.#open(this.#kinds.snapshot, events);
  }

  openMetadata(events: PeerStreamEvents<MetadataUpdate>): PeerStream<never> {
    return this.#open(this.#kinds.metadata, events, this.#connections.metadata);
  }

  openReplication(events: PeerStreamEvents<LeaderMessage>): PeerStream<FollowerMessage> {
    return this.#open(this.#kinds.replication, events, this.#connections.data);
  }

  openPresence(events: PeerStreamEvents<never>): PeerStream<never> {
    return this.#open(this.#kinds.presence, events, this.#connections.liveness);
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  #open<Up, Down>(
    kind: StreamKind<Up, Down>,
    events: PeerStreamEvents<Down>,
    connection = this.#connections.control,
  ): PeerStream<Up> {
    const stream = new OpenedStream(connection, this.#clock, kind, this.#handshake, events, () => {
      this.#streams.delete(stream);
      if (this.#streams.size === 0) this.#whenEmpty?.();
    });
    this.#streams.add(stream);
    if (this.#closed !== undefined) stream.endWithConnection(this.#cause);
    return stream;
  }

  get #cause(): ClusterError {
    return new ClusterError("NETWORK_EXCEPTION", `${this.address}: the connection was closed locally`);
  }

  async #close(): Promise<void> {
    this.#closing.abort(this.#cause);
    const empty = this.#streams.size === 0 ? undefined : new Promise<void>((resolve) => (this.#whenEmpty = resolve));
    for (const stream of this.#streams) stream.endWithConnection(this.#cause);
    await empty;
    await this.#release();
  }
}
