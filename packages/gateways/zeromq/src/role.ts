// A role is what a connection does after its handshake, which depends on the client's socket type.

import type { BusCaller, Gateway } from "@varve/gateway";
import type { CloseLabel, Connection } from "@varve/listener";
import type { Subject } from "@varve/model";
import type { InputBacklog } from "./input-backlog.ts";

/** The state and services that the ZeroMQ connections of one node share. */
export interface ZeromqNode {
  readonly gateway: Gateway;
  /**
   * The number of this node's ZeroMQ writes that are not stored yet: published messages, even of closed
   * connections, and the acks of closed workers.
   */
  unsettled: number;
  /**
   * The number of sending clients whose input is currently buffered ahead of being stored, so that they can get a
   * PONG.
   */
  readingAhead: number;
}

export interface Queue {
  readonly topic: string;
  /** The id of the queue's share group. */
  readonly name: string;
}

/** The queues of one listener. ZeroMQ names a queue by its address, so each listener has its own. */
export interface ListenerQueues {
  readonly jobs: Queue;
  readonly requests: Queue;
}

export interface Peer {
  readonly node: ZeromqNode;
  readonly connection: Connection;
  readonly queues: ListenerQueues;
  readonly caller: BusCaller;
  /** Whether the client speaks ZMTP 3.1, which has commands such as PING. */
  readonly hasCommands: boolean;
  /** Sends ERROR, logs the cause and closes. */
  fail(cause: string, label?: CloseLabel): void;
}

/**
 * The node's behaviour toward a client of one ZeroMQ socket type. The handlers for frames that this type must not
 * send are absent. Its methods may throw a `FrameError`.
 */
export interface Role {
  /**
   * Delays writes to a sending client until all its input has been read from the kernels' buffers. Every write
   * after the handshake goes through it.
   */
  readonly backlog?: InputBacklog;
  /**
   * Prepares to serve the client, before the node sends READY.
   * @throws {ClusterError} to reject the client.
   */
  prepare?(): Promise<void> | void;
  /** Starts serving the client, after the node has sent READY. */
  start?(): void;
  message?(frames: readonly Uint8Array[]): void;
  subscription?(isAdding: boolean, prefix: Subject): void;
  pong?(context: Subject): void;
  /** Called once the input that has arrived so far is handled. */
  received?(): void;
  writable?(): void;
  /**
   * Begins a graceful shutdown.
   * @returns true if the role, or the client, will close the connection.
   */
  drain?(): boolean;
  closed?(): void;
}
