// Resolves "latest" when a member is created, and stores it as the group's offset in every partition that has none.
// So neither the time that the join takes, nor which member gets a partition, decides which records are read.

import type { GroupApi, Isolation, OffsetCommit } from "@varve/api";
import { internalTopicNames } from "@varve/model";
import { anySignal, Backoff, untilAborted } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { listTopics } from "../../connection/routing/list-topics.ts";
import { startIndependently } from "../consumer/assignments.ts";
import { locateStarts, type PlacedPartition, retryIndefinitely } from "../consumer/locator.ts";
import { offsetsPerRequest } from "./committer.ts";
import { KnownStarts, type SubscribedTopic } from "./known-starts.ts";

/** How long the join waits for partitions whose end cannot be looked up. Their offsets are stored later. */
const stragglerMs = 1_000;

export interface FirstOffsetsOptions {
  readonly groupId: string;
  readonly topics: readonly string[] | RegExp;
  /** `topics` as the coordinator matches it, if that is a pattern. */
  readonly topicPattern: string | undefined;
  readonly isolation: Isolation | undefined;
  /** Resolves with the offsets' metadata, once the member may write to its group. */
  readonly prepared: Promise<string>;
  readonly closing: AbortSignal;
}

/** What one lookup adds to the group. */
interface Addition {
  readonly topics: readonly SubscribedTopic[];
  readonly topicPattern?: string | undefined;
  readonly offsets: readonly Pick<OffsetCommit, "id" | "offset">[];
}

/**
 * Holds back the client's own sends until the offsets are stored. It gives up on a permanent error, which the member
 * then meets and reports by itself. A partition's owner looks up any start that is still missing.
 */
export class FirstOffsets {
  /** Resolves when every partition has its start. Never rejects. */
  readonly done: Promise<unknown>;
  readonly #context: ClientContext;
  readonly #options: FirstOffsetsOptions;
  readonly #backoff: Backoff;
  readonly #ended = new AbortController();
  readonly #signal: AbortSignal;
  readonly #known: Promise<KnownStarts>;
  /** By topic, the partitions whose starts are not stored yet. A topic is missing until the group knows it. */
  readonly #open = new Map<string, Set<number>>();
  /** Whether the group knows the whole subscription, so that it reads any further topic from its start. */
  #isSubscribed = false;
  readonly #additions: Addition[] = [];
  #storing: Promise<void> = Promise.resolve();

