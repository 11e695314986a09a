// Calls to other nodes with a timeout, on connections that stay open between calls.

import type { ConnectPeer, PeerConnection } from "@varve/api";
import { attempt } from "@varve/broker";
import { type ErrorCode, failureOf, type NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { Voter } from "../config/voters.ts";

export type PeerResponse<Value> =
  { readonly kind: "ok"; readonly value: Value } | { readonly kind: "failed"; readonly code: ErrorCode };

export class PeerCalls {
  readonly #clock: Clock;
  readonly #connect: ConnectPeer;
  readonly #connections = new Map<NodeId, PeerConnection>();

  /**
   * Creates a caller of other nodes.
   * @param connect opens a connection. Its owner closes those that are open at shutdown.
   */
  constructor(clock: Clock, connect: ConnectPeer) {
    this.#clock = clock;
    this.#connect = connect;
  }

  /** Calls another node. The result is a REQUEST_TIMED_OUT failure after `timeoutMs`. */
  async call<Value>(
    { nodeId, address }: Voter,
    timeoutMs: number,
    call: (peer: PeerConnection, signal: AbortSignal) => Promise<Value>,
  ): Promise<PeerResponse<Value>> {
    if (address === "") return { kind: "failed", code: "BROKER_NOT_AVAILABLE" };
    const known = this.#connections.get(nodeId);
    const peer = known?.address === address ? known : this.#connect(address, nodeId);
    if (peer !== known) void known?.close();
    this.#connections.set(nodeId, peer);
    try {
      const value = await attempt(this.#clock, timeoutMs, new AbortController().signal, (within) => call(peer, within));
      return { kind: "ok", value };
    } catch (error) {
      return { kind: "failed", code: failureOf(error).code };
    }
  }
}
