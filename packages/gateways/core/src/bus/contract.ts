// The types through which a protocol uses the subject bus, which delivers records to subscribers by their subject.

import type { ConsumerRecord, TopicId } from "@varve/client";
import type { ProtocolName, Subject } from "@varve/model";
import type { Session } from "@varve/security";

/** A logged-in client connection, on whose behalf a gateway publishes, subscribes or consumes. */
export interface BusCaller {
  readonly protocol: ProtocolName;
  readonly session: Pick<Session<unknown>, "principal" | "permissions" | "quotasOf">;
  /** The client id, for ACLs with `${clientId}` and for quotas. Empty if the protocol has none. */
  readonly clientId: string;
}

export interface RecordPosition {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
  readonly offset: number;
}

/**
 * A subscriber's read position: an offset for each partition of the topics that it reads. It is plain JSON, so a
 * session can store it.
 */
export type BusCursor = readonly { readonly topicId: TopicId; readonly offsets: readonly number[] }[];

/**
 * A record presented as a message of one publish/subscribe protocol, such as MQTT or NATS. All subscribers of that
 * protocol on this node share the object.
 */
export interface BusMessage {
  /**
   * The message's subject, with the protocol's separator. Any producer can write it, so check that the protocol
   * can carry it.
   */
  readonly subject: Subject;
  /** The record's key: the subject with the topic's own separator, as ACLs name it. */
  readonly key: Subject | undefined;
  /** The subject for replies, with the protocol's separator. */
  readonly replyTo: Subject | undefined;
  readonly position: RecordPosition;
  /** The underlying record. Its fields are views of a cached batch, so copy what you keep. */
  readonly record: ConsumerRecord;
  /**
   * Returns the message in a wire format.
   * @param encoder runs once for all subscribers that pass the same function.
   */
  encoded<Encoded>(encoder: (message: BusMessage) => Encoded): Encoded;
}

export interface BusSubscriber<Value> {
  /**
   * Whether the subscriber reads on behalf of a disconnected client. Records that it misses are neither counted
   * nor logged.
   */
  readonly isStandIn?: boolean;
  /**
   * Passes a message to the subscriber. Called once per message, in log order for each partition, and never from
   * inside a call to the `BusReader`.
   * @param matches the values of the subscriptions that match. Valid only during the call.
   * @returns false to get no further message until `resume`. None is lost meanwhile.
   */
  deliver(message: BusMessage, matches: readonly Value[]): boolean;
  /**
   * Tells the subscriber that it has missed the offsets from `from` up to `to`, which can no longer be read. The
   * loss is already counted in metrics and logged.
   */
  skipped?(from: RecordPosition, to: number): void;
}
