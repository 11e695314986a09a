// A message from `publish` until its callback.

import type { RecordField } from "@varve/client";
import { ClusterError, type Failure } from "@varve/model";
import type { RecordPosition } from "../bus/contract.ts";
import type { Published, PublishFailure } from "./contract.ts";

export interface MessageRecord {
  readonly key: RecordField;
  readonly value: Uint8Array;
  readonly headers: readonly (readonly [string, RecordField])[] | undefined;
  timestamp: number | undefined;
  partition: number | undefined;
}

export interface MessageOwner {
  /** A number that pins the connection's messages to one partition. Undefined if each message's key chooses. */
  readonly affinity: number | undefined;
  /**
   * Returns the failure of an earlier message of the connection, if `message` must fail too so as not to overtake
   * it.
   */
  blockerOf(message: PendingMessage): PublishFailure | undefined;
  stored(message: PendingMessage, position: RecordPosition): void;
  /**
   * Reports a failed message.
   * @param isOwnFault whether the record itself is unacceptable, so that its successors may be stored.
   */
  failed(message: PendingMessage, failure: PublishFailure, isOwnFault: boolean): void;
}

/** What a connection needs from the writer of a message's topic. */
export interface MessageWriter {
  readonly name: string;
  /**
   * Whether records are written to this topic by name (`PublishChannel.write`), instead of being routed by
   * subject. Such records fail independently of each other. See `Publisher.destination`.
   */
  readonly isDirect: boolean;
  /** The estimated memory of the topic's messages that are neither stored nor failed yet. */
  bytes: number;
  write(message: PendingMessage): void;
}

export class PendingMessage {
  readonly owner: MessageOwner;
  /** The message's number in the order of all publish calls on this node. */
  readonly sequence: number;
  readonly record: MessageRecord;
  readonly published: Published;
  readonly writer: MessageWriter;
  /** The bytes that the message counts against the memory limits, on the account of its user or address (`holder`). */
  bytes = 0;
  holder = "";
  retries = 0;
  /** The backlog of the message's partition, in which it counts until it has a result. Set once it has a partition. */
  partitionBacklog: { bytes: number } | undefined;
  /** The next pending message of the same connection. */
  next: PendingMessage | undefined;
  /** Where the message was stored. Once it has a result, either this or `failure` is set. */
  position: RecordPosition | undefined;
  failure: PublishFailure | undefined;

  constructor(
    owner: MessageOwner,
    sequence: number,
    writer: MessageWriter,
    record: MessageRecord,
    published: Published,
  ) {
    this.owner = owner;
    this.sequence = sequence;
    this.writer = writer;
    this.record = record;
    this.published = published;
  }
}

export function publishFailure({ code, message }: Failure, isUnknown = false): PublishFailure {
  return Object.assign(new ClusterError(code, message), { isUnknown });
}
