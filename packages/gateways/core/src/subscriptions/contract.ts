// What a protocol gives to a subscription, and what it gets from it.

import type { LogPlace } from "@varve/model";
import type { Session } from "@varve/security";
import type { GapReason, SharedRecord } from "./chunk.ts";

export interface Subscriber extends Pick<Session<unknown>, "principal" | "permissions" | "fetchQuota"> {
  /**
   * The user or address that the subscription is charged to, from `holderOf`. Set it if you know the address,
   * which the principal lacks while access control is off.
   */
  readonly holder?: string;
}

export interface SubscriptionQuery {
  /** The topics to subscribe to: names, and patterns in which `*` matches any characters. */
  readonly topics: readonly string[];
  /**
   * Where to start. "latest" delivers only new records. `offsets` needs one named topic, and selects its
   * partitions.
   */
  readonly start: LogPlace | { readonly offsets: ReadonlyMap<number, number> };
  /** The partitions to read, if there is one named topic. By default all, including those that are added later. */
  readonly partitions?: readonly number[] | undefined;
  /**
   * A cursor to resume from, taken from an event of a subscription to the same topics on any node. Replaces
   * `start` and `partitions`.
   */
  readonly cursor?: string | undefined;
  /** Selects the records with exactly this key. */
  readonly key?: Uint8Array | undefined;
  /** A CEL expression that selects records. A record that it cannot evaluate does not match. */
  readonly filter?: string | undefined;
  /** Whether the encoders get the decoded form of keys and values that have a registered schema. */
  readonly decode?: boolean | undefined;
  /** The most records to deliver per second. When more arrive, the subscription skips to the newest. */
  readonly sample?: number | undefined;
}

/** Committed records of one partition, in order. */
export interface RecordsEvent {
  readonly kind: "records";
  readonly records: readonly SharedRecord[];
  /** The cursor that resumes after one of the records. Valid only during `send`. */
  cursorAfter(record: SharedRecord): string;
}

/** Tells a subscriber that the offsets from `from` up to but excluding `to` are left out. */
export interface GapEvent {
  readonly kind: "gap";
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly reason: GapReason;
}

/**
 * Tells a subscriber of a change to a topic that matches its pattern. The loss of a named topic ends the
 * subscription instead.
 */
export interface TopicEvent {
  readonly kind: "topic";
  readonly topic: string;
  readonly change: "added" | "deleted" | "denied";
}

/**
 * An event of a subscription. "position" is sent first, as a keepalive, and to report progress past filtered
 * records.
 */
export type StreamEvent = { readonly kind: "position" } | RecordsEvent | GapEvent | TopicEvent;

/**
 * The receiver of a subscription's events. Call `Subscription.resume` when `isWritable` becomes true or `credit`
 * rises from 0.
 */
export interface StreamSink {
  /** Whether the client's connection can take more. While false, no event is sent. */
  readonly isWritable: boolean;
  /** The most records that the next event may hold. May be Infinity. */
  readonly credit: number;
  /**
   * Sends an event to the client.
   * @param cursor resumes after this event.
   */
  send(event: StreamEvent, cursor: string): void;
  /**
   * Reports the end of the subscription, with a `ClusterError` or its signal's reason. Called once, after all
   * events.
   */
  end(error: unknown): void;
}
