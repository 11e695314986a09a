// What the channels of an open connection share.

import type { SubscriptionAccount } from "@varve/gateway";
import type { HostSession } from "@varve/gateway-exchanges";
import type { Connection } from "@varve/listener";
import type { Clock } from "@varve/runtime";
import type { Buffers } from "./buffers.ts";
import type { AmqpError } from "./errors.ts";
import type { ClientTraits } from "./handshake.ts";
import type { Output } from "./output.ts";

export interface ConnectionContext {
  readonly host: HostSession;
  readonly output: Output;
  readonly buffers: Buffers;
  /** The memory account to which the connection's channels and consumers are charged. */
  readonly account: SubscriptionAccount;
  readonly clock: Clock;
  readonly labels: Connection["labels"];
  /** The connection's user name, which is the only `user_id` that its messages may have. */
  readonly user: string;
  readonly messageBytesMax: number;
  readonly client: ClientTraits;
  warnIgnored(kind: string, name: string): void;
  newConsumerTag(): string;
  /** Converts an error to the AMQP error for the client, and logs it if it is a bug. */
  explain(error: unknown): AmqpError;
  /**
   * Closes the connection with an error.
   * @param failedMethod the `methodId` of the method that failed, or 0.
   */
  fail(error: AmqpError, failedMethod: number): void;
  /** Reports that a channel has closed, so that its number is free again. */
  channelClosed(channel: number): void;
}

/** A callback that closes a channel with an error, or the whole connection if the error calls for that. */
export type FailChannel = (error: unknown, failedMethod: number) => void;
