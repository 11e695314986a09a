// Delivers records to the subscribers of all protocols by subject. Design: docs/decisions/0041-subject-bus.md.

import { ClusterError, type ProtocolName } from "@varve/model";
import { ThrottledLogger, untilAborted } from "@varve/runtime";
import type { GatewayPorts, KnownTopic } from "../options.ts";
import type { Routes } from "../subjects/routes.ts";
import type { SubjectFilter } from "../subjects/subject-filter.ts";
import type { Feeds } from "../subscriptions/feeds.ts";
import { BusReader, type ReaderHost } from "./bus-reader.ts";
import { BusTopic, type TopicHost } from "./bus-topic.ts";
import type { BusCaller, BusCursor, BusMessage, BusSubscriber, RecordPosition } from "./contract.ts";
import { LossLog } from "./loss-log.ts";
import { RecordMessage } from "./message.ts";

export interface SubjectBusOptions {
  readonly ports: GatewayPorts;
  readonly routes: Routes;
  readonly feeds: Feeds;
  /** Creates the topic if it is missing. */
  readonly ensure: (name: string) => Promise<KnownTopic>;
}

/** How long the node goes on reading a topic after its last subscriber has left. */
const idleTopicMs = 60_000;
const logIntervalMs = 10_000;

export class SubjectBus {
  readonly #host: TopicHost & ReaderHost;
  readonly #topics = new Map<string, BusTopic>();
  #following: Disposable | undefined;
  #closed: ClusterError | undefined;

