// In-memory ordered streams between controllers, with delays, network partitions and breaks.
// Delivery uses the receiver's clock, so it respects crashes and stalls.

import type {
  ConnectPeer,
  ControllerApi,
  PeerApi,
  PeerConnection,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
} from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { Random } from "@varve/sim";

export type QuorumStreams = Pick<PeerApi, "acceptQuorum" | "acceptSnapshot">;

/** One incarnation of a controller, as its peers see it. */
export interface PeerIncarnation {
  readonly identity: PeerIdentity;
  readonly clock: Clock;
  readonly isAlive: () => boolean;
  /** Undefined until it listens. */
  streams: QuorumStreams | undefined;
}

export interface PeerNetworkOptions {
  readonly nowMs: () => number;
  readonly random: Random;
  /** On average. */
  readonly delayMs: number;
  /** How often a stream with a snapshot breaks at one of its pieces. */
  readonly snapshotBreaks: number;
  /** A stream applies backpressure at this many undelivered messages. */
  readonly streamMessagesMax: number;
  /** Sees each message of the quorum when it is sent. */
  readonly sent: (from: PeerIncarnation, bytes: Uint8Array) => void;
}

type Kind = "acceptQuorum" | "acceptSnapshot";

const refused = () => new ClusterError("NETWORK_EXCEPTION", "the connection was refused, or has broken");

/** Ordered delivery from one process to another on one stream. */
class Lane {
  private readonly network: PeerNetwork;
  private readonly from: NodeId;
  private readonly to: PeerIncarnation;
  private readonly waiting: { readonly dueMs: number; readonly act: () => void }[] = [];

  constructor(network: PeerNetwork, from: NodeId, to: PeerIncarnation) {
    this.network = network;
    this.from = from;
    this.to = to;
  }

  get length(): number {
    return this.waiting.length;
  }

  clear(): void {
    this.waiting.length = 0;
  }

  push(act: () => void): void {
    const { nowMs, random, delayMs } = this.network.options;
    const dueMs = Math.max(this.waiting.at(-1)?.dueMs ?? 0, nowMs() + random.exponential(delayMs));
    this.waiting.push({ dueMs, act });
    this.wake(dueMs - nowMs());
  }

  wake(delayMs: number): void {
    this.to.clock.setTimer(delayMs, () => this.arrive());
  }

  /** Whatever is due by now, unless it is held: after a stall all of it at once. */
  private arrive(): void {
    if (this.network.isCut(this.from, this.to.identity.nodeId)) {
      this.network.hold(this);
      return;
    }
    const nowMs = this.network.options.nowMs();
    while (this.waiting.length > 0 && this.waiting[0]!.dueMs <= nowMs + 1) this.waiting.shift()!.act();
    if (this.waiting.length > 0) this.wake(this.waiting[0]!.dueMs - nowMs);
  }
}

/** A one-way message stream; only end and `room` events travel back. */
class OneWayStream {
  readonly from: PeerIncarnation;
  readonly to: PeerIncarnation;
  private readonly kind: Kind;
  private readonly forth: Lane;
  private readonly back: Lane;
  private readonly network: PeerNetwork;
  private readonly senderEvents: PeerStreamEvents<never>;
  private receiverEvents: PeerStreamEvents<Uint8Array> | undefined;
  private isFull = false;
  private hasEnded = false;
  /** Whether each end has been told that it is over, or has said so itself. */
  private isSenderDone = false;
  private isReceiverDone = false;

  constructor(
    network: PeerNetwork,
    kind: Kind,
    from: PeerIncarnation,
    to: PeerIncarnation,
    events: PeerStreamEvents<never>,
  ) {
    this.network = network;
    this.kind = kind;
    this.from = from;
    this.to = to;
    this.senderEvents = events;
    this.forth = new Lane(network, from.identity.nodeId, to);
    this.back = new Lane(network, to.identity.nodeId, from);
    this.forth.push(() => this.accept());
  }

  readonly sender: PeerStream<Uint8Array> = {
    send: (bytes) => {
      if (this.hasEnded || this.isSenderDone) return true;
      if (this.kind === "acceptQuorum") this.network.options.sent(this.from, bytes);
      this.forth.push(() => {
        this.network.spoil(this.to, bytes);
        this.deliver(bytes);
      });
      this.isFull = this.forth.length >= this.network.options.streamMessagesMax;
      return !this.isFull;
    },
    close: (error) => {
      if (this.hasEnded || this.isSenderDone) return;
      this.hasEnded = true;
      this.forth.push(() => {
        this.closeReceiver(error);
        this.back.push(() => this.closeSender(error));
      });
    },
  };

  /** A process or the connection died. Surviving ends are notified, and messages in transit may be lost. */
  break(): void {
    this.network.forget(this);
    if (this.network.options.random.chance(0.5)) this.forth.clear();
    this.back.push(() => this.closeSender(refused()));
    this.forth.push(() => this.closeReceiver(refused()));
  }

