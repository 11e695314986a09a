// How a gateway writes records to a named topic.

import type { RecordField } from "@varve/client";
import type { BusCaller, RecordPosition } from "../bus/contract.ts";
import type { Published, PublishFailure } from "../publishing/contract.ts";
import type { TopicRef } from "../topic-names.ts";

export type RecordHeader = readonly [name: string, value: RecordField];

export interface NamedRecord {
  /** The partition to write to. By default the record's key decides. */
  readonly partition?: number | undefined;
  readonly key: RecordField;
  /** The record's value. Do not modify the bytes until the write has succeeded or failed. */
  readonly value: Uint8Array;
  /** The headers that the client has sent. A name that starts with `varve.` fails the record with INVALID_RECORD. */
  readonly headers: readonly RecordHeader[];
  /**
   * The headers that the gateway adds, such as `queueHeaders.deliverAt` and `jobId`. Their names must not come
   * from the client.
   */
  readonly controlHeaders?: readonly RecordHeader[] | undefined;
}

/** Writes one connection's records to named topics. It needs no closing. */
export interface NamedWriter {
  /**
   * Checks a record's ACL, headers and quota, and writes it with acks=all.
   * @param published called with the failure, or with the record's position.
   */
  write(topic: TopicRef, record: NamedRecord, published: Published): void;
}

export interface NamedWrites {
  /**
   * Creates a writer for one connection.
   * @param hold pauses the connection while it is over its quota or has too much in flight, and returns a
   *   function that resumes it.
   */
  writer(caller: BusCaller, hold: () => () => void): NamedWriter;
  /**
   * Writes the records of one request, in order for each partition. A record that is unacceptable fails alone.
   * One that has no ack after `gatewayDeliveryMs` fails with REQUEST_TIMED_OUT and `isUnknown`.
   * @returns for each record, its position or its failure, which is an `Error`. It never rejects.
   */
  send(
    caller: BusCaller,
    topic: TopicRef,
    records: readonly NamedRecord[],
  ): Promise<readonly (RecordPosition | PublishFailure)[]>;
}
