// Follows the log for one session that is offline, and notes the positions of the messages that match.

import type { CatalogEntry, HeldOffsets } from "@varve/api";
import {
  type BusCursor,
  type BusMessage,
  type BusReader,
  type BusSubscriber,
  type Gateway,
  type RecordPosition,
  type SubjectFilter,
  subscriptionBytes,
} from "@varve/gateway";
import { failureOf } from "@varve/model";
import { parseTopicFilter } from "../codec/index.ts";
import { deliverableOf } from "../mapping/index.ts";
import { copiesOf, hasReached, isWorthStoring, type Match, rewoundTo } from "../session/matching.ts";
import { offlineChange } from "./claim.ts";
import type { SessionStore } from "./session-store.ts";
import {
  clientIdOfKey,
  nextPacketId,
  queueingSubscriptions,
  type StoredDelivery,
  type StoredSession,
} from "./stored-session.ts";
import { unreadOffsets } from "./unread-offsets.ts";
import { offlineCaller } from "./wills.ts";

/**
 * The most waiting messages whose log positions are stored with an offline session. At this limit the session's
 * read position stops advancing, and its further messages are found in the log when the client returns.
 */
export const queuedMax = 256;

/** The estimated heap of one `OfflineQueue`, which reads the log for an offline session. */
const queueBytes = 2_500;
const deliveryBytes = 300;
const storedSubscriptionBytes = 150;

export interface QueueHost {
  readonly gateway: Gateway;
  readonly copiesPerIdentifier: boolean;
  /**
   * Charges more heap to the log reader of an offline session.
   * @returns false if the reader must stop collecting messages.
   */
  grow(bytes: number): boolean;
}

/** A decoded offline session, and the resources that reading the log on its behalf would take. */
export interface Followable {
  readonly entry: CatalogEntry;
  readonly session: StoredSession;
  readonly subscriptions: readonly (readonly [
    filter: SubjectFilter,
    ReturnType<typeof queueingSubscriptions>[number],
  ])[];
  /** The number of levels in the session's filters, plus one for each filter. */
  readonly levels: number;
  /** The estimated heap of a log reader for this offline session. */
  readonly bytes: number;
}

export function followableOf(entry: CatalogEntry, session: StoredSession): Followable {
  const storedCount = session.subscriptions.length + (session.formers?.length ?? 0);
  let bytes =
    queueBytes +
    2 * entry.value.length +
    storedCount * storedSubscriptionBytes +
    session.deliveries.length * deliveryBytes;
  let levels = 0;
  const subscriptions = queueingSubscriptions(session).map((subscription) => {
    const { filter } = parseTopicFilter(subscription.text)!;
    levels += filter.levels.length + 1;
    bytes += subscriptionBytes(filter, 0);
    return [filter, subscription] as const;
  });
  return { entry, session, subscriptions, levels, bytes };
}

/** Returns the Varve topics that must be read for an offline session's subscriptions. */
export function topicsOf({ routes }: Gateway, { subscriptions }: Followable): string[] {
  return [...new Set(["mqtt", ...subscriptions.flatMap(([filter]) => routes.topicsOf("mqtt", filter))])];
}

export class OfflineQueue implements BusSubscriber<Match> {
  readonly isStandIn = true;
  readonly levels: number;
  /** The estimated heap of this offline session's log reader, with the message positions that it has collected. */
  bytes: number;
  /** Whether reading the log for this offline session has stopped for lack of memory. */
  isStarved = false;
  /** Whether the offline session's read progress is stored. False if its last write failed. */
  isSaved = true;
  /** The version of the stored session from which this reader continues. */
  version: number;
  readonly key: string;
  /** The monotonic time at which reading the log for this offline session started. */
  readonly startedAtMs: number;
  /**
   * The monotonic time at which this offline session's read progress was last stored, or else at which reading
   * started.
   */
  storedAtMs: number;
  readonly #session: StoredSession;
  readonly #topics: readonly string[];
  readonly #reader: BusReader<Match>;
  readonly #host: QueueHost;
  readonly #deliveries: Map<number, StoredDelivery>;
  #lastPacketId: number;
  #storedCursor: BusCursor;
  #storedCount: number;
  /**
   * Whether `queuedMax` messages were found for the offline session and stored with it, so that no more reading is
   * needed.
   */
  #isComplete = false;
  #isClosed = false;

