// Bounds the sockets that the listeners of this process have accepted, so that connections cannot take
// the log's file descriptors. Descriptors belong to the process, so the budgets do too.

import type { Socket } from "node:net";
import { tcpSocketOf } from "./unsupported/tls-parent.ts";

export interface SocketLimits {
  /** At this many sockets a new one replaces the longest idle one, or is closed if none is idle. */
  readonly socketsMax?: number;
  /** At this many idle sockets a new one replaces the longest idle one. */
  readonly idleSocketsMax?: number;
  /** Called for each socket that a limit closes. */
  readonly onClosed?: (which: "idle" | "new") => void;
}

/** Maps each accepted TCP socket to the list of idle sockets of the `SocketBudget` that counts it. */
const idleSocketsOf = new WeakMap<Socket, Map<Socket, Socket>>();

export class SocketBudget {
  /** The limits on accepted sockets. There are none until the process's owner sets them. */
  limits: SocketLimits = {};
  #count = 0;
  /** The idle sockets, longest idle first. Each TCP socket maps to the TLS socket on it, or else to itself. */
  readonly #idle = new Map<Socket, Socket>();

  /**
   * Counts a TCP socket that was just accepted, until it closes. It is busy until `setSocketIdle` says otherwise.
   * @returns false if there is no capacity, in which case the socket is closed.
   */
  admit(raw: Socket): boolean {
    const { socketsMax = Number.POSITIVE_INFINITY, idleSocketsMax = Number.POSITIVE_INFINITY, onClosed } = this.limits;
    const isFull = this.#count >= socketsMax || this.#idle.size >= idleSocketsMax;
    if (isFull && !this.#evict()) {
      raw.destroy();
      onClosed?.("new");
      return false;
    }
    this.#count += 1;
    idleSocketsOf.set(raw, this.#idle);
    raw.on("close", () => this.#remove(raw));
    return true;
  }

  #evict(): boolean {
    const [longestIdle] = this.#idle;
    if (longestIdle === undefined) return false;
    const [raw, socket] = longestIdle;
    this.#remove(raw);
    socket.destroy();
    this.limits.onClosed?.("idle");
    return true;
  }

  #remove(raw: Socket): void {
    this.#idle.delete(raw);
    if (idleSocketsOf.delete(raw)) this.#count -= 1;
  }
}

/** The limit on sockets that all listeners for clients share. */
export const clientSockets: SocketBudget = new SocketBudget();
/** The limit on sockets of the cluster listener. It is separate, so that clients cannot lock other nodes out. */
export const peerSockets: SocketBudget = new SocketBudget();

/** Says whether a TCP or TLS socket may be closed for a newcomer. It ignores a socket that no budget counts. */
export function setSocketIdle(socket: Socket, isIdle: boolean): void {
  const raw = tcpSocketOf(socket);
  if (isIdle) idleSocketsOf.get(raw)?.set(raw, socket);
  else idleSocketsOf.get(raw)?.delete(raw);
}