  constructor(context: ClientContext, options: FirstOffsetsOptions) {
    const { groupId, topics, prepared, closing } = options;
    this.#context = context;
    this.#options = options;
    this.#backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    this.#signal = anySignal([closing, this.#ended.signal]);
    this.#known = prepared.then(
      async () => new KnownStarts(await this.#call((groups, signal) => groups.exportGroup(groupId, signal))),
    );
    this.done = untilAborted(Promise.all([this.#known, this.#startAll()]), this.#signal)
      .catch(() => {})
      .finally(() => this.#ended.abort());
    const covers = (topic: string, partition: number) =>
      this.#open.get(topic)?.has(partition) ?? (!this.#isSubscribed && includes(topics, topic));
    context.startHolds.add(covers, this.done);
  }

  /** Resolves when the member may join: all starts are stored, except those that cannot be looked up now. */
  async beforeJoin(): Promise<void> {
    const { clock } = this.#context.ports;
    await withDeadline(clock, stragglerMs, "starting", undefined, (signal) => untilAborted(this.done, signal)).catch(
      () => {},
    );
    await Promise.race([this.done, this.#storing]).catch(() => {});
  }

  async #startAll(): Promise<void> {
    const { topics } = this.#options;
    const context = this.#context;
    const isPattern = topics instanceof RegExp;
    const all = isPattern ? await this.#retry((signal) => listTopics(context, signal)) : [];
    const names = isPattern ? all.map(({ name }) => name).filter((name) => includes(topics, name)) : topics;
    const described = names.map((name) => this.#describe(name));
    // The pattern marks every topic that the group does not know as new, so it is stored after them.
    const subscribing = Promise.all(described).then(async (found) => {
      await this.#store({ topics: found, topicPattern: this.#options.topicPattern, offsets: [] });
      this.#isSubscribed = true;
    });
    await Promise.all([subscribing, ...described.map(async (topic) => this.#startTopic(await topic))]);
  }

  async #describe(name: string): Promise<SubscribedTopic> {
    const { metadata, ports } = this.#context;
    const sinceMs = ports.clock.monotonicMs();
    let isNew = false;
    const resolving = this.#retry(async (signal) => {
      const topic = await metadata.resolveFresh(name, signal);
      // With an outdated partition count, old partitions would be read from their start.
      return topic.fetchedAtMs >= sinceMs ? topic : undefined;
    });
    const stop =
      this.#options.topics instanceof RegExp
        ? undefined
        : metadata.onLookUp(() => {
            isNew ||= metadata.get(name)?.kind === "missing";
          });
    const { topicId, partitions } = await resolving.finally(stop);
    return { topicId, topicName: name, firstAddedPartition: isNew ? 0 : partitions.length };
  }

  async #startTopic(described: SubscribedTopic): Promise<void> {
    const { topicId, topicName: topic, firstAddedPartition } = described;
    const { isolation } = this.#options;
    const items = Array.from({ length: firstAddedPartition }, (_, partition): PlacedPartition => {
      return { topic, partition, place: "latest", isolation };
    });
    const open = new Set(items.map(({ partition }) => partition));
    const settled = Promise.withResolvers<void>();
    const settle = (partitions: readonly PlacedPartition[]) => {
      for (const { partition } of partitions) open.delete(partition);
      if (open.size === 0) settled.resolve();
    };
    startIndependently(this.#context, items, async (some) => {
      const ends = await locateStarts(this.#context, this.#backoff, some, this.#signal);
      if (ends.some((end) => end.topicId !== topicId)) return settle(some);
      const offsets = some.map(({ partition }, at) => ({ id: { topicId, partition }, offset: ends[at]!.offset }));
      await this.#store({ topics: [described], offsets });
      settle(some);
    }).catch(settled.reject);
    settled.promise.catch(() => {});
    const known = await this.#known;
    await this.#store({ topics: [described], offsets: [] });
    this.#open.set(topic, open);
    settle(items.filter(({ partition }) => !known.needsOffset({ topicId, partition })));
    await settled.promise;
  }

  /** Resolves once the group has an addition. Those that arrive during one commit share the next. */
  #store(addition: Addition): Promise<void> {
    this.#additions.push(addition);
    if (this.#additions.length === 1) this.#storing = this.#storing.then(() => this.#commit());
    return this.#storing;
  }

  async #commit(): Promise<void> {
    const { groupId, prepared } = this.#options;
    const [known, metadata] = await Promise.all([this.#known, prepared]);
    const additions = this.#additions.splice(0);
    const offsets = additions
      .flatMap((addition) => addition.offsets)
      .filter(({ id }) => known.needsOffset(id))
      .map((offset) => ({ ...offset, leaderEpoch: undefined, metadata }));
    const topicPattern = additions.find((addition) => addition.topicPattern)?.topicPattern;
    let history = known.add(
      additions.flatMap(({ topics }) => topics),
      topicPattern,
    );
    while (offsets.length > 0 || history !== undefined) {
      const request = {
        groupId,
        member: undefined,
        isStart: true,
        offsets: offsets.splice(0, offsetsPerRequest),
        history,
      };
      await this.#call((groups, signal) => groups.commitOffsets(request, signal));
      history = undefined;
    }
  }

  #call<T extends object>(work: (groups: GroupApi, signal: AbortSignal) => Promise<T>): Promise<T> {
    const { groupId } = this.#options;
    return this.#retry((signal) =>
      this.#context.coordinators.call(groupId, `starting group ${groupId}`, work, { signal }),
    );
  }

  #retry<T>(work: (signal: AbortSignal) => Promise<T | undefined>): Promise<T> {
    // Each call gets its own signal, since Node warns of more than ten listeners on one.
    const signal = anySignal([this.#signal]);
    return retryIndefinitely(this.#context, this.#backoff, signal, () => work(signal));
  }
}

/** Whether a subscription covers a topic. As on the coordinator, a pattern has no flag but `i`. */
function includes(topics: readonly string[] | RegExp, name: string): boolean {
  if (!(topics instanceof RegExp)) return topics.includes(name);
  return !internalTopicNames.includes(name) && new RegExp(topics.source, topics.ignoreCase ? "i" : "").test(name);
}
