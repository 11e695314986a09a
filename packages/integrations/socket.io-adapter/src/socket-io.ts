// The parts of Socket.IO's server that the adapter uses. `socket.io-adapter` types them as `any`.

import { ClusterError } from "@varve/client";
import { Adapter, type BroadcastOptions, type Room } from "socket.io-adapter";

export interface Packet {
  readonly type: number;
  /** The event's name, then its arguments. */
  data: unknown[];
  /** The packet's ack id. Set if the sender expects an ack. */
  id?: number;
}

export const eventPacket = 2;

export interface Socket {
  readonly id: string;
  /** The secret that a client presents to recover. Protocol 3 never sends it to the client. */
  readonly pid: string;
  readonly recovered: boolean;
  readonly data: unknown;
  readonly rooms: Set<Room>;
  readonly handshake: object;
  readonly conn: { close(): void };
  onAny(listener: () => void): void;
  disconnect(close?: boolean): unknown;
  packet(packet: Packet): void;
  _onclose(reason: string): void;
}

export interface Namespace {
  readonly name: string;
  readonly sockets: Map<string, Socket>;
  readonly server: { readonly _opts: { readonly connectionStateRecovery?: { maxDisconnectionDuration: number } } };
  _add(client: unknown, auth: Record<string, unknown>, connected: unknown): unknown;
  _onServerSideEmit(args: unknown[]): void;
}

/**
 * The private method of Socket.IO's base adapter that visits a broadcast's sockets. That class has no public way
 * to list them at once, or to be given them.
 */
export interface Applier {
  apply(options: BroadcastOptions, visit: (socket: Socket) => void): void;
}

/**
 * Checks that a namespace has the Socket.IO internals that the adapter uses.
 * @throws {ClusterError} INVALID_CONFIG if this version of Socket.IO lacks a private part that the adapter needs.
 */
export function checkNamespace(given: object): Namespace {
  const namespace = given as Partial<Namespace> & { readonly _preConnectSockets?: unknown };
  const parts = {
    // It marks 4.8, the first version whose `close` waits for the adapter to store the sessions.
    "Namespace._preConnectSockets": namespace._preConnectSockets instanceof Map,
    "Namespace._add": namespace._add?.length === 3,
    "Namespace._onServerSideEmit": typeof namespace._onServerSideEmit === "function",
    "Server._opts": namespace.server?._opts !== undefined,
    "Adapter.apply": "apply" in Adapter.prototype,
  };
  const missing = Object.entries(parts).find(([, isPresent]) => !isPresent);
  if (missing === undefined) return given as Namespace;
  throw new ClusterError("INVALID_CONFIG", `createAdapter: needs Socket.IO 4.8, and this version lacks ${missing[0]}`);
}
