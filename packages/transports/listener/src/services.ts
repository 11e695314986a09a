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
  /** Set for the client of a proxy. As in `ClientConnection`, it decides whether a password needs TLS. */
  readonly isLoopback?: boolean | undefined;
  /** Set if the socket keeps the bounds of frames. Write the result ahead of the frame. */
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
  /** @throws {ClusterError} if the node has no memory for another connection of this user. */
  admitUser(connection: Member, user: string): void;
  /** The handler has been told of the close, and the socket has closed. Idempotent. */
  remove(connection: Member): void;
}

/** Read by connection listings, which get it through the connection's gate. */
export interface ConnectionFigures {
  readonly transport: "tcp" | "websocket";
  clientId: string;
  subscriptions: number;
  receivedBytes: number;
  sentBytes: number;
}

/** A connection as its parts see it. */
export interface ConnectionOwner {
  readonly labels: ConnectionFigures;
  /** Schedules a turn. */
  wake(): void;
  /** Deferred, since one removed user may end thousands of sessions. */
  failSoon(reason: CloseReason): void;
}