  constructor({ ports, routes, feeds, ensure }: SubjectBusOptions) {
    const { clock, metrics } = ports;
    const log = new ThrottledLogger(ports, { intervalMs: logIntervalMs });
    const delivered = metrics.counter({
      name: "varve_bus_deliveries_total",
      help: "Messages passed to the subscribers of a protocol.",
      labels: ["protocol"],
    });
    const expired = metrics.counter({
      name: "varve_bus_expired_total",
      help: "Deliveries that were dropped because the message had expired.",
      labels: ["protocol"],
    });
    const losses = new LossLog(ports);
    const counts = new Map<ProtocolName, number>();
    const flushCounts = () => {
      for (const [protocol, count] of counts) delivered.add(count, { protocol });
      counts.clear();
    };
    this.#host = {
      clock,
      routes,
      feeds,
      ensure,
      scheduler: feeds.scheduler,
      catchUp: feeds.catchUp,
      topicsOf: (protocol, filter) => this.#topicsOf(protocol, filter),
      // A labelled counter costs more than a delivery.
      delivered(protocol, count) {
        if (counts.size === 0) clock.defer(flushCounts);
        counts.set(protocol, (counts.get(protocol) ?? 0) + count);
      },
      expired: (protocol, count) => expired.add(count, { protocol }),
      lost: (caller, loss) => losses.add(caller, loss),
      stalled: (topic, cause) => log.warn("subscribers are waiting for a topic", { topic, cause }, topic),
      failed: (error) => log.write("error", "a subscriber failed to take a message", { error: error as Error }),
    };
  }

  /**
   * Returns the offsets at which new subscriptions with these filters start: after every record that was
   * acknowledged before the call. Waits while a topic is unavailable.
   * @throws {ClusterError} at shutdown; the signal's reason.
   */
  locate(protocol: ProtocolName, filters: readonly SubjectFilter[], signal?: AbortSignal): Promise<BusCursor> {
    const topics = new Set(filters.flatMap((filter) => this.#topicsOf(protocol, filter)));
    return Promise.all([...topics].map((topic) => topic.ends(signal)));
  }

  /**
   * Returns the log start offsets of the topics that these filters read. Waits while a topic is unavailable.
   * @throws {ClusterError} at shutdown; the signal's reason.
   */
  logStarts(protocol: ProtocolName, filters: readonly SubjectFilter[], signal: AbortSignal): Promise<BusCursor> {
    const topics = new Set(filters.flatMap((filter) => this.#topicsOf(protocol, filter)));
    return Promise.all([...topics].map((topic) => topic.starts(signal)));
  }

  /** The log start offsets of the topics that have a subscriber on this node. Leaves out those whose lookup fails. */
  async subscribedLogStarts(signal: AbortSignal): Promise<BusCursor> {
    const topics = [...this.#topics.values()].filter(({ tracks }) => tracks.size > 0);
    return (await Promise.all(topics.map((topic) => topic.starts(signal).catch(() => [])))).flat();
  }

  /**
   * Returns the log start and end offsets of these topics, which must exist. Leaves out the topics whose lookup
   * fails.
   */
  async bounds(names: readonly string[], signal: AbortSignal): Promise<{ starts: BusCursor; ends: BusCursor }> {
    const topics = names.map((name) => this.#topic(name));
    const lookups = topics.map((topic) =>
      Promise.all([topic.starts(signal), topic.ends(signal)]).catch(() => undefined),
    );
    const found = (await Promise.all(lookups)).filter((pair) => pair !== undefined);
    return { starts: found.map(([start]) => start), ends: found.map(([, end]) => end) };
  }

  /**
   * Opens a `BusReader`, which delivers the messages of one connection's subscriptions to `subscriber`.
   * @param from the offsets at which a stored session continues. Without it, the reader gets only new messages.
   */
  open<Value>(
    caller: BusCaller,
    subscriber: BusSubscriber<Value>,
    { from }: { readonly from?: BusCursor | undefined } = {},
  ): BusReader<Value> {
    return new BusReader(this.#host, caller, subscriber, from);
  }

  /**
   * Resolves once this node has offered the record to its subscribers that are not lagging. Returns undefined if
   * it already has.
   */
  dispatched(position: RecordPosition): Promise<void> | undefined {
    return this.#topics.get(position.topic)?.dispatched(position);
  }

  /**
   * Reads one message again, without checking permissions or expiry. Waits while its partition is unavailable.
   * @returns undefined if the record is gone.
   * @throws {ClusterError} at shutdown; the signal's reason.
   */
  async read(protocol: ProtocolName, position: RecordPosition, signal?: AbortSignal): Promise<BusMessage | undefined> {
    const { topicId, offset } = position;
    for (;;) {
      const topic = this.#topic(position.topic);
      const feed = await topic.feed(signal);
      if (feed.reader.topicId !== topicId) return undefined;
      const partition = feed.partitions[position.partition];
      const chunk = partition?.chunkAt(offset);
      if (chunk !== undefined) {
        const record = chunk.records[chunk.indexOf(offset)]?.record;
        return record?.offset === offset ? new RecordMessage(protocol, topicId, record) : undefined;
      }
      if (partition === undefined || offset >= partition.end) {
        if (offset >= ((await topic.ends(signal)).offsets[position.partition] ?? 0)) return undefined;
      }
      if (partition === undefined) continue;
      const reading = new Promise((resolve) =>
        this.#host.catchUp.request("(subject bus)", { feed, partition, offset }, resolve),
      );
      const error = await untilAborted(reading, signal);
      if (error !== undefined) throw error;
    }
  }

  /** Counts and logs a lost message: one that the caller should have received, but whose record has been deleted. */
  reportDeleted(caller: BusCaller, { topic, partition, offset }: RecordPosition): void {
    this.#host.lost(caller, { topic, partition, from: offset, next: offset + 1, gap: "retention" });
  }

  close(): void {
    this.#closed = new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down");
    for (const topic of this.#topics.values()) topic.close(this.#closed);
    this.#following?.[Symbol.dispose]();
  }

  /**
   * The topics that a subscription must read. They include the protocol's own topic, which holds records from
   * before a route was added, and those without a key.
   */
  #topicsOf(protocol: ProtocolName, filter: SubjectFilter): readonly BusTopic[] {
    const routed = this.#host.routes.topicsOf(protocol, filter);
    const isComplete = filter.topic !== undefined || routed.includes(protocol);
    return (isComplete ? routed : [...routed, protocol]).map((name) => this.#topic(name));
  }

  #topic(name: string): BusTopic {
    let topic = this.#topics.get(name);
    if (topic === undefined) {
      topic = new BusTopic(this.#host, name);
      this.#topics.set(name, topic);
      if (this.#closed === undefined) this.#following ??= this.#host.feeds.follow(() => this.#tick());
      else topic.close(this.#closed);
    }
    topic.usedMs = this.#host.clock.monotonicMs();
    return topic;
  }

  #tick(): void {
    const nowMs = this.#host.clock.monotonicMs();
    for (const topic of this.#topics.values()) {
      if (topic.tracks.size > 0) {
        topic.usedMs = nowMs;
        topic.refresh();
      } else if (nowMs - topic.usedMs >= idleTopicMs) {
        topic.close(new ClusterError("BROKER_NOT_AVAILABLE", `topic ${topic.name} is no longer read`));
        this.#topics.delete(topic.name);
      }
    }
    if (this.#topics.size > 0) return;
    this.#following?.[Symbol.dispose]();
    this.#following = undefined;
  }
}
