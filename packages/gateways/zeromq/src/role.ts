// What a connection does after its handshake, by the client's socket type.

import type { BusCaller, Gateway } from "@varve/gateway";
import type { CloseLabel, Connection } from "@varve/listener";
import type { Subject } from "@varve/model";
import type { InputBacklog } from "./input-backlog.ts";

/** What the ZeroMQ connections of one node share. */
export interface ZeromqNode {
  readonly gateway: Gateway;
  /** The number of messages, also of closed connections, and of closed workers' acks that are not stored yet. */
  unsettled: number;
  /** The number of senders whose input is read ahead. */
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
 * The node's behaviour toward one socket type. It lacks the methods for what that type must not send. They may
 * throw a `FrameError`.
 */
export interface Role {
  /**
   * Delays writes to a sending client until its input has left the kernels. Every write after the handshake goes
   * through it.
   */
  readonly backlog?: InputBacklog;
  /**
   * Prepares the role before the node sends READY.
   * @throws {ClusterError} to reject the client.
   */
  prepare?(): Promise<void> | void;
  /** Starts the role after the node has sent READY. */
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
