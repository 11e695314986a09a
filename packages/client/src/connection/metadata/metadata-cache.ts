// Caches topic ids, partition leaders and leader epochs. Refreshes on first use, after leader
// errors and when an expired entry is used. Only topics that a reader watches are polled.

import type { DeletedTopic, Outcome, TopicDescription, TopicOutcome, TopicSummary } from "@varve/api";
import { ClusterError, type TopicId } from "@varve/model";
import { type Clock, type Entropy, untilAborted } from "@varve/runtime";
import { isAccessError } from "@varve/transport-grpc";
import { Alarm } from "../../base/retries/alarm.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import { type BrokerCall, type Brokers, isTransient } from "../brokers/brokers.ts";
import { type LookupResult, LookupScheduler, lookupBackoffMsMax } from "./lookup-scheduler.ts";
import { setRecent } from "./recent-entries.ts";
import { type Claim, type Origin, TopicIds } from "./topic-ids.ts";
import { type MissingTopic, mergeTopic, type TopicMetadata } from "./topic-metadata.ts";

const topicsPerLookUpMax = 500;
/** How often a reader looks for new partitions. */
export const watchIntervalMs = 3_000;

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

export class MetadataCache {
  readonly #options: MetadataCacheOptions;
  readonly #topics = new Map<string, TopicMetadata | MissingTopic>();
  readonly #ids = new TopicIds();
  readonly #listeners = new Set<MetadataListener>();
  readonly #invalidateListeners = new Set<(name: string) => void>();
  readonly #lookups: LookupScheduler;
  readonly #watches = new Set<{ readonly names: readonly string[] }>();
  readonly #watchAlarm: Alarm;
  #lastError: unknown;
  /**
   * The addresses of the brokers whose last metadata response had nothing new, oldest first. They may be
   * partitioned from the cluster, so they are tried last.
   */
  readonly #possiblyStale = new Set<string>();

