// Streams to and from the other controllers. An invalid message, or one whose sender is not the
// stream's identity, closes only that stream. Non-members are accepted too: this node's
// configuration may predate its leader. Source: Raft thesis, 4.1.

import type { ConnectPeer, PeerConnection, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError, type Compression, type NodeId } from "@varve/model";
import { decodeMessage, encodeMessage, type Message } from "@varve/raft";
import { type Clock, type Logger, sleep } from "@varve/runtime";
import { checkedConnection, checkedEvents } from "./checked-connection.ts";
import { PeerIncarnations } from "./peer-incarnations.ts";
import { PeerLink } from "./peer-link.ts";
import type { Voter } from "./quorum.ts";
import { receiveSnapshot } from "./snapshot-stream.ts";

export interface PeersEvents {
  /**
   * Handles a Raft message from a peer.
   * @returns why the message is invalid, or undefined.
   */
  message(message: Message): string | undefined;
  /** Called when a peer has connected with a new incarnation. */
  restarted(peer: NodeId): void;
  /** Called when a peer's inbound stream has closed, usually because it exited. */
  disconnected(peer: NodeId): void;
  /** Called when a message to a peer may have been dropped. */
  unreachable(peer: NodeId): void;
  snapshotFailed(peer: NodeId): void;
}

export interface PeersPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly compression: Pick<Compression, "crc32c">;
  readonly connect: ConnectPeer | undefined;
}

/** The most connected controllers that are outside the known membership. */
const nonMembersMax = 16;

/**
 * When a node is checked before it joins the quorum, how long after its response to wait in case it still rejects
 * the stream.
 */
const probeWaitMs = 100;

interface Linked {
  readonly address: string;
  readonly link: PeerLink;
}

export class Peers {
  private readonly ports: PeersPorts;
  private readonly events: PeersEvents;
  private members: ReadonlySet<NodeId> = new Set();
  private readonly links = new Map<NodeId, Linked>();
  private readonly incoming = new Map<NodeId, PeerStream<never>>();
  private readonly incarnations = new Map<NodeId, string>();
  private readonly advertisedAddresses = new Map<NodeId, string>();
  /** The pending closes of links to peer controllers. */
  private readonly closing = new Set<Promise<void>>();
  private readonly processes: PeerIncarnations;
  /** The last stale incarnation rejected, to avoid repeating the warning. */
  private lastRejected: string | undefined;
  /** The inbound snapshot stream. Only one is received at a time. */
  private incomingSnapshot: PeerStream<never> | undefined;

  constructor(ports: PeersPorts, events: PeersEvents) {
    this.ports = ports;
    this.events = events;
    this.processes = new PeerIncarnations(ports.clock);
  }

  /**
   * Sets the other members of the quorum, to which this node keeps links. A former member keeps its link while it
   * stays connected.
   */
  setMembers(members: readonly Voter[]): void {
    this.members = new Set(members.map(({ nodeId }) => nodeId));
    for (const { nodeId, address } of members) {
      if (this.links.get(nodeId)?.address !== address) this.openLink(nodeId, address);
    }
    for (const nodeId of this.links.keys()) this.closeUnusedLink(nodeId);
  }

  /**
   * Checks a node before it is added.
   * @returns an error unless a controller that can join is listening at the address.
   */
  async probe({ nodeId, address }: Voter, signal: AbortSignal): Promise<ClusterError | undefined> {
    const connection = this.ports.connect!(address, nodeId);
    let problem: ClusterError | undefined;
    const note = (error: ClusterError | undefined) => {
      problem ??= error;
    };
    // A non-controller rejects this stream at about the time it responds NOT_CONTROLLER. A
    // controller already connected to this node closes it cleanly.
    const stream = connection.openQuorum({ message: () => {}, drained: () => {}, closed: note });
    try {
      const leads = () =>
        note(
          new ClusterError(
            "INVALID_REQUEST",
            "it leads another quorum; a new controller needs an empty data directory",
          ),
        );
      await connection.controller.committedIndex(signal).then(leads, (error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        if (error.code !== "NOT_CONTROLLER") note(error);
      });
      await sleep(this.ports.clock, probeWaitMs);
      return problem;
    } finally {
      stream.close();
      await connection.close();
    }
  }

