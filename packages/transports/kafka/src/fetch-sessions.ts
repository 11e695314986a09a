// The fetch sessions of one listener (KIP-227). A session remembers a consumer's partitions, so that
// requests and responses name only those that changed. A client without one sends full fetches.

import type { ErrorCode, Steps } from "@varve/model";
import type { Clock, Counter, Entropy, MemoryGate, Metrics } from "@varve/runtime";
import {
  connectionFetchSessionsMax,
  fetchSessionIdleMs,
  fetchSessionSizeMax,
  fetchSessionsMax,
  fetchSessionUserShare,
} from "./limits.ts";
import type { Fetch } from "./schemas/index.ts";
import { StepCounter } from "./steps.ts";
import type { Request } from "./wire/schema.ts";

type FetchRequest = Request<typeof Fetch>;

/** A partition's offsets, as a response reports them. */
export interface ReportedOffsets {
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
}

export interface FetchedPartition {
  readonly partition: number;
  readonly fetchOffset: number;
  readonly partitionMaxBytes: number;
  readonly currentLeaderEpoch: number;
  /** What the session's client was last told. Undefined at first, and after an error. */
  reported?: ReportedOffsets | undefined;
}

export interface FetchedTopic extends Pick<FetchRequest["topics"][number], "topic" | "topicId"> {
  readonly partitions: { values(): Iterable<FetchedPartition> };
}

interface CachedTopic extends FetchedTopic {
  readonly partitions: Map<number, FetchedPartition>;
}

/** The sender of a request. */
export interface SessionClient {
  readonly user: string;
  readonly usesTopicIds: boolean;
  readonly connectionClosed: AbortSignal;
}

interface Usage {
  sessions: number;
  size: number;
}

const heapBytesOf = { session: 600, partition: 200 };
const epochMax = 2 ** 31 - 1;

export class FetchSession {
  readonly id: number;
  client: SessionClient;
  nextEpoch = 1;
  lastUsedMs = 0;
  /**
   * Whether a request is using the session, from `open` or `resume` until `release`. No other may then change its
   * partitions.
   */
  isBusy = true;
  /** The session's size as it was last added to the cache's total. */
  countedSize = 0;
  #size = 0;
  /** The session's topics, by name or by id. A name is resolved at each fetch, so it follows a recreated topic. */
  readonly #topics = new Map<string, CachedTopic>();

  constructor(id: number, client: SessionClient) {
    this.id = id;
    this.client = client;
  }

  /** The session's memory, in units of one partition. */
  get size(): number {
    return this.#size;
  }

  topics(): Iterable<FetchedTopic> {
    return this.#topics.values();
  }

  /** Adds or updates the request's partitions, then removes those that it forgets. */
  *update({ topics, forgottenTopicsData }: Pick<FetchRequest, "topics" | "forgottenTopicsData">): Steps<void> {
    const steps = new StepCounter();
    for (const { topic, topicId, partitions } of topics) {
      if (steps.isDue()) yield;
      if (partitions.length === 0) continue;
      const cached = this.#topicFor(topic, topicId).partitions;
      for (const { partition, fetchOffset, partitionMaxBytes, currentLeaderEpoch } of partitions) {
        if (steps.isDue()) yield;
        const before = cached.get(partition);
        if (before === undefined) this.#size += 1;
        const reported = before?.reported;
        cached.set(partition, { partition, fetchOffset, partitionMaxBytes, currentLeaderEpoch, reported });
      }
    }
    for (const { topic, topicId, partitions } of forgottenTopicsData) {
      if (steps.isDue()) yield;
      const key = this.client.usesTopicIds ? topicId : topic;
      const cached = this.#topics.get(key)?.partitions;
      if (cached === undefined) continue;
      for (const partition of partitions) {
        if (steps.isDue()) yield;
        if (cached.delete(partition)) this.#size -= 1;
      }
      if (cached.size > 0) continue;
      this.#topics.delete(key);
      this.#size -= topicSize(key);
    }
  }

  #topicFor(topic: string, topicId: CachedTopic["topicId"]): CachedTopic {
    const key = this.client.usesTopicIds ? topicId : topic;
    let cached = this.#topics.get(key);
    if (cached === undefined) {
      cached = { topic, topicId, partitions: new Map() };
      this.#topics.set(key, cached);
      this.#size += topicSize(key);
    }
    return cached;
  }
}

export class FetchSessions {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #entropy: Entropy;
  /** The fetch sessions by id, least recently used first. */
  readonly #sessions = new Map<number, FetchSession>();
  readonly #usageByUser = new Map<string, Usage>();
  readonly #idsByConnection = new WeakMap<AbortSignal, readonly number[]>();
  readonly #declined: Counter;
  readonly #evicted: Counter;
  readonly #memory: MemoryGate | undefined;
  #size = 0;

