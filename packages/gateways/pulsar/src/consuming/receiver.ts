// What a connection asks of a consumer and of a reader alike.

import type { Endpoint } from "../client.ts";
import type { Command } from "../wire/commands.ts";
import type { Outbox } from "./outbox.ts";

export interface Receiver extends Endpoint {
  readonly outbox: Outbox;
  /** Tells the consumer or reader that it may be able to receive more messages. */
  wake(): void;
  /** Applies an ACK command, and resolves once the acks are durable. */
  acknowledge(command: Command<"ack">): Promise<void>;
  /** Redelivers the messages at these offsets, or without offsets all unacknowledged ones. */
  redeliver(offsets: readonly number[] | undefined): void;
  /** Disconnects every consumer of the subscription's partition, and moves it to an offset of the log. */
  seek(offset: number, signal: AbortSignal): Promise<void>;
  unsubscribe(isForced: boolean, signal: AbortSignal): Promise<void>;
  /** The offset at which a reader started, if it receives batches as their producer sent them. */
  readonly readerStart: number | undefined;
}
