// What a connection does after its handshake, by the client's socket type.

import type { BusCaller, Gateway } from "@varve/gateway";
import type { CloseLabel, Connection } from "@varve/listener";
import type { Subject } from "@varve/model";
import type { InputBacklog } from "./input-backlog.ts";

/** What the ZeroMQ connections of one node share. */
export interface ZeromqNode {
  readonly gateway: Gateway;
  /** Messages, also of closed connections, and closed workers' acks that are not stored yet. */
  unsettled: number;
  /** Senders whose input is read ahead. */
  readingAhead: number;
}

export interface Queue {
  readonly topic: string;
  /** Its share group. */
  readonly name: string;
}

/** ZeroMQ names a queue by its address, so each listener has its own. */
export interface ListenerQueues {
  readonly jobs: Queue;
  readonly requests: Queue;
}

export interface Peer {
  readonly node: ZeromqNode;
  readonly connection: Connection;
  readonly queues: ListenerQueues;
  readonly caller: BusCaller;
  /** It speaks ZMTP 3.1. */
  readonly hasCommands: boolean;
  /** Sends ERROR, logs the cause and closes. */
  fail(cause: string, label?: CloseLabel): void;
}

/** A role lacks the methods for what its socket type must not send. They may throw a `FrameError`. */
export interface Role {
  /** A sender's. Every write after the handshake goes through it. */
  readonly backlog?: InputBacklog;
  /** Runs before READY. @throws {ClusterError} to reject the client. */
  prepare?(): Promise<void> | void;
  /** Runs after READY. */
  start?(): void;
  message?(frames: readonly Uint8Array[]): void;
  subscription?(isAdding: boolean, prefix: Subject): void;
  pong?(context: Subject): void;
  /** The input that has arrived so far is handled. */
  received?(): void;
  writable?(): void;
  /** @returns true if it, or the client, will close the connection. */
  drain?(): boolean;
  closed?(): void;
}
