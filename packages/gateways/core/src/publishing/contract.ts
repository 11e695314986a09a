// The publisher as a protocol sees it.

import type { RecordField } from "@varve/client";
import type { ClusterError, Failure, Subject } from "@varve/model";
import type { RecordPosition } from "../bus/contract.ts";

export interface OutgoingMessage {
  /**
   * The message's subject, with the protocol's separator. Undefined writes a record without a key to the default
   * topic.
   */
  readonly subject: Subject | undefined;
  /** The message's body, which must not change until the message is stored or has failed. */
  readonly payload: Uint8Array;
  /** The subject for replies, with the protocol's separator. */
  readonly replyTo?: Subject | undefined;
  readonly headers?: readonly (readonly [name: string, value: RecordField])[] | undefined;
}

/** The error of a failed publish. `isUnknown` is set if the record may have been stored anyway. */
export type PublishFailure = ClusterError & { readonly isUnknown: boolean };

/**
 * Receives the result of a publish: a failure, or the record's position. The offset is -1 in the rare case that a
 * broker recognized a repeated batch but has forgotten where it is.
 */
export type Published = (failure: PublishFailure | undefined, position: RecordPosition | undefined) => void;

/** A topic to which `PublishChannel.write` sends records directly. Get one from `Publisher.destination`. */
export interface Destination {
  readonly name: string;
  /** The broker's error message while it rejects this topic's records because its disk is full; otherwise undefined. */
  readonly fullDiskCause: string | undefined;
}

export interface DirectRecord {
  /** The partition to write to. By default the record's key chooses one, or without a key the channel does. */
  readonly partition?: number | undefined;
  readonly key: RecordField;
  /** The record's value, which must not change until the record is stored or has failed. */
  readonly value: Uint8Array;
  readonly headers: readonly (readonly [name: string, value: RecordField])[];
}

export interface ChannelOptions {
  /**
   * A topic that receives every message regardless of `gateway.routes`, with the subject as key. It must not come
   * from a client.
   */
  readonly topic?: string | undefined;
  /**
   * Which messages stay in order in a topic with several partitions: those of one connection, or those of one
   * subject.
   */
  readonly orderBy: "connection" | "subject";
  /** Pauses the connection while it is over its quota or has too much in flight. Returns a function that resumes it. */
  readonly hold: () => () => void;
}

/** Publishes one connection's messages, and reports their results in order. An idle channel is a small object. */
export interface PublishChannel {
  /** The number of published messages whose result has not been reported yet. */
  readonly pending: number;
  /** The estimated memory of the messages whose result has not been reported yet. */
  readonly bytes: number;
  /**
   * Chooses the message's topic by its subject, checks ACL and size, creates the topic if it is missing, and
   * writes with acks=all. A message that is denied or invalid fails alone. After any other failure, the channel's
   * later messages fail too until `pending` is 0, so that none overtakes it in its partition.
   * @param published called once, never before `publish` returns, and in the order of the calls. The channel needs
   * no closing: messages get their results even after their connection has closed.
   */
  publish(message: OutgoingMessage, published: Published): void;
  /**
   * Writes a record to a given topic, without routes and ACLs: check the caller's permission first. A failed
   * record does not fail later ones.
   * @param denial fails the record instead, in the order of the calls.
   */
  write(destination: Destination, record: DirectRecord, published: Published, denial?: Failure): void;
  /** The error that `publish` would report for subjects that the caller may not use. A denial is audited. */
  check(subject: Subject, replyTo?: Subject): ClusterError | undefined;
}
