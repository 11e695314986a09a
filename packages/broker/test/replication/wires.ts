// Simulated replication streams: ordered, delayed and flow-controlled, with one-sided failures.

import type {
  ConnectPeer,
  FollowerMessage,
  LeaderMessage,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
} from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** A broker as the wires know it. */
export interface Wired {
  readonly identity: PeerIdentity;
  readonly clock: Clock;
  accept(from: PeerIdentity, stream: PeerStream<LeaderMessage>): PeerStreamEvents<FollowerMessage>;
}

/** One way of a stream: what is put in comes out in order, in the receiver's time. */
export class Pipe {
  readonly #clock: Clock;
  readonly #delayMs: () => number;
  #queue: (() => void)[] = [];

  constructor(clock: Clock, delayMs: () => number) {
    this.#clock = clock;
    this.#delayMs = delayMs;
  }

  get length(): number {
    return this.#queue.length;
  }

  put(deliver: () => void, delayMs: number = this.#delayMs()): void {
    this.#queue.push(deliver);
    this.#clock.setTimer(delayMs, () => this.#queue.shift()?.());
  }

  /** Messages in flight are lost. */
  clear(): void {
    this.#queue = [];
  }
}

/** Messages in one direction before a sender is told to wait. */
const messagesMax = 4;

/** Delivers events to one end of a stream, until it closes. */
class Side<Received> {
  readonly pipe: Pipe;
  events: PeerStreamEvents<Received> | undefined;
  isClosed = false;

  constructor(pipe: Pipe) {
    this.pipe = pipe;
  }

  close(error: ClusterError | undefined, delayMs?: number): void {
    const deliver = () => {
      if (this.isClosed) return;
      this.isClosed = true;
      this.events?.closed(error);
    };
    this.pipe.put(deliver, delayMs);
  }
}

interface Wire {
  readonly follower: NodeId;
  readonly leader: NodeId;
  /** @param lateMs the delay until the leader notices; messages in transit to it still arrive. */
  break(lateMs: number): void;
}

const broken = () => new ClusterError("NETWORK_EXCEPTION", "the connection broke");

export class Wires {
  readonly #delayMs: () => number;
  readonly #find: (node: NodeId) => Wired | undefined;
  #open: Wire[] = [];
  readonly #cut = new Set<string>();

  /** @param find a running broker that accepts streams. */
  constructor(find: (node: NodeId) => Wired | undefined, delayMs: () => number) {
    this.#find = find;
    this.#delayMs = delayMs;
  }

  connector(from: Wired): ConnectPeer {
    return (address, nodeId) => {
      const opened: PeerStream<FollowerMessage>[] = [];
      const unused = (): never => {
        throw new Error("not used here");
      };
      return {
        address,
        get controller() {
          return unused();
        },
        openQuorum: unused,
        openSnapshot: unused,
        openMetadata: unused,
        openPresence: unused,
        node: {
          describeNode: unused,
          logBounds: unused,
          committedBounds: unused,
          producerState: unused,
          readIntactBatches: unused,
          verifyLog: unused,
          locateNode: unused,
          exchangeMemory: unused,
          reportDuplicate: unused,
          logSizes: unused,
          logPositions: unused,
          healthFindings: unused,
          transactions: {} as never,
          queues: {} as never,
          catalog: {} as never,
          links: {} as never,
        },
        openReplication: (events) => {
          const stream = this.#openStream(from, nodeId, events);
          opened.push(stream);
          return stream;
        },
        close: async () => {
          for (const stream of opened) stream.close();
        },
      };
    };
  }

  /** Breaks all streams of a broker, or those between two. @param lateMs see `Wire.break`. */
  breakAll(node: NodeId, other: NodeId | undefined, lateMs: number): void {
    const isMeant = ({ follower, leader }: Wire) =>
      (follower === node || leader === node) && (other === undefined || follower === other || leader === other);
    const meant = this.#open.filter(isMeant);
    this.#open = this.#open.filter((wire) => !meant.includes(wire));
    for (const wire of meant) wire.break(lateMs);
  }

  /** Partitions the two brokers from each other. */
  cut(one: NodeId, other: NodeId): void {
    this.#cut.add(`${one}-${other}`).add(`${other}-${one}`);
    this.breakAll(one, other, this.#delayMs() * 10);
  }

  heal(): void {
    this.#cut.clear();
  }

  #openStream(from: Wired, to: NodeId, events: PeerStreamEvents<LeaderMessage>): PeerStream<FollowerMessage> {
    const follower = new Side<LeaderMessage>(new Pipe(from.clock, this.#delayMs));
    follower.events = events;
    const target = this.#cut.has(`${from.identity.nodeId}-${to}`) ? undefined : this.#find(to);
    if (target === undefined) {
      follower.close(broken());
      return { send: () => true, close: () => follower.close(undefined) };
    }
    const leader = new Side<FollowerMessage>(new Pipe(target.clock, this.#delayMs));
    const up = sender(leader, follower, (message: FollowerMessage) => message);
    const down = sender(follower, leader, onTheWire);
    leader.pipe.put(() => {
      try {
        leader.events = target.accept(from.identity, down);
      } catch (error) {
        leader.isClosed = true;
        follower.close(error as ClusterError);
      }
    });
    this.#open.push({
      follower: from.identity.nodeId,
      leader: to,
      break: (lateMs) => {
        follower.pipe.clear();
        follower.close(broken(), 1);
        leader.close(broken(), lateMs);
      },
    });
    return up;
  }
}

function sender<Sent, Received>(
  receiver: Side<Sent>,
  own: Side<Received>,
  pack: (message: Sent) => Sent,
): PeerStream<Sent> {
  let isFull = false;
  return {
    send(message) {
      if (own.isClosed) return true;
      const packed = pack(message);
      receiver.pipe.put(() => {
        if (!receiver.isClosed) receiver.events?.message(packed);
        if (!isFull || receiver.pipe.length >= messagesMax) return;
        isFull = false;
        own.pipe.put(() => {
          if (!own.isClosed) own.events?.drained();
        });
      });
      isFull ||= receiver.pipe.length >= messagesMax;
      return !isFull;
    },
    close(error) {
      if (own.isClosed) return;
      receiver.close(error);
      own.close(undefined);
    },
  };
}

/** The batches of an entry come as one piece of memory that is the receiver's. */
function onTheWire({ entries }: LeaderMessage): LeaderMessage {
  return {
    entries: entries.map((entry) => {
      if (entry.kind !== "batches") return entry;
      const whole = new Uint8Array(entry.byteLength);
      let at = 0;
      for (const chunk of entry.chunks) {
        whole.set(chunk, at);
        at += chunk.length;
      }
      return { ...entry, chunks: at === 0 ? [] : [whole] };
    }),
  };
}
