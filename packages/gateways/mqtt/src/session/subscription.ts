// One subscription of a connected session.

import type { BusCursor, BusSubscription } from "@varve/gateway";
import type { Subject } from "@varve/model";
import type { TopicFilter } from "../codec/index.ts";
import { subscriptionOverheadBytes } from "../limits.ts";
import type { SubscriptionOptions } from "../store/stored-session.ts";

type Writable<Type> = { -readonly [Key in keyof Type]: Type[Key] };

/** A subscription of a connected session. `StoredSubscription` and `FormerSubscription` describe its fields. */
export interface Subscription extends TopicFilter, Writable<SubscriptionOptions> {
  start: BusCursor;
  end: BusCursor | undefined;
  retained: "due" | "sending" | "sent";
  retainedAfter: Subject | undefined;
  /** The version of the latest write of retained messages at the time of SUBACK. Undefined until it is known. */
  retainedVersion: number | undefined;
  retainedBehind: BusCursor | undefined;
  entries: BusSubscription | undefined;
}

export const noCursor: BusCursor = [];

export function subscriptionOf({ text, filter, shareName }: TopicFilter, options: SubscriptionOptions): Subscription {
  const { qos, noLocal, retainAsPublished, identifier } = options;
  // biome-ignore format: keeps the literal compact
  return {
    text, filter, shareName, qos, noLocal, retainAsPublished, identifier, start: noCursor, end: undefined,
    retained: "sent", retainedAfter: undefined, retainedVersion: undefined, retainedBehind: undefined,
    entries: undefined,
  };
}

/**
 * Estimates the stored size of a subscription. A byte of its filter that is not printable ASCII takes up to six
 * bytes in JSON.
 */
export function bytesOf({ text }: TopicFilter): number {
  return subscriptionOverheadBytes + JSON.stringify(text).length + (text.match(/[\x80-\xff]/g)?.length ?? 0);
}