  constructor(options: MetadataCacheOptions) {
    this.#options = options;
    this.#watchAlarm = new Alarm(options.clock, () => this.#refreshWatched());
    this.#lookups = new LookupScheduler(options.clock, options.entropy, options.brokers.signal, {
      lookUp: (names) => this.#lookUp(names),
      ended: (names) => {
        for (const listener of [...this.#listeners]) listener(names);
      },
    });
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
   * Looks up these topics every few seconds, in one request with all other watched topics. A reader needs this to
   * learn of new partitions, since no response about the old ones mentions them.
   * @returns a function that ends the watch.
   */
  watch(names: readonly string[]): () => void {
    const watch = { names };
    this.#watches.add(watch);
    this.#armWatchAlarm();
    return () => {
      this.#watches.delete(watch);
      if (this.#watches.size === 0) this.#watchAlarm.cancel();
    };
  }

  #armWatchAlarm(): void {
    const { clock, metadataMaxAgeMs } = this.#options;
    this.#watchAlarm.at(clock.monotonicMs() + Math.min(watchIntervalMs, metadataMaxAgeMs));
  }

  #refreshWatched(): void {
    for (const { names } of this.#watches) for (const name of names) void this.refresh(name);
    this.#armWatchAlarm();
  }

  /**
   * Drops the cached metadata of a topic that this client has changed. The next lookup goes to the broker that
   * accepted the change.
   */
  invalidate(name: string): void {
    this.#topics.delete(name);
    this.#possiblyStale.clear();
    for (const listener of this.#invalidateListeners) listener(name);
  }

  /**
   * Calls `listener` when a topic's cached metadata is invalidated, for holders of a copy.
   * @returns a function that removes the listener.
   */
  onInvalidate(listener: (name: string) => void): () => void {
    this.#invalidateListeners.add(listener);
    return () => this.#invalidateListeners.delete(listener);
  }

  /** Records the result of this client's creation of a topic, so that older responses are ignored. */
  created(outcome: TopicOutcome<TopicSummary>): void {
    if (outcome.kind !== "ok") return;
    const origin = this.#originOf(outcome);
    if (origin !== undefined) this.#ids.accepts(outcome.value.name, outcome.value.topicId, origin);
    this.#lookups.resetBackoff(outcome.value.name);
  }

  /**
   * Records that this client has deleted a topic, or found it deleted, so that older responses are ignored.
   */
  deleted(topicId: TopicId, outcome: TopicOutcome<DeletedTopic>): void {
    const name = outcome.kind === "ok" ? outcome.value.name : undefined;
    const origin = this.#originOf(outcome);
    if (origin !== undefined) this.#ids.deleted(name, topicId, origin);
  }

  /** The error of the client's last metadata request. Undefined if that request succeeded. */
  get lastError(): unknown {
    return this.#lastError;
  }

  /**
   * Calls `listener` after every metadata lookup.
   * @returns a function that removes the listener.
   */
  onLookUp(listener: MetadataListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Whether a topic that lookups do not find should be reported as an error now: it has been missing for
   * `unknownTopicMs`, or the lookup failed for another reason, such as a denied permission.
   */
  isGone(topic: MissingTopic): boolean {
    return (
      topic.failure.code !== "UNKNOWN_TOPIC_OR_PARTITION" ||
      topic.fetchedAtMs - topic.sinceMs >= this.#options.unknownTopicMs
    );
  }

  /**
   * Looks up a topic, together with all others that are due. Resolves when that request ends, even if it fails.
   * Safe to call in a loop: it backs off unless the topic's previous lookup found a change.
   * @param waitedMs how long the caller has been waiting. Longer waits poll less often.
   */
  refresh(name: string, waitedMs: number = 0): Promise<void> {
    return this.#lookups.request(name, "poll", waitedMs);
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
      await untilAborted(this.refresh(name, waitedMs), signal);
    }
  }

  /**
   * Returns a topic's metadata once it is known, and refreshes a cached entry first, to notice added partitions or
   * a recreated topic. It backs off only if the topic's previous lookup failed or did not find it.
   */
  async resolveFresh(name: string, signal?: AbortSignal): Promise<TopicMetadata> {
    if (this.#topics.has(name)) await untilAborted(this.#lookups.request(name, "fresh", 0), signal);
    return this.resolve(name, signal);
  }

  /** Like `resolveFresh`, but does not back off after a failed lookup either. The caller must pace its own retries. */
  async resolveAtOnce(name: string, signal?: AbortSignal): Promise<TopicMetadata> {
    await untilAborted(this.#lookups.request(name, "at-once", 0), signal);
    return this.resolve(name, signal);
  }

  async #lookUp(names: readonly string[]): Promise<ReadonlyMap<string, LookupResult>> {
    const results = new Map<string, LookupResult>();
    try {
      for (let at = 0; at < names.length; at += topicsPerLookUpMax)
        await this.#fetch(names.slice(at, at + topicsPerLookUpMax), results);
      this.#lastError = undefined;
    } catch (error) {
      this.#lastError = error;
    }
    return results;
  }

  async #fetch(names: readonly string[], results: Map<string, LookupResult>): Promise<void> {
    const { brokers, clock } = this.#options;
    const sentAtMs = clock.monotonicMs();
    const references = names.map((name) => ({ name }));
    const lookUp: BrokerCall<readonly TopicOutcome<TopicDescription>[]> = async ({ address, admin }, signal) => {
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
    let anyChanged = false;
    names.forEach((name, at) => {
      const response = value[at]!;
      const wasCached = this.#topics.has(name);
      const hasChanged = this.#merge(name, response, address, sentAtMs);
      anyChanged ||= hasChanged;
      if (this.#topics.get(name)?.kind !== "known") return;
      results.set(name, !hasChanged ? "unchanged" : wasCached ? "changed" : "loaded");
    });
    if (anyChanged) this.#possiblyStale.clear();
    this.#possiblyStale.delete(address);
    if (!anyChanged) this.#possiblyStale.add(address);
  }

  /**
   * Merges a broker's response about a topic into the cache.
   * @returns whether the topic's entry has changed.
   * @throws {ClusterError} UNSUPPORTED_VERSION if the response has no metadata version.
   */
  #merge(name: string, response: TopicOutcome<TopicDescription>, address: string, sentAtMs: number): boolean {
    const { brokers, clock, unknownTopicMs } = this.#options;
    const known = this.#topics.get(name);
    const claim = claimOf(response);
    const origin = this.#originOf(response, sentAtMs);
    if (claim !== undefined && origin === undefined)
      throw new ClusterError(
        "UNSUPPORTED_VERSION",
        `${address} runs a release before 0.5.0, which this client does not support; upgrade every node to 0.5.0 or later, and unset feature.level.max`,
      );
    const isStale = claim !== undefined && !this.#ids.accepts(name, claim, origin!);
    if (isStale) brokers.doubt(address);
    if (isStale && known?.kind === "known") return false;
    // Must exceed the interval at which a missing topic is polled.
    const missingResetMs = Math.max(unknownTopicMs, 2 * lookupBackoffMsMax);
    const outcome = isStale && response.kind === "ok" ? deletedTopic : response;
    const { hasChanged, topic } = mergeTopic(known, name, outcome, clock.monotonicMs(), missingResetMs);
    setRecent(this.#topics, name, topic);
    return hasChanged;
  }

  /**
   * Collects what is needed to judge whether a metadata response is stale. Undefined if it has no metadata version.
   * @param sentAtMs when the request was sent. By default, it counts as sent before any other response arrived.
   */
  #originOf(
    { metadataVersion: version }: TopicOutcome<unknown>,
    sentAtMs = Number.NEGATIVE_INFINITY,
  ): Origin | undefined {
    return version && { version, atMs: this.#options.clock.monotonicMs(), sentAtMs };
  }
}

/**
 * Extracts what a response says about a topic name: its id, or "missing". Undefined for an error that says nothing
 * about the topic's existence.
 */
function claimOf(response: Outcome<TopicDescription>): Claim | undefined {
  if (response.kind === "ok") return response.value.topicId;
  return response.failure.code === "UNKNOWN_TOPIC_OR_PARTITION" ? "missing" : undefined;
}

/** The failure that replaces a stale response which describes a deleted topic. */
const deletedTopic: Outcome<TopicDescription> = {
  kind: "failed",
  failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "the topic was deleted" },
};
