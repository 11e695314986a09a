// What the client knows of topics: their ids, partitions, and who leads each in which epoch. It is looked up when it is first needed, while
// somebody's leader is in trouble, and when it has aged; never in the background.

import type { Outcome, TopicDescription } from "@varve/api";
import { ClusterError, type TopicId } from "@varve/model";
import type { Clock, Entropy } from "@varve/runtime";
import { Alarm } from "./alarm.ts";
import { spread } from "./backoff.ts";
import { type BrokerCall, type Brokers, mayPass } from "./brokers.ts";
import { abandonable, withDeadline } from "./deadline.ts";
import { TopicIds } from "./topic-ids.ts";
import { learn, type MissingTopic, type TopicMetadata } from "./topic-metadata.ts";

/** Topics that are remembered; the one looked up longest ago is forgotten first. */
export const topicsMax = 10_000;
/** Topics in one request. */
export const topicsPerLookUpMax = 500;
/** Between the end of a look-up and the next one: a cluster that is electing is not asked in a loop. */
export const lookUpPauseMs = 100;
/** The same for those who have waited for long: a twentieth of their wait, and no more than this. */
export const lookUpPauseMsMax = 1_000;
const pauseShare = 0.05;

export interface MetadataCacheOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly brokers: Brokers;
  readonly requestTimeoutMs: number;
  readonly metadataMaxAgeMs: number;
  readonly unknownTopicMs: number;
}

/** Told after every look-up, also after one that failed, which names it was for. */
export type MetadataListener = (names: readonly string[]) => void;

/** The names that the next look-up is for, and those who wait for it. */
interface Wanted {
  readonly names: Set<string>;
  readonly done: Promise<void>;
  readonly tell: () => void;
  /** Since the end of the look-up before it; many clients that lost the same broker do not ask in step. */
  pauseMs: number;
  readonly spread: number;
}

export class MetadataCache {
  readonly #options: MetadataCacheOptions;
  readonly #topics = new Map<string, TopicMetadata | MissingTopic>();
  readonly #ids = new TopicIds();
  readonly #listeners = new Set<MetadataListener>();
  readonly #forgetListeners = new Set<(name: string) => void>();
  readonly #alarm: Alarm;
  #wanted: Wanted | undefined;
  #isAsking = false;
  #lastEndMs = Number.NEGATIVE_INFINITY;
  #lastError: unknown;
  /** Who had nothing new to say since the last news, the latest at the end: others are asked first, since these may be cut off. */
  readonly #uninformed = new Set<string>();

