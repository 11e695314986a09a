// Shared subscriptions as a connection sees them.

import type { BusCaller } from "@varve/gateway";
import type { ClusterError } from "@varve/model";
import type { TopicFilter } from "../codec/index.ts";
import type { Deliverable } from "../mapping/index.ts";

/** A message that one member of a shared subscription holds. Only the first call of a method counts. */
export interface SharedDelivery {
  /**
   * Finishes the message. Call it on PUBACK or PUBREC with any reason code, after a send at QoS 0, or to discard
   * the message.
   */
  accept(): void;
  /** Returns the message to the group. */
  release(): void;
}

export interface SharedSubscriber {
  /** How many messages the client can take now: what is left of its Receive Maximum, or 0 if it is behind. */
  credit(): number;
  /**
   * Receives a shared subscription's message. Called only after `credit` has returned more than 0, and never from
   * inside a call to the `SharedMember`.
   */
  deliver(deliverable: Deliverable, delivery: SharedDelivery): void;
  /** Reports that the group has skipped a record whose key is not a valid topic name. */
  skipped(): void;
  /**
   * Reports that this member of a shared subscription gets no more messages, as after a lost permission. The
   * subscriber must close the connection.
   */
  failed(error: ClusterError): void;
}

/** A connection's membership in a shared subscription. */
export interface SharedMember {
  /** The ids of the share groups behind the shared subscription. */
  readonly groupIds: readonly string[];
  /** Asks for more messages. Call it when `credit` may have risen; it is cheap. */
  resume(): void;
  /**
   * Ends the membership because the connection has closed. Returns its unacknowledged messages to the group, also
   * after `leave`.
   * @param keepMs how long the session lasts from now, and the group keeps messages for it.
   */
  detach(keepMs: number): void;
  /**
   * Leaves the group because the client has unsubscribed. Its unacknowledged messages can still be acknowledged
   * until `detach`.
   */
  leave(): void;
}

export interface SharedSubscriptions {
  /**
   * Joins a shared subscription, and resolves once its group gets all later messages. Nothing is delivered before
   * the first `resume`.
   * @param keepMs the session's expiry interval, which may be 0 or Infinity.
   * @throws {ClusterError} if the caller may not read the filter, or the cluster is unavailable; the signal's
   * reason.
   */
  join(
    caller: BusCaller,
    filter: TopicFilter,
    keepMs: number,
    subscriber: SharedSubscriber,
    signal: AbortSignal,
  ): Promise<SharedMember>;
  /** Whether the caller has the permission that `join` needs. A denial is not audited. */
  mayJoin(caller: BusCaller, filter: TopicFilter): boolean;
  /**
   * Returns a counter that rises whenever a share group behind the member's shared subscription loses an
   * unfinished message, other than to compaction.
   * @throws {ClusterError}; the signal's reason.
   */
  lossMark(member: SharedMember, signal: AbortSignal): Promise<number>;
  /** Ends a stored session's membership, as after Clean Start or a failed SUBSCRIBE. A failure is logged. */
  forget(caller: BusCaller, filter: TopicFilter): Promise<void>;
  /** Shuts shared subscriptions down on this node. Call it once all members have detached. */
  close(signal: AbortSignal): Promise<void>;
}
