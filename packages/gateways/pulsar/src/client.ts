// What the parts of the gateway know of a logged-in connection.

import type { BusCaller } from "@varve/gateway";
import type { ErrorDialect } from "./errors.ts";
import type { Command, CommandName } from "./wire/commands.ts";

export interface Client {
  readonly caller: BusCaller;
  /** The remote `host:port`. */
  readonly address: string;
  /** The user or address whose share of the node's memory this client uses. */
  readonly holder: string;
  /** Whether the client has yet to read what it was sent. Its consumers are woken once it has. */
  readonly isBehind: boolean;
  readonly dialect: ErrorDialect;
  /**
   * Whether the client's library numbers messages before it queues them, so that a skipped sequence id may still
   * come.
   */
  readonly reordersSends: boolean;
  /** Whether the client may be sent batches, and its library acknowledges single messages of one by default. */
  readonly acksBatchIndexes: boolean;
  reply<Name extends CommandName>(name: Name, command: Command<Name>): void;
  /** Sends whole frames to the client. If `frames` is a pooled buffer, the caller keeps ownership of it. */
  send(frames: Uint8Array): void;
  /** Writes the queued frames now instead of at the end of the turn. */
  flush(): void;
  /**
   * Adds to the memory that is counted for the client's unfinished commands, or with negative `bytes` subtracts
   * from it. Too much pauses the connection.
   */
  account(bytes: number): void;
}

/** A producer, consumer or reader of one partition. */
export interface Endpoint {
  /**
   * Closes the producer, consumer or reader, and resolves once its sends or acks are stored or have failed.
   * Idempotent.
   */
  close(): Promise<void>;
}

/** Tells the client to look the topic up and connect again. The endpoint is then closed. */
export type Disconnect = (cause: string) => void;