  constructor(host: QueueHost, followable: Followable) {
    const { gateway } = host;
    const { entry, session, subscriptions, levels, bytes } = followable;
    const { key, version } = entry;
    this.key = key;
    this.#topics = topicsOf(gateway, followable);
    this.#host = host;
    this.levels = levels;
    this.bytes = bytes;
    this.version = version;
    this.#session = session;
    this.#deliveries = new Map(session.deliveries.map((delivery) => [delivery.packetId, delivery]));
    this.#lastPacketId = session.lastPacketId;
    this.#storedCursor = session.cursor;
    this.#storedCount = session.deliveries.length;
    this.startedAtMs = gateway.ports.clock.monotonicMs();
    this.storedAtMs = this.startedAtMs;
    const caller = offlineCaller(gateway, session.principal, clientIdOfKey(key));
    this.#reader = gateway.bus.open(caller, this, { from: session.cursor });
    for (const [filter, subscription] of subscriptions) this.#reader.add(filter, subscription, subscription.start);
  }

  deliver(message: BusMessage, matches: readonly Match[]): boolean {
    const deliverable = message.encoded(deliverableOf);
    if (deliverable === null) return true;
    const { position: source } = message;
    const clientId = clientIdOfKey(this.key);
    for (const options of copiesOf(deliverable.message, source, matches, clientId, this.#host.copiesPerIdentifier)) {
      if (options.qos === 0) continue;
      const packetId = nextPacketId(this.#lastPacketId, this.#deliveries);
      this.#lastPacketId = packetId;
      this.#deliveries.set(packetId, { ...options, packetId, source, isQueued: true });
      this.bytes += deliveryBytes;
      if (!this.#host.grow(deliveryBytes)) this.isStarved = true;
    }
    return !this.isStarved && this.#deliveries.size < queuedMax;
  }

  /** Whether the reader waits for its user's fetch quota, or has found all the messages that a session can store. */
  get isWaiting(): boolean {
    return this.#reader.isWaiting && !this.isStarved;
  }

  /** Whether the log has been read up to these offsets for the offline session, or reading has stopped for good. */
  hasFinished(ends: BusCursor): boolean {
    return this.#isClosed || this.#deliveries.size >= queuedMax || hasReached(this.#reader.cursor(), ends);
  }

  /**
   * Returns the offsets from which a later reader would continue for this offline session, and which retention
   * must keep. Empty if no more reading will be done for it.
   */
  unread(): HeldOffsets {
    if (this.#isClosed || this.#isComplete) return new Map();
    const deliveries = [...this.#deliveries.values()];
    return unreadOffsets(this.#host.gateway, this.#topics, { cursor: this.#storedCursor, deliveries });
  }

  /**
   * Handles records that were deleted unread. The stored cursor stays before the gap, so the session ends when its
   * client returns.
   */
  skipped(): void {
    this.close();
  }

  /**
   * Stores the offline session's read position and the messages found so far. It writes only if the progress is
   * large enough, or with `isUrgent` if there is any. Only one call may run at a time.
   */
  async save(store: SessionStore, nowMs: number, logStarts: BusCursor, isUrgent: boolean): Promise<void> {
    const deliveries = [...this.#deliveries.values()];
    // The log has the messages, so positions only save time. Without them, the cursor stops at the first one.
    const omitted = store.mirror.isHalfEmpty ? [] : deliveries.splice(this.#storedCount);
    const cursor = rewoundTo(
      this.#reader.cursor(),
      omitted.map(({ source }) => source as RecordPosition),
    );
    const isFull = this.#deliveries.size >= queuedMax;
    const ageMs = isUrgent || isFull ? Number.POSITIVE_INFINITY : nowMs - this.storedAtMs;
    if (this.#isClosed || !isWorthStoring(this.#storedCursor, cursor, ageMs, logStarts)) {
      this.#isComplete = isFull;
      return;
    }
    const session = { ...this.#session, cursor, deliveries, lastPacketId: this.#lastPacketId };
    const result = await store.write(offlineChange(this.key, session, this.version)).catch(failureOf);
    this.isSaved = "version" in result;
    if (!("version" in result)) return;
    this.version = result.version;
    this.#storedCursor = cursor;
    this.storedAtMs = nowMs;
    this.#isComplete = isFull;
    this.#storedCount = deliveries.length;
  }

  close(): void {
    this.#isClosed = true;
    this.#reader.close();
  }
}