  constructor(options: MetadataCacheOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#plan());
    // Whoever waits is told, and no timer is left behind.
    options.brokers.signal.addEventListener("abort", () => this.#plan(), { once: true });
  }

  /** What is known now. An aged answer is given too, and looked up again behind it. */
  get(name: string): TopicMetadata | MissingTopic | undefined {
    const topic = this.#topics.get(name);
    if (topic !== undefined) this.used(topic);
    return topic;
  }

  /** Somebody relies on what is known of the topic: it is looked up again when it has aged. @param maxAgeMs less for who has his doubts. */
  used(topic: TopicMetadata | MissingTopic, maxAgeMs: number = this.#options.metadataMaxAgeMs): void {
    const isAged = this.#options.clock.monotonicMs() - topic.askedAtMs > maxAgeMs;
    if (isAged && topic.kind === "known") void this.refresh(topic.name);
  }

  /** Something was changed by this client: the next use looks it up, where the change was made. */
  forget(name: string): void {
    this.#topics.delete(name);
    this.#uninformed.clear();
    for (const listener of this.#forgetListeners) listener(name);
  }

  /** For holders of a copy of a topic's metadata. @returns a function that removes the listener. */
  onForget(listener: (name: string) => void): () => void {
    this.#forgetListeners.add(listener);
    return () => this.#forgetListeners.delete(listener);
  }

  /** This client has deleted the topic: whoever names its id from now on is behind. */
  deleted(topicId: TopicId): void {
    this.#ids.deleted(topicId, this.#options.clock.monotonicMs());
  }

  /** What the last look-up failed with. */
  get lastError(): unknown {
    return this.#lastError;
  }

  /** @returns what stops it. */
  onLookUp(listener: MetadataListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Whether the topic has been missing for longer than it is waited for. */
  isGone(topic: MissingTopic): boolean {
    return topic.failure.code !== "UNKNOWN_TOPIC_OR_PARTITION" || topic.askedAtMs - topic.sinceMs >= this.#options.unknownTopicMs;
  }

  /**
   * Looks the topic up, together with all others that are asked for meanwhile. Resolves when that was done, or has failed: look again.
   * @param waitedMs for how long the caller has been in need of news: whoever has waited for long is served less often.
   */
  refresh(name: string, waitedMs: number = 0): Promise<void> {
    this.#wanted ??= nobody(this.#options.entropy);
    const wanted = this.#wanted;
    wanted.names.add(name);
    wanted.pauseMs = Math.min(wanted.pauseMs, Math.max(lookUpPauseMs, waitedMs * pauseShare));
    this.#plan();
    return wanted.done;
  }

  /**
   * Waits until the topic is known.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION when it is missing for long, what look-ups fail with for long; the signal's reason.
   */
  async resolve(name: string, signal?: AbortSignal): Promise<TopicMetadata> {
    const { clock, requestTimeoutMs } = this.#options;
    const sinceMs = clock.monotonicMs();
    for (let asked = 0; ; asked += 1) {
      signal?.throwIfAborted();
      const topic = this.get(name);
      if (topic?.kind === "known") return topic;
      if (topic?.kind === "missing" && asked > 0 && this.isGone(topic)) throw new ClusterError(topic.failure.code, topic.failure.message);
      const waitedMs = clock.monotonicMs() - sinceMs;
      const isInVain = topic === undefined && asked > 0 && this.#lastError !== undefined;
      if (isInVain && (waitedMs >= requestTimeoutMs || !mayPass(this.#lastError))) throw this.#lastError;
      await abandonable(this.refresh(name, waitedMs), signal);
    }
  }

  /** As `resolve`, by what is true now: for who wants all partitions, also those that were added since the topic was looked up. */
  async resolveAnew(name: string, signal?: AbortSignal): Promise<TopicMetadata> {
    if (this.#topics.has(name)) await abandonable(this.refresh(name), signal);
    return this.resolve(name, signal);
  }

  /** One look-up runs at a time, and the next one begins a pause after its end. */
  #plan(): void {
    const { brokers, clock } = this.#options;
    if (this.#isAsking || this.#wanted === undefined) return;
    const atMs = this.#lastEndMs + this.#wanted.pauseMs * this.#wanted.spread;
    if (atMs > clock.monotonicMs() && !brokers.signal.aborted) {
      this.#alarm.at(atMs);
      return;
    }
    this.#alarm.cancel();
    this.#isAsking = true;
    // What is asked for in one turn goes together.
    clock.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    const { names, tell } = this.#wanted!;
    this.#wanted = undefined;
    const asked = [...names];
    try {
      for (let at = 0; at < asked.length; at += topicsPerLookUpMax) await this.#ask(asked.slice(at, at + topicsPerLookUpMax));
      this.#lastError = undefined;
    } catch (error) {
      this.#lastError = error;
    }
    this.#lastEndMs = this.#options.clock.monotonicMs();
    this.#isAsking = false;
    for (const listener of [...this.#listeners]) listener(asked);
    tell();
    this.#plan();
  }

  async #ask(names: readonly string[]): Promise<void> {
    const { brokers, clock, unknownTopicMs } = this.#options;
    const references = names.map((name) => ({ name }));
    const lookUp: BrokerCall<readonly Outcome<TopicDescription>[]> = async ({ address, admin }, signal) => {
      const [cluster, outcomes] = await Promise.all([admin.describeCluster(signal), admin.describeTopics(references, signal)]);
      brokers.learn(cluster, address);
      return outcomes;
    };
    const ask = (signal: AbortSignal) => brokers.ask(lookUp, signal, this.#uninformed);
    const { address, value } = await withDeadline(clock, brokers.attemptMsMax, "looking up topics", brokers.signal, ask);
    const nowMs = clock.monotonicMs();
    // Look-ups of a topic that is waited for are so far apart.
    const goneMs = Math.max(unknownTopicMs, 2 * lookUpPauseMsMax);
    let hasNews = false;
    names.forEach((name, at) => {
      const known = this.#topics.get(name);
      const answer = value[at]!;
      const isBehind = answer.kind === "ok" && this.#ids.isBehind(address, answer.value.topicId, nowMs);
      if (isBehind && known?.kind === "known") return;
      const { isNews, topic } = learn(known, name, isBehind ? deletedTopic : answer, nowMs, goneMs);
      if (topic.kind === "known") this.#ids.found(name, topic.topicId, address, nowMs);
      this.#topics.delete(name);
      this.#topics.set(name, topic);
      hasNews ||= isNews;
    });
    if (hasNews) this.#uninformed.clear();
    this.#uninformed.delete(address);
    if (!hasNews) this.#uninformed.add(address);
    for (const oldest of this.#topics.keys()) {
      if (this.#topics.size <= topicsMax) break;
      this.#topics.delete(oldest);
    }
  }
}

/** What a broker that is behind would say if it were not, as far as anybody knows. */
const deletedTopic: Outcome<TopicDescription> = {
  kind: "failed",
  failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "the topic was deleted" },
};

function nobody(entropy: Entropy): Wanted {
  let tell = () => {};
  const done = new Promise<void>((resolve) => {
    tell = resolve;
  });
  return { names: new Set(), done, tell, spread: spread(entropy, 1), pauseMs: lookUpPauseMsMax };
}
