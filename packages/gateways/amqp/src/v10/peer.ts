// An open connection as its sessions and links see it.

import type { SubscriptionAccount } from "@varve/gateway";
import type { HostSession, Sender } from "@varve/gateway-exchanges";
import type { Clock, Entropy } from "@varve/runtime";
import type { BufferMemory, Transactions } from "./transactions.ts";

/** Why a link stops. */
export type StopCause =
  /** The link or its session has ended, and a durable subscription stays. */
  | "detached"
  /** The client has closed the link for good, which ends a durable subscription. */
  | "link-closed"
  /** The session has ended with an error. */
  | "failed"
  /** The client has closed the connection. */
  | "closed"
  /** The connection has ended in any other way. */
  | "lost";

export interface Peer {
  readonly containerId: string;
  /** The hash of the client's container id, from `originOf`. */
  readonly origin: Uint8Array;
  /** The largest frame that the node sends to this client. */
  readonly frameBytesMax: number;
  readonly messageBytesMax: number;
  readonly host: HostSession;
  /** Publishes the messages of all the connection's links, so that a commit follows the messages before it. */
  readonly sender: Sender;
  readonly transactions: Transactions;
  readonly buffers: BufferMemory;
  /** The memory account to which the connection's sessions and links are charged. */
  readonly account: SubscriptionAccount;
  /** The links that receive the responses of `/management`, by link name. */
  readonly managementReplies: Map<string, { add(payload: Uint8Array): void }>;
  /** Whether an address of the form `/queues/NAME` creates its queue. */
  readonly createsQueues: boolean;
  readonly labels: { subscriptions: number };
  readonly clock: Clock;
  readonly entropy: Entropy;
  /** False while the client is behind with reading, and once the connection is closing. */
  isWritable(): boolean;
  /** Whether the node is shutting down, and so starts no further delivery. */
  isDraining(): boolean;
  /** Replaces the login with a token of the same user. @throws {ClusterError} */
  renewLogin(token: string): Promise<void>;
  warnIgnored(kind: string, name: string): void;
  send(bytes: Uint8Array): void;
  /** Runs the task after earlier ones, and reads no further frame until it ends. If it throws, the connection closes. */
  exclusive(task: () => Promise<void> | void): void;
}