  send(message: Message): void {
    const link = this.links.get(message.to)?.link;
    if (message.kind === "snapshot") link?.sendSnapshot(message);
    else link?.send(encodeMessage(message));
  }

  /** Accepts a peer's stream of Raft messages, which replaces its previous one. */
  acceptQuorum(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array> {
    const { nodeId, incarnation, address = "" } = from;
    this.requireCurrentIncarnation(from);
    this.rejectDuplicate(from);
    this.requireCapacity(nodeId);
    if (address !== "") this.advertisedAddresses.set(nodeId, address);
    this.incoming.get(nodeId)?.close();
    this.incoming.set(nodeId, stream);
    // Connect first: the events below may send messages.
    if (this.links.has(nodeId)) this.links.get(nodeId)!.link.wake();
    else if (address !== "") this.openLink(nodeId, address);
    this.processes.connected(from);
    if (this.incarnations.get(nodeId) !== incarnation) {
      this.incarnations.set(nodeId, incarnation);
      this.events.restarted(nodeId);
    }
    const events: PeerStreamEvents<Uint8Array> = {
      message: (bytes) => {
        if (this.incoming.get(nodeId) === stream) this.receive(bytes, from, stream);
      },
      drained: () => {},
      closed: () => {
        if (this.incoming.get(nodeId) !== stream) return;
        this.incoming.delete(nodeId);
        this.processes.disconnected(from);
        this.closeUnusedLink(nodeId);
        this.events.disconnected(nodeId);
      },
    };
    return checkedEvents(events, stream, this.ports);
  }

  acceptSnapshot(from: PeerIdentity, stream: PeerStream<never>): PeerStreamEvents<Uint8Array> {
    this.requireCurrentIncarnation(from);
    this.incomingSnapshot?.close(new ClusterError("NETWORK_EXCEPTION", "superseded by another snapshot"));
    this.incomingSnapshot = stream;
    const receiver = receiveSnapshot(from, stream, (message) => this.events.message(message));
    const events: PeerStreamEvents<Uint8Array> = {
      ...receiver,
      closed: (error) => {
        const isLatest = this.incomingSnapshot === stream;
        if (isLatest) this.incomingSnapshot = undefined;
        receiver.closed(isLatest ? error : new ClusterError("NETWORK_EXCEPTION", "superseded by another snapshot"));
      },
    };
    return checkedEvents(events, stream, this.ports);
  }

  /** The address that a peer advertised. */
  addressOf(peer: NodeId): string | undefined {
    return this.advertisedAddresses.get(peer);
  }

  /** Says which members this node cannot reach or hear, and why. Undefined if all are connected. */
  describeUnreachable(): string | undefined {
    const problems = [...this.members].flatMap((nodeId) => {
      const failure = this.links.get(nodeId)?.link.failure;
      if (failure !== undefined) return [`node ${nodeId}: ${failure.message}`];
      return this.incoming.has(nodeId) ? [] : [`node ${nodeId} has not connected to this node`];
    });
    return problems.length === 0 ? undefined : problems.join("; ");
  }

  /** Whether the peer has an open stream to this node. */
  isConnected(peer: NodeId): boolean {
    return this.incoming.has(peer);
  }

  /** Closes all streams to and from peers. No events fire after this call. */
  async close(): Promise<void> {
    for (const stream of this.incoming.values()) stream.close();
    this.incomingSnapshot?.close(new ClusterError("NOT_CONTROLLER", "this controller is shutting down"));
    this.incoming.clear();
    this.incomingSnapshot = undefined;
    await Promise.all([...this.links.values()].map(({ link }) => link.close()));
    await Promise.all(this.closing);
  }

  private openLink(nodeId: NodeId, address: string): void {
    this.closeLink(nodeId);
    const { logger, connect, compression } = this.ports;
    let connection: PeerConnection;
    try {
      connection = checkedConnection(connect!(address, nodeId), compression);
    } catch (error) {
      // The address came from the log or a peer, so a bad one must not crash this node.
      const reason = error instanceof Error ? error.message : String(error);
      return logger.error("invalid controller address", { node: nodeId, address, reason });
    }
    const link = new PeerLink(this.ports.clock, connection, {
      lost: () => this.events.unreachable(nodeId),
      snapshotFailed: () => this.events.snapshotFailed(nodeId),
    });
    this.links.set(nodeId, { address, link });
  }

  private closeUnusedLink(nodeId: NodeId): void {
    if (!this.members.has(nodeId) && !this.incoming.has(nodeId)) this.closeLink(nodeId);
  }

  private closeLink(nodeId: NodeId): void {
    const linked = this.links.get(nodeId);
    if (linked === undefined) return;
    this.links.delete(nodeId);
    const closed = linked.link.close().finally(() => this.closing.delete(closed));
    this.closing.add(closed);
  }

  private receive(bytes: Uint8Array, { nodeId }: PeerIdentity, stream: PeerStream<never>): void {
    const message = decoded(bytes);
    let problem: string | undefined;
    if (typeof message === "string") problem = message;
    else if (message.from !== nodeId) problem = `node ${nodeId} sent a message as node ${message.from}`;
    else problem = this.events.message(message);
    if (problem === undefined) return;
    this.ports.logger.warn("invalid Raft message from a controller", { node: nodeId, problem });
    stream.close(new ClusterError("INVALID_REQUEST", problem));
  }

  private requireCapacity(nodeId: NodeId): void {
    if (this.members.has(nodeId) || this.incoming.has(nodeId)) return;
    const nonMembers = [...this.incoming.keys()].filter((known) => !this.members.has(known));
    if (nonMembers.length < nonMembersMax) return;
    throw new ClusterError(
      "INVALID_REQUEST",
      `node ${nodeId} is not a quorum member, and too many non-members are connected: ${nonMembers.join(", ")}`,
    );
  }

  /**
   * Rejects a second process with a member's id. While a member is connected from its own address, no process
   * elsewhere can take its place.
   */
  private rejectDuplicate({ nodeId, incarnation, address = "" }: PeerIdentity): void {
    if (!this.members.has(nodeId) || !this.incoming.has(nodeId) || this.incarnations.get(nodeId) === incarnation)
      return;
    const running = this.advertisedAddresses.get(nodeId);
    if (address === "" || address === running || running !== this.links.get(nodeId)?.address) return;
    if (this.lastRejected !== incarnation)
      this.ports.logger.warn("rejecting a second process with the id of a running controller", {
        node: nodeId,
        address,
      });
    this.lastRejected = incarnation;
    throw new ClusterError("DUPLICATE_BROKER_REGISTRATION", `controller ${nodeId} is already running at ${running}`);
  }

  private requireCurrentIncarnation(from: PeerIdentity): void {
    if (!this.processes.isReplaced(from)) return;
    const { nodeId, incarnation } = from;
    const what = "two controller processes used the same node id; rejecting the older one";
    if (this.lastRejected !== incarnation) this.ports.logger.warn(what, { node: nodeId, incarnation });
    this.lastRejected = incarnation;
    throw new ClusterError("INVALID_REQUEST", `node ${nodeId}: ${what}`);
  }
}

/** Decodes a Raft message, or returns the decoding error's text. */
function decoded(bytes: Uint8Array): Message | string {
  try {
    return decodeMessage(bytes);
  } catch (error) {
    if (error instanceof ClusterError) return error.message;
    throw error;
  }
}
