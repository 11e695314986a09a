// Follows the log for sessions that stay offline, and stores their cursors now and then with the
// positions of the messages that matched. A client that returns after weeks then reads only those.

import type { CatalogEntry } from "@varve/api";
import type { BusCursor, BusMessage, BusReader, BusSubscriber, Gateway } from "@varve/gateway";
import { failureOf, type NodeId } from "@varve/model";
import { forEachInSlices, turn } from "@varve/runtime";
import { parseTopicFilter } from "../codec/index.ts";
import { withDeadline } from "../deadline.ts";
import { deliverableOf } from "../mapping/index.ts";
import { copiesOf, isWorthStoring, levelsOf, type Match } from "../session/matching.ts";
import { offlineChange } from "./claim.ts";
import type { SessionStore } from "./session-store.ts";
import {
  clientIdOfKey,
  decodeSession,
  hashOf,
  nextPacketId,
  queueingSubscriptions,
  type StoredDelivery,
  type StoredSession,
} from "./stored-session.ts";
import { offlineCaller } from "./wills.ts";

/** With this many stored, the cursor stays, and the log holds the rest of the queue. */
export const queuedMax = 256;
/** Of the filters that one node follows at a time. Beyond that, sessions take turns of `turnMs`. */
const followedLevelsMax = 250_000;
const turnMs = 600_000;
const writesMax = 100;

class OfflineQueue implements BusSubscriber<Match> {
  readonly isStandIn = true;
  readonly levels: number;
  /** Of the entry that it continues. */
  version: number;
  readonly key: string;
  /** Monotonic. */
  readonly startedAtMs: number;
  readonly #session: StoredSession;
  readonly #reader: BusReader<Match>;
  readonly #copiesPerIdentifier: boolean;
  readonly #deliveries: Map<number, StoredDelivery>;
  #lastPacketId: number;
  #storedCursor: BusCursor;
  #storedAtMs: number;
  #storedCount: number;
  #isClosed = false;

  constructor(gateway: Gateway, { key, version }: CatalogEntry, session: StoredSession, copiesPerIdentifier: boolean) {
    this.key = key;
    this.#copiesPerIdentifier = copiesPerIdentifier;
    this.version = version;
    this.#session = session;
    this.#deliveries = new Map(session.deliveries.map((delivery) => [delivery.packetId, delivery]));
    this.#lastPacketId = session.lastPacketId;
    this.#storedCursor = session.cursor;
    this.#storedCount = session.deliveries.length;
    this.startedAtMs = gateway.ports.clock.monotonicMs();
    this.#storedAtMs = this.startedAtMs;
    const caller = offlineCaller(gateway, session.principal, clientIdOfKey(key));
    this.#reader = gateway.bus.open(caller, this, { from: session.cursor });
    let levels = 0;
    for (const subscription of queueingSubscriptions(session)) {
      const { filter } = parseTopicFilter(subscription.text)!;
      levels += levelsOf(filter);
      this.#reader.add(filter, subscription, subscription.start);
    }
    this.levels = levels;
  }

