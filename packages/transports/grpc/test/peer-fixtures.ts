// A server with a mock API, a client, and stream ends that record events and check their order.

import type {
  ControllerApi,
  LeaderMessage,
  NodeApi,
  PeerApi,
  PeerConnection,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
} from "@varve/api";
import { type ClusterError, type NodeId, uuidToText } from "@varve/model";
import { type Clock, type Logger, type Metrics, retainAll } from "@varve/runtime";
import { eventually, type NetworkStage } from "@varve/runtime/contract";
import { expect } from "vitest";
import { connectPeers, type PeerLimits, type PeerListener, type Peers, servePeers } from "../src/index.ts";

export function incarnationOf(nodeId: NodeId): string {
  return uuidToText(new Uint8Array(16).fill(nodeId));
}

export function identityOf(nodeId: NodeId, clusterId = "sediment"): PeerIdentity {
  return { clusterId, nodeId, incarnation: incarnationOf(nodeId) };
}

/** One end of a stream, and what it was told. */
export class PeerEnd<Sent, Received> implements PeerStreamEvents<Received> {
  readonly messages: Received[] = [];
  rooms = 0;
  end: { readonly error: ClusterError | undefined } | undefined;
  onMessage: (message: Received) => void = () => {};
  onRoom: () => void = () => {};
  readonly broken: string[] = [];
  #stream: PeerStream<Sent> | undefined;
  #inCall = false;
  /** The last `send` returned false, and `drained` has not fired since. */
  #awaitsWritable = false;

  /** Makes the call that gives the stream. */
  attach(call: () => PeerStream<Sent>): this {
    this.#stream = this.#guard(call);
    return this;
  }

  send(message: Sent): boolean {
    const hasRoom = this.#guard(() => this.#stream!.send(message));
    this.#awaitsWritable = !hasRoom;
    return hasRoom;
  }

  close(error?: ClusterError): void {
    this.#guard(() => this.#stream!.close(error));
  }

  message(message: Received): void {
    this.#told("message");
    const { entries } = message as Partial<LeaderMessage>;
    if (Array.isArray(entries)) for (const entry of entries) if (entry.kind === "batches") retainAll(entry.chunks);
    this.messages.push(message);
    this.onMessage(message);
  }

  drained(): void {
    this.#told("room");
    if (!this.#awaitsWritable) this.broken.push("`room` came to an end that was not told to wait");
    this.#awaitsWritable = false;
    this.rooms += 1;
    this.onRoom();
  }

  closed(error: ClusterError | undefined): void {
    this.#told("closed");
    this.end = { error };
  }

  #told(event: string): void {
    if (this.#inCall) this.broken.push(`\`${event}\` came inside a call`);
    if (this.end !== undefined) this.broken.push(`\`${event}\` came after \`closed\``);
  }

  #guard<Value>(call: () => Value): Value {
    const before = this.#inCall;
    this.#inCall = true;
    try {
      return call();
    } finally {
      this.#inCall = before;
    }
  }
}

export type PeerStreamName = "quorum" | "snapshot" | "metadata" | "replication";
// The message type depends on the stream's kind; each test knows which kind it opened.
// biome-ignore lint/suspicious/noExplicitAny: see above.
export type AnyPeerEnd = PeerEnd<any, any>;

/** The end of a stream that the api was shown. */
export interface Accepted {
  readonly kind: PeerStreamName;
  readonly from: PeerIdentity;
  readonly end: AnyPeerEnd;
}

/** The api of a node as a test plays it. */
export class PlayedNode {
  readonly accepted: Accepted[] = [];
  /** Inspects an incoming stream; throwing rejects it. */
  onAccept: (accepted: Accepted) => void = () => {};
  controller: Partial<ControllerApi> = {};
  readonly transactions: Partial<NodeApi["transactions"]> = {};
  readonly queues: Partial<NodeApi["queues"]> = {};
  readonly catalog: Partial<NodeApi["catalog"]> = {};
  readonly links: Partial<NodeApi["links"]> = {};