  private accept(): void {
    if (this.to.streams === undefined) return this.break();
    const receiver: PeerStream<never> = {
      send: () => true,
      close: (error) => {
        if (this.isReceiverDone) return;
        this.isReceiverDone = true;
        this.back.push(() => this.closeSender(error));
        this.to.clock.setTimer(0, () => this.receiverEvents?.closed(error));
      },
    };
    try {
      this.receiverEvents = this.to.streams[this.kind](this.from.identity, receiver);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.isReceiverDone = true;
      this.back.push(() => this.closeSender(error));
    }
  }

  private deliver(bytes: Uint8Array): void {
    const { random, snapshotBreaks } = this.network.options;
    if (this.kind === "acceptSnapshot" && random.chance(snapshotBreaks)) this.break();
    if (!this.isReceiverDone) this.receiverEvents?.message(bytes);
    if (!this.isFull || this.forth.length > 0) return;
    this.isFull = false;
    this.back.push(() => {
      if (!this.isSenderDone) this.senderEvents.drained();
    });
  }

  private closeSender(error: ClusterError | undefined): void {
    if (this.isSenderDone) return;
    this.isSenderDone = true;
    this.network.forget(this);
    this.senderEvents.closed(error);
  }

  private closeReceiver(error: ClusterError | undefined): void {
    if (this.isReceiverDone) return;
    this.isReceiverDone = true;
    this.receiverEvents?.closed(error);
  }
}

export class PeerNetwork {
  readonly options: PeerNetworkOptions;
  /** Corrupts a message in transit. */
  spoil: (to: PeerIncarnation, bytes: Uint8Array) => void = () => {};
  private readonly incarnations = new Map<NodeId, PeerIncarnation>();
  private readonly streams = new Set<OneWayStream>();
  private readonly cuts = new Set<string>();
  private held = new Set<Lane>();

  constructor(options: PeerNetworkOptions) {
    this.options = options;
  }

  /** A process has begun; streams to the one before it break now at the latest. */
  join(instance: PeerIncarnation): void {
    const { nodeId } = instance.identity;
    const before = this.incarnations.get(nodeId);
    this.incarnations.set(nodeId, instance);
    if (before !== undefined) this.breakStreams((stream) => stream.from === before || stream.to === before);
  }

  /** The outgoing connections of one incarnation. */
  connect(instance: PeerIncarnation): ConnectPeer {
    return (address, nodeId) => {
      const own = new Set<OneWayStream>();
      const open = (kind: Kind) => (events: PeerStreamEvents<never>) => {
        const there = this.incarnations.get(nodeId);
        const stream = new OneWayStream(
          this,
          kind,
          instance,
          there?.isAlive() ? there : nobody(instance, nodeId),
          events,
        );
        this.streams.add(stream);
        own.add(stream);
        return stream.sender;
      };
      const connection: Pick<PeerConnection, "address" | "controller" | "openQuorum" | "openSnapshot" | "close"> = {
        address,
        controller: {
          committedIndex: async () => {
            const there = this.incarnations.get(nodeId);
            if (there?.isAlive() === true && !this.isCut(instance.identity.nodeId, nodeId))
              throw new ClusterError("NOT_CONTROLLER", "it does not lead");
            throw refused();
          },
        } as Partial<ControllerApi> as ControllerApi,
        openQuorum: open("acceptQuorum"),
        openSnapshot: open("acceptSnapshot"),
        close: async () => {
          for (const stream of own) if (this.streams.has(stream)) stream.break();
        },
      };
      return connection as PeerConnection;
    };
  }

  /** The kernel of a process that has ended closes its streams. */
  closeOf(instance: PeerIncarnation): void {
    this.breakStreams((stream) => stream.from === instance || stream.to === instance);
  }

  breakStreams(which: (stream: OneWayStream) => boolean): void {
    for (const stream of [...this.streams]) if (which(stream)) stream.break();
  }

  /** Drops all traffic from one node to the other. */
  cut(from: NodeId, to: NodeId): void {
    this.cuts.add(`${from}>${to}`);
  }

  heal(): void {
    this.cuts.clear();
    const { held } = this;
    this.held = new Set();
    for (const lane of held) lane.wake(0);
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.cuts.has(`${from}>${to}`);
  }

  hold(lane: Lane): void {
    this.held.add(lane);
  }

  forget(stream: OneWayStream): void {
    this.streams.delete(stream);
  }
}

/** An address where no process has ever listened: connections to it are refused. */
function nobody({ clock, identity }: PeerIncarnation, nodeId: NodeId): PeerIncarnation {
  return { identity: { ...identity, nodeId }, clock, isAlive: () => false, streams: undefined };
}