  deliver(message: BusMessage, matches: readonly Match[]): boolean {
    const deliverable = message.encoded(deliverableOf);
    if (deliverable === null) return true;
    const { position: source } = message;
    const clientId = clientIdOfKey(this.key);
    for (const options of copiesOf(deliverable.message, source, matches, clientId, this.#copiesPerIdentifier)) {
      if (options.qos === 0) continue;
      const packetId = nextPacketId(this.#lastPacketId, this.#deliveries);
      this.#lastPacketId = packetId;
      this.#deliveries.set(packetId, { ...options, packetId, source, isQueued: true });
    }
    return this.#deliveries.size < queuedMax;
  }

  /** The stored cursor stays before the gap, so the session ends when its client returns. */
  skipped(): void {
    this.close();
  }

  /** Stores its progress if that saves enough work, or any at all if `isLast`. One call at a time. */
  async save(store: SessionStore, nowMs: number, logStarts: BusCursor, isLast: boolean): Promise<void> {
    // The log has the messages, so positions only save time.
    if (this.#deliveries.size > this.#storedCount && !store.mirror.isHalfEmpty) return;
    const cursor = this.#reader.cursor();
    const ageMs = isLast ? Number.POSITIVE_INFINITY : nowMs - this.#storedAtMs;
    if (this.#isClosed || !isWorthStoring(this.#storedCursor, cursor, ageMs, logStarts)) return;
    const deliveries = [...this.#deliveries.values()];
    const session = { ...this.#session, cursor, deliveries, lastPacketId: this.#lastPacketId };
    const result = await store.write(offlineChange(this.key, session, this.version)).catch(failureOf);
    if (!("version" in result)) return;
    this.version = result.version;
    this.#storedCursor = cursor;
    this.#storedAtMs = nowMs;
    this.#storedCount = deliveries.length;
  }

  close(): void {
    this.#isClosed = true;
    this.#reader.close();
  }
}

export class OfflineQueues {
  readonly #gateway: Gateway;
  readonly #store: SessionStore;
  /** Entries without an owner that are not known to need nothing. */
  readonly #offline = new Set<string>();
  /** Those that have just become offline, and whether the last `adopt` saw them so. Many return at once. */
  readonly #recent = new Map<string, boolean>();
  readonly #queues = new Map<string, OfflineQueue>();
  readonly #copiesPerIdentifier: boolean;
  #levels = 0;
  /** Whether a session has had to wait for its turn since the last pass began. */
  #isCrowded = false;

  constructor(gateway: Gateway, store: SessionStore, copiesPerIdentifier: boolean) {
    this.#copiesPerIdentifier = copiesPerIdentifier;
    this.#gateway = gateway;
    this.#store = store;
  }

  get isIdle(): boolean {
    return this.#offline.size === 0;
  }

  /** Call it when a key's entry has changed. */
  review(key: string): void {
    const entry = this.#store.mirror.get(key);
    if (entry !== undefined && entry.owner === undefined) {
      if (!this.#offline.has(key)) this.#recent.set(key, false);
      this.#offline.add(key);
    } else {
      this.#offline.delete(key);
      this.#recent.delete(key);
      this.#stop(key);
    }
  }

  /** Starts to follow this node's share of the sessions that have stayed offline since the last call. */
  async adopt(signal: AbortSignal): Promise<void> {
    if (this.#recent.size === 0) return;
    const nodes = await this.#servingNodes(signal);
    const visit = ([key, wasOffline]: [string, boolean]) => {
      if (!wasOffline) return void this.#recent.set(key, true);
      this.#recent.delete(key);
      this.#follow(key, nodes);
    };
    await forEachInSlices(this.#gateway.ports.clock, this.#recent, visit, () => signal.aborted);
  }

  /** Spreads the adopted sessions over the MQTT nodes, and stores their progress. */
  async pass(logStarts: BusCursor, signal: AbortSignal): Promise<void> {
    const { clock } = this.#gateway.ports;
    const nodes = await this.#servingNodes(signal);
    const running: OfflineQueue[] = [];
    this.#isCrowded = false;
    const visit = (key: string) => {
      const queue = this.#recent.has(key) ? undefined : this.#follow(key, nodes);
      if (queue !== undefined) running.push(queue);
    };
    await forEachInSlices(clock, this.#offline, visit, () => signal.aborted);
    // All queues fall due together. In groups, they neither delay other writes nor outrun the mirror's count.
    for (let at = 0; at < running.length && !signal.aborted; at += writesMax) {
      await Promise.all(running.slice(at, at + writesMax).map((queue) => this.#save(queue, logStarts)));
      await turn(clock);
    }
  }

  close(): void {
    for (const key of this.#queues.keys()) this.#stop(key);
  }

  /** Ends the queue's turn if others wait, since a session that is never followed ends with the topic's retention. */
  async #save(queue: OfflineQueue, logStarts: BusCursor): Promise<void> {
    const nowMs = this.#gateway.ports.clock.monotonicMs();
    const isLast = this.#isCrowded && nowMs - queue.startedAtMs >= turnMs;
    await queue.save(this.#store, nowMs, logStarts, isLast);
    if (!isLast || this.#queues.get(queue.key) !== queue) return;
    this.#stop(queue.key);
    // A pass starts the sessions in this order.
    if (this.#offline.delete(queue.key)) this.#offline.add(queue.key);
  }

  #servingNodes(signal: AbortSignal): Promise<readonly NodeId[]> {
    const { clock } = this.#gateway.ports;
    return withDeadline(clock, "calling nodes", signal, (within) => this.#store.servingNodes(within));
  }

  /** Starts or stops the session's queue as needed. @returns it if it was running already. */
  #follow(key: string, nodes: readonly NodeId[]): OfflineQueue | undefined {
    if (nodes[hashOf(key) % nodes.length] !== this.#gateway.nodeId) return void this.#stop(key);
    const entry = this.#store.mirror.get(key)!;
    const queue = this.#queues.get(key);
    if (queue !== undefined && queue.version >= entry.version) return queue;
    this.#stop(key);
    if (this.#levels < followedLevelsMax) this.#start(entry);
    else this.#isCrowded = true;
    return undefined;
  }

  #start(entry: CatalogEntry): void {
    let session: StoredSession | undefined;
    try {
      session = decodeSession(entry);
    } catch (error) {
      failureOf(error);
    }
    if (
      session === undefined ||
      session.deliveries.length >= queuedMax ||
      queueingSubscriptions(session).length === 0
    ) {
      this.#offline.delete(entry.key);
      return;
    }
    const queue = new OfflineQueue(this.#gateway, entry, session, this.#copiesPerIdentifier);
    this.#queues.set(entry.key, queue);
    this.#levels += queue.levels;
  }

  #stop(key: string): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    queue.close();
    this.#queues.delete(key);
    this.#levels -= queue.levels;
  }
}