  get api(): PeerApi {
    const take = (kind: PeerStreamName) => (from: PeerIdentity, stream: PeerStream<never>) => {
      const end: AnyPeerEnd = new PeerEnd();
      const accepted = { kind, from, end: end.attach(() => stream) };
      this.onAccept(accepted);
      this.accepted.push(accepted);
      return accepted.end;
    };
    const controller = new Proxy({} as ControllerApi, { get: (_, name) => Reflect.get(this.controller, name) });
    return {
      controller,
      node: {
        describeNode: () => Promise.reject(new Error("not played")),
        logBounds: async () => [],
        committedBounds: async () => [],
        producerState: async ({ offset }) => ({ offset }),
        verifyLog: async ({ fromOffset }) => ({ nextOffset: fromOffset, logEnd: fromOffset }),
        locateNode: async () => [],
        exchangeMemory: async (report) => report,
        reportDuplicate: async () => {},
        readIntactBatches: async ({ fromOffset }) => ({
          copies: [],
          cleanedOffset: fromOffset,
          targetOffset: fromOffset,
        }),
        logSizes: async (ids) => ({ spareBytes: 7, sizes: ids.map(({ partition }) => partition) }),
        logPositions: async () => [],
        healthFindings: async () => [],
        transactions: this.transactions as never,
        queues: this.queues as never,
        catalog: this.catalog as never,
        links: this.links as never,
      },
      acceptQuorum: take("quorum"),
      acceptSnapshot: take("snapshot"),
      acceptMetadata: take("metadata"),
      acceptReplication: take("replication"),
    };
  }
}

export interface PeersStage extends NetworkStage {
  /** Of the process that listens. */
  readonly serverClock: Clock;
}

export const silent: Logger = { debug() {}, info() {}, warn() {}, error() {}, with: () => silent };
export const uncounted: Metrics = { counter: () => ({ add() {} }), gauge() {}, histogram: () => ({ observe() {} }) };

/** The node that listens is 2, the one that calls is 1. */
export class PeersPlay {
  readonly stage: PeersStage;
  readonly clock: Clock;
  readonly node: PlayedNode = new PlayedNode();
  readonly #listeners: PeerListener[] = [];
  readonly #peers: Peers[] = [];
  readonly #opened: AnyPeerEnd[] = [];

  constructor(stage: PeersStage, clock: Clock) {
    this.stage = stage;
    this.clock = clock;
  }

  async listen(address: string = this.stage.listenAddress, limits: Partial<PeerLimits> = {}): Promise<PeerListener> {
    const { server: network, serverClock: clock } = this.stage;
    const ports = { network, clock, logger: silent, metrics: uncounted };
    const listener = await servePeers({ ...ports, identity: identityOf(2), api: this.node.api, address, limits });
    this.#listeners.push(listener);
    return listener;
  }

  peers(identity: PeerIdentity = identityOf(1)): Peers {
    const peers = connectPeers({ network: this.stage.client, clock: this.clock, identity });
    this.#peers.push(peers);
    return peers;
  }

  open(peer: PeerConnection, kind: PeerStreamName | "presence"): AnyPeerEnd {
    const end: AnyPeerEnd = new PeerEnd();
    this.#opened.push(end);
    return end.attach(() => {
      switch (kind) {
        case "quorum":
          return peer.openQuorum(end);
        case "snapshot":
          return peer.openSnapshot(end);
        case "metadata":
          return peer.openMetadata(end);
        case "replication":
          return peer.openReplication(end);
        case "presence":
          return peer.openPresence(end);
      }
    });
  }

  /** A stream that both ends know. */
  async pair(peer: PeerConnection, kind: PeerStreamName): Promise<readonly [caller: AnyPeerEnd, other: AnyPeerEnd]> {
    const before = this.node.accepted.length;
    const caller = this.open(peer, kind);
    await this.until("the stream is accepted", () => this.node.accepted.length > before);
    return [caller, this.node.accepted[before]!.end];
  }

  until(what: string, holds: () => boolean): Promise<void> {
    return eventually(this.clock, what, holds);
  }

  /** Closes everything, and checks that each end was told of its end and of nothing that it must not be. */
  async finish(): Promise<void> {
    await Promise.all(this.#peers.map((peers) => peers.close()));
    await Promise.all(this.#listeners.map((listener) => listener.close(0)));
    const ends = [...this.#opened, ...this.node.accepted.map(({ end }) => end)];
    await this.until("every stream is closed", () => ends.every((end) => end.end !== undefined));
    expect(ends.flatMap((end) => end.broken)).toEqual([]);
  }
}