  constructor(clock: Pick<Clock, "monotonicMs">, entropy: Entropy, metrics: Metrics, memory?: MemoryGate) {
    this.#memory = memory;
    this.#clock = clock;
    this.#entropy = entropy;
    metrics.gauge({ name: "varve_kafka_fetch_sessions", help: "Cached fetch sessions." }, () => this.#sessions.size);
    metrics.gauge(
      { name: "varve_kafka_fetch_session_entries", help: "Size of all fetch sessions, in partitions and topics." },
      () => this.#size,
    );
    this.#declined = metrics.counter({
      name: "varve_kafka_fetch_sessions_declined_total",
      help: "Fetches that got no session because the cache was full.",
    });
    this.#evicted = metrics.counter({
      name: "varve_kafka_fetch_sessions_evicted_total",
      help: "Fetch sessions removed to keep the cache within its limits.",
    });
  }

  get heapBytes(): number {
    return this.#sessions.size * heapBytesOf.session + this.#size * heapBytesOf.partition;
  }

  /**
   * Opens a fetch session.
   * @param size the least that it will hold.
   * @returns a busy, empty session; undefined if the cache is full.
   */
  open(client: SessionClient, size: number): FetchSession | undefined {
    const siblings = this.#openedOn(client.connectionClosed);
    if (siblings.length >= connectionFetchSessionsMax) this.#evict(siblings.shift()!);
    if (!this.#makeSpace(client.user, 1, size)) return void this.#declined.add(1);
    let id = 0;
    while (id === 0 || this.#sessions.has(id)) id = this.#entropy.u32() >>> 1;
    const session = new FetchSession(id, client);
    this.#idsByConnection.set(client.connectionClosed, [...siblings.map((sibling) => sibling.id), id]);
    this.#count(session, 1, 0);
    this.#touch(session);
    return session;
  }

  /**
   * Continues a fetch session.
   * @returns the session, now busy, or the error for the response. Another user's session is not found.
   */
  resume(id: number, epoch: number, client: SessionClient): FetchSession | ErrorCode {
    const session = this.#sessions.get(id);
    if (session?.client.user !== client.user) return "FETCH_SESSION_ID_NOT_FOUND";
    if (session.isBusy || session.nextEpoch !== epoch) return "INVALID_FETCH_SESSION_EPOCH";
    if (session.client.usesTopicIds !== client.usesTopicIds) return "FETCH_SESSION_TOPIC_ID_ERROR";
    session.client = client;
    session.nextEpoch = epoch === epochMax ? 1 : epoch + 1;
    session.isBusy = true;
    this.#touch(session);
    return session;
  }

  /** Counts the session's size after an update. Removes it if it is empty or no longer fits. */
  resize(session: FetchSession): void {
    if (!this.#has(session)) return;
    const growth = session.size - session.countedSize;
    if (session.size === 0) this.#remove(session);
    else if (growth <= 0 || this.#makeSpace(session.client.user, 0, growth)) this.#count(session, 0, growth);
    else this.#evict(session);
  }

  /**
   * Marks a fetch session as no longer busy, at the end of a request.
   * @returns the session id for the response. 0 tells the client that the session is gone.
   */
  release(session: FetchSession): number {
    session.isBusy = false;
    if (!this.#has(session)) return 0;
    this.#touch(session);
    return session.id;
  }

  /** Closes a fetch session, unless it is unknown or belongs to another user. */
  close(id: number, user: string): void {
    const session = this.#sessions.get(id);
    if (session?.client.user === user) this.#remove(session);
  }

  /** Removes the sessions whose last connection has closed. Clients open a new one when they reconnect. */
  removeAbandoned(): void {
    for (const session of this.#sessions.values()) if (session.client.connectionClosed.aborted) this.#remove(session);
  }

  /** The sessions that the connection has opened and still uses, least recently used first. */
  #openedOn(connectionClosed: AbortSignal): FetchSession[] {
    return (this.#idsByConnection.get(connectionClosed) ?? [])
      .flatMap((id) => this.#sessions.get(id) ?? [])
      .filter(({ client }) => client.connectionClosed === connectionClosed)
      .sort((one, other) => one.lastUsedMs - other.lastUsedMs);
  }

  /**
   * Makes space in the cache by evicting idle sessions. If others were evicted too, more clients than fit would
   * evict each other in turn.
   */
  #makeSpace(user: string, sessions: number, size: number): boolean {
    const idleSinceMs = this.#clock.monotonicMs() - fetchSessionIdleMs;
    for (const oldest of this.#sessions.values()) {
      if (oldest.isBusy || oldest.lastUsedMs > idleSinceMs || this.#fits(user, sessions, size)) break;
      this.#evict(oldest);
    }
    return this.#fits(user, sessions, size);
  }

  #fits(user: string, sessions: number, size: number): boolean {
    const own = this.#usageByUser.get(user);
    return (
      !this.#memory?.wouldReject("new") &&
      this.#sessions.size + sessions <= fetchSessionsMax &&
      this.#size + size <= fetchSessionSizeMax &&
      (own?.sessions ?? 0) + sessions <= fetchSessionsMax * fetchSessionUserShare &&
      (own?.size ?? 0) + size <= fetchSessionSizeMax * fetchSessionUserShare
    );
  }

  #has(session: FetchSession): boolean {
    return this.#sessions.get(session.id) === session;
  }

  #touch(session: FetchSession): void {
    session.lastUsedMs = this.#clock.monotonicMs();
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
  }

  #evict(session: FetchSession): void {
    this.#evicted.add(1);
    this.#remove(session);
  }

  #remove(session: FetchSession): void {
    this.#sessions.delete(session.id);
    this.#count(session, -1, -session.countedSize);
  }

  #count(session: FetchSession, sessions: number, size: number): void {
    const { user } = session.client;
    const usage = this.#usageByUser.get(user) ?? { sessions: 0, size: 0 };
    usage.sessions += sessions;
    usage.size += size;
    session.countedSize += size;
    this.#size += size;
    if (usage.sessions === 0) this.#usageByUser.delete(user);
    else this.#usageByUser.set(user, usage);
  }
}

/** The size that a topic counts as in a fetch session. The client chooses the name, so a long one counts for more. */
function topicSize(key: string): number {
  return 2 + Math.floor(key.length / 64);
}
