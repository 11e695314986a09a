// Caches topic ids, partition leaders and leader epochs. Refreshes on first use, after leader
// errors and when an expired entry is used, but never on a background timer.

import type { Outcome, TopicDescription } from "@varve/api";
import { ClusterError, type TopicId } from "@varve/model";
import { type Clock, type Entropy, withJitter } from "@varve/runtime";
import { isAccessError } from "@varve/transport-grpc";
import { Alarm } from "../../base/retries/alarm.ts";
import { abandonable, withDeadline } from "../../base/retries/deadline.ts";
import { type BrokerCall, type Brokers, isTransient } from "../brokers/brokers.ts";
import { TopicIds } from "./topic-ids.ts";
import { type MissingTopic, mergeTopic, type TopicMetadata } from "./topic-metadata.ts";

/** Beyond this, the least recently refreshed topic is evicted. */
export const topicsMax = 10_000;
const topicsPerLookUpMax = 500;
/** The minimum delay between lookups, which avoids a busy loop during an election. */
const lookupBackoffMs = 100;
/** The delay grows with the caller's waiting time, up to this. */
const lookupBackoffMsMax = 1_000;
const backoffShare = 0.05;

export interface MetadataCacheOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly brokers: Brokers;
  readonly requestTimeoutMs: number;
  readonly metadataMaxAgeMs: number;
  readonly unknownTopicMs: number;
}

/** Called with the topic names after every lookup, including a failed one. */
export type MetadataListener = (names: readonly string[]) => void;

/** The topics collected for the next lookup. */
interface PendingLookup {
  readonly names: Set<string>;
  readonly done: Promise<void>;
  readonly notify: () => void;
  /** The delay after the previous lookup. Jitter spreads out clients that lost the same broker. */
  backoffMs: number;
  readonly jitter: number;
}

export class MetadataCache {
  readonly #options: MetadataCacheOptions;
  readonly #topics = new Map<string, TopicMetadata | MissingTopic>();
  readonly #ids = new TopicIds();
  readonly #listeners = new Set<MetadataListener>();
  readonly #invalidateListeners = new Set<(name: string) => void>();
  readonly #alarm: Alarm;
  #pending: PendingLookup | undefined;
  #isInFlight = false;
  #lastEndMs = Number.NEGATIVE_INFINITY;
  #lastError: unknown;
  /**
   * Brokers that returned nothing new, oldest first. They may be partitioned, so they are tried
   * last.
   */
  readonly #possiblyStale = new Set<string>();

