// What the connections of one protocol share, and the socket that each runs on.

import type { ProtocolName } from "@varve/model";
import type { Clock, TcpSocket } from "@varve/runtime";
import type { Gatekeeper } from "@varve/security";
import type { ConnectionScheduler } from "./connection-scheduler.ts";
import type { CloseReason, ProtocolServer } from "./contract.ts";
import type { FrameMemory } from "./frame-memory.ts";
import type { InputMemory } from "./input-memory.ts";
import type { LimitedLog } from "./limited-log.ts";
import type { OutputMemory } from "./output-memory.ts";

/** A TCP socket, or a byte stream that behaves like one. */
export interface HostSocket extends Omit<TcpSocket, "localAddress"> {
  /**
   * Whether the client behind a proxy is on this machine, which decides whether a password needs TLS. Set only for
   * such a client.
   */
  readonly isLoopback?: boolean | undefined;
  /**
   * Returns the bytes to write ahead of a frame. Set only if the socket keeps the bounds of frames, as a WebSocket
   * does.
   */
  readonly prefixOf?: ((frame: Uint8Array) => Uint8Array) | undefined;
  /** Called at each check of the deadlines, while the connection is open. */
  keepAlive?(nowMs: number): void;
}

export interface ProtocolTotals {
  connections: number;
  receivedBytes: number;
  sentBytes: number;
}

export interface ConnectionServices<Member> {
  readonly protocol: ProtocolName;
  readonly server: ProtocolServer;
  readonly totals: ProtocolTotals;
  readonly clock: Clock;
  readonly gatekeeper: Gatekeeper<unknown>;
  readonly scheduler: ConnectionScheduler;
  readonly frameMemory: FrameMemory;
  readonly inputMemory: InputMemory;
  readonly outputMemory: OutputMemory;
  readonly log: LimitedLog;
  /** Why the node cannot serve clients yet, if so. */
  unavailable(): string | undefined;
  countClose(reason: string): void;
  /**
   * Counts a connection for the user who has logged in.
   * @throws {ClusterError} if the node has no memory for another of this user.
   */
  admitUser(connection: Member, user: string): void;
  /** Forgets a connection, once its handler has been told of the close and its socket has closed. Idempotent. */
  remove(connection: Member): void;
}

/** A connection's statistics, which connection listings show. */
export interface ConnectionFigures {
  readonly transport: "tcp" | "websocket";
  clientId: string;
  subscriptions: number;
  receivedBytes: number;
  sentBytes: number;
}

/** What a connection's helper objects, such as its output queue, need from the connection. */
export interface ConnectionOwner {
  readonly labels: ConnectionFigures;
  /** Schedules the connection to handle its waiting input and deferred calls. */
  wake(): void;
  /** Closes the connection in a later turn, since one removed user may end thousands of sessions. */
  failSoon(reason: CloseReason): void;
}
