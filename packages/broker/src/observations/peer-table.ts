// A node's one table of its peers: the connection to each, its last response, and its clock. Every probe of a peer
// goes through it, so that one response serves all readers. docs/internals/node-health.md lists a peer's states.

import type { ConnectPeer, NodeDescription, PeerAddress, PeerConnection } from "@varve/api";
import { type ErrorCode, failureOf, getOrInsert, type NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";

/** How long a response may stand in for a new probe. */
const recentMs = 500;
/** A node may have one address as a controller, and another as a broker. */
const addressesMax = 2;

export type PeerResponse<Value> =
  { readonly kind: "ok"; readonly value: Value } | { readonly kind: "failed"; readonly code: ErrorCode };

/** A peer's response to a probe. */
export interface PeerReading extends NodeDescription {
  readonly tripMs: number;
  /**
   * The wall time of the peer's machine minus this node's monotonic time, give or take half of `tripMs`. Undefined
   * if the peer reports no time.
   */
  readonly clockOriginMs: number | undefined;
}

interface Row {
  readonly connection: PeerConnection;
  last?: { readonly reading: PeerReading; readonly sentMs: number };
}

export class PeerTable {
  /** Called with each peer that responds to a probe of any caller. */
  onResponse: ((nodeId: NodeId) => void) | undefined;
  readonly #clock: Clock;
  readonly #connect: ConnectPeer;
  readonly #rows = new Map<NodeId, Row[]>();

  /** @param connect opens a connection. Its owner closes those that are open at shutdown. */
  constructor(clock: Clock, connect: ConnectPeer) {
    this.#clock = clock;
    this.#connect = connect;
  }

  /** The connection to a peer, which the table keeps open. */
  connectionTo(peer: PeerAddress): PeerConnection {
    return this.#row(peer).connection;
  }

  /** Probes a peer, without a timeout. */
  async describe(peer: PeerAddress, signal: AbortSignal): Promise<PeerReading> {
    const row = this.#row(peer);
    const sentMs = this.#clock.monotonicMs();
    const description = await row.connection.node.describeNode(signal);
    const tripMs = this.#clock.monotonicMs() - sentMs;
    const { machineTimeMs } = description;
    const clockOriginMs = machineTimeMs === undefined ? undefined : machineTimeMs - (sentMs + tripMs / 2);
    const reading: PeerReading = { ...description, tripMs, clockOriginMs };
    row.last = { reading, sentMs };
    this.onResponse?.(peer.nodeId);
    return reading;
  }

  /** Probes a peer now. The result is a REQUEST_TIMED_OUT failure after `timeoutMs`. */
  probe(peer: PeerAddress, timeoutMs: number): Promise<PeerResponse<PeerReading>> {
    return this.call(peer, timeoutMs, (_, signal) => this.describe(peer, signal));
  }

  /** Like `probe`, but returns the peer's last response if that is recent. */
  async read(peer: PeerAddress, timeoutMs: number): Promise<PeerResponse<PeerReading>> {
    const last = this.#rows.get(peer.nodeId)?.find(({ connection }) => connection.address === peer.address)?.last;
    const isRecent = last !== undefined && this.#clock.monotonicMs() - last.sentMs < recentMs;
    return isRecent ? { kind: "ok", value: last.reading } : this.probe(peer, timeoutMs);
  }

  /** Makes any other call to a peer. The result is a REQUEST_TIMED_OUT failure after `timeoutMs`. */
  async call<Value>(
    peer: PeerAddress,
    timeoutMs: number,
    call: (connection: PeerConnection, signal: AbortSignal) => Promise<Value>,
  ): Promise<PeerResponse<Value>> {
    if (peer.address === "") return { kind: "failed", code: "BROKER_NOT_AVAILABLE" };
    const work = (signal: AbortSignal) => call(this.connectionTo(peer), signal);
    try {
      return { kind: "ok", value: await attempt(this.#clock, timeoutMs, new AbortController().signal, work) };
    } catch (error) {
      return { kind: "failed", code: failureOf(error).code };
    }
  }

  #row({ nodeId, address }: PeerAddress): Row {
    const rows = getOrInsert(this.#rows, nodeId, () => []);
    const known = rows.find(({ connection }) => connection.address === address);
    if (known !== undefined) return known;
    const row = { connection: this.#connect(address, nodeId) };
    if (rows.push(row) > addressesMax) void rows.shift()!.connection.close();
    return row;
  }
}