  constructor(options: MetadataCacheOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#schedule());
    // On close, release waiters and cancel the timer.
    options.brokers.signal.addEventListener("abort", () => this.#schedule(), { once: true });
  }

  /** Returns the cached entry, and starts a refresh if it has expired. */
  get(name: string): TopicMetadata | MissingTopic | undefined {
    const topic = this.#topics.get(name);
    if (topic !== undefined) this.refreshIfExpired(topic);
    return topic;
  }

  refreshIfExpired(topic: TopicMetadata | MissingTopic, maxAgeMs: number = this.#options.metadataMaxAgeMs): void {
    const isExpired = this.#options.clock.monotonicMs() - topic.fetchedAtMs > maxAgeMs;
    if (isExpired && topic.kind === "known") void this.refresh(topic.name);
  }

  /**
   * Invalidates a topic that this client changed. The next lookup goes to the broker that took the
   * change.
   */
  invalidate(name: string): void {
    this.#topics.delete(name);
    this.#possiblyStale.clear();
    for (const listener of this.#invalidateListeners) listener(name);
  }

  /** For holders of a copy of a topic's metadata. @returns a function that removes the listener. */
  onInvalidate(listener: (name: string) => void): () => void {
    this.#invalidateListeners.add(listener);
    return () => this.#invalidateListeners.delete(listener);
  }

  /** Records that this client deleted the topic through `address`. Other brokers' responses with its id are stale. */
  deleted(topicId: TopicId, address: string): void {
    this.#ids.deleted(topicId, address, this.#options.clock.monotonicMs());
  }

  /** The error of the last lookup, if it failed. */
  get lastError(): unknown {
    return this.#lastError;
  }

  /** @returns a function that removes the listener. */
  onLookUp(listener: MetadataListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Whether to stop waiting for a missing topic. */
  isGone(topic: MissingTopic): boolean {
    return (
      topic.failure.code !== "UNKNOWN_TOPIC_OR_PARTITION" ||
      topic.fetchedAtMs - topic.sinceMs >= this.#options.unknownTopicMs
    );
  }

  /**
   * Adds the topic to the next lookup. Resolves when that ends, even if it fails.
   * @param waitedMs how long the caller has been waiting. Longer waits poll less often.
   */
  refresh(name: string, waitedMs: number = 0): Promise<void> {
    this.#pending ??= newPendingLookup(this.#options.entropy);
    const pending = this.#pending;
    pending.names.add(name);
    pending.backoffMs = Math.min(pending.backoffMs, Math.max(lookupBackoffMs, waitedMs * backoffShare));
    this.#schedule();
    return pending.done;
  }

  /**
   * Waits until the topic is known.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION after `unknownTopicMs`, or a persistent
   * lookup error; the signal's reason.
   */
  async resolve(name: string, signal?: AbortSignal): Promise<TopicMetadata> {
    const { clock, requestTimeoutMs } = this.#options;
    const sinceMs = clock.monotonicMs();
    for (let lookups = 0; ; lookups += 1) {
      signal?.throwIfAborted();
      const topic = this.get(name);
      if (topic?.kind === "known") return topic;
      if (lookups > 0 && isAccessError(this.#lastError)) throw this.#lastError;
      if (topic?.kind === "missing" && lookups > 0 && this.isGone(topic))
        throw new ClusterError(topic.failure.code, topic.failure.message);
      const waitedMs = clock.monotonicMs() - sinceMs;
      const hasFailed = topic === undefined && lookups > 0 && this.#lastError !== undefined;
      if (hasFailed && (waitedMs >= requestTimeoutMs || !isTransient(this.#lastError))) throw this.#lastError;
      await abandonable(this.refresh(name, waitedMs), signal);
    }
  }

  /** Like `resolve`, but refreshes first to include recently added partitions, or to find a recreated topic. */
  async resolveFresh(name: string, signal?: AbortSignal): Promise<TopicMetadata> {
    if (this.#topics.has(name)) await this.#refreshAndConfirm(name, signal);
    return this.resolve(name, signal);
  }

  /** Like `resolveFresh`, but its first lookup has no backoff. The caller must pace its own retries. */
  async resolveAtOnce(name: string, signal?: AbortSignal): Promise<TopicMetadata> {
    this.#pending ??= newPendingLookup(this.#options.entropy);
    this.#pending.backoffMs = 0;
    await this.#refreshAndConfirm(name, signal);
    return this.resolve(name, signal);
  }

  /** A response with another topic id may be stale, so lookups continue until one confirms or refutes it. */
  async #refreshAndConfirm(name: string, signal: AbortSignal | undefined): Promise<void> {
    const { clock, requestTimeoutMs } = this.#options;
    const sinceMs = clock.monotonicMs();
    for (let waitedMs = 0; waitedMs < requestTimeoutMs; waitedMs = clock.monotonicMs() - sinceMs) {
      await abandonable(this.refresh(name, waitedMs), signal);
      const topic = this.#topics.get(name);
      const claim = topic?.kind === "known" ? topic.contradiction?.claim : undefined;
      if (claim === undefined || claim === "missing") return;
      if (this.#lastError !== undefined && !isTransient(this.#lastError)) throw this.#lastError;
    }
    throw (
      this.#lastError ??
      new ClusterError("REQUEST_TIMED_OUT", `no second broker has confirmed that topic ${name} was recreated`)
    );
  }

  /** Runs one lookup at a time, with a backoff in between. */
  #schedule(): void {
    const { brokers, clock } = this.#options;
    if (this.#isInFlight || this.#pending === undefined) return;
    const atMs = this.#lastEndMs + this.#pending.backoffMs * this.#pending.jitter;
    if (atMs > clock.monotonicMs() && !brokers.signal.aborted) {
      this.#alarm.at(atMs);
      return;
    }
    this.#alarm.cancel();
    this.#isInFlight = true;
    // Batch the topics requested in this event loop turn.
    clock.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    const { names, notify } = this.#pending!;
    this.#pending = undefined;
    const requested = [...names];
    try {
      for (let at = 0; at < requested.length; at += topicsPerLookUpMax)
        await this.#fetch(requested.slice(at, at + topicsPerLookUpMax));
      this.#lastError = undefined;
    } catch (error) {
      this.#lastError = error;
    }
    this.#lastEndMs = this.#options.clock.monotonicMs();
    this.#isInFlight = false;
    for (const listener of [...this.#listeners]) listener(requested);
    notify();
    this.#schedule();
  }

  async #fetch(names: readonly string[]): Promise<void> {
    const { brokers, clock, unknownTopicMs } = this.#options;
    const references = names.map((name) => ({ name }));
    const lookUp: BrokerCall<readonly Outcome<TopicDescription>[]> = async ({ address, admin }, signal) => {
      const [cluster, outcomes] = await Promise.all([
        admin.describeCluster(signal),
        admin.describeTopics(references, signal),
      ]);
      brokers.updateCluster(cluster, address);
      return outcomes;
    };
    const send = (signal: AbortSignal) => brokers.callAny(lookUp, signal, this.#possiblyStale);
    const { address, value } = await withDeadline(
      clock,
      brokers.attemptMsMax,
      "looking up topics",
      brokers.signal,
      send,
    );
    const nowMs = clock.monotonicMs();
    // Must exceed the interval at which a missing topic is polled.
    const missingResetMs = Math.max(unknownTopicMs, 2 * lookupBackoffMsMax);
    const origin = { address, atMs: nowMs, advertised: brokers.advertised };
    let anyChanged = false;
    names.forEach((name, at) => {
      const known = this.#topics.get(name);
      const response = value[at]!;
      const isStale = response.kind === "ok" && this.#ids.isStale(address, response.value.topicId, nowMs);
      if (isStale && known?.kind === "known") return;
      const outcome = isStale ? deletedTopic : response;
      const { hasChanged, topic, isDoubted } = mergeTopic(known, name, outcome, origin, missingResetMs);
      if (isDoubted) brokers.doubt(address);
      if (topic.kind === "known") this.#ids.found(name, topic.topicId, address, nowMs);
      this.#topics.delete(name);
      this.#topics.set(name, topic);
      anyChanged ||= hasChanged;
    });
    if (anyChanged) this.#possiblyStale.clear();
    this.#possiblyStale.delete(address);
    if (!anyChanged) this.#possiblyStale.add(address);
    for (const oldest of this.#topics.keys()) {
      if (this.#topics.size <= topicsMax) break;
      this.#topics.delete(oldest);
    }
  }
}

/** Substituted for a stale response that describes a deleted topic. */
const deletedTopic: Outcome<TopicDescription> = {
  kind: "failed",
  failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "the topic was deleted" },
};

function newPendingLookup(entropy: Entropy): PendingLookup {
  let notify = () => {};
  const done = new Promise<void>((resolve) => {
    notify = resolve;
  });
  return { names: new Set(), done, notify, jitter: withJitter(entropy, 1), backoffMs: lookupBackoffMsMax };
}
