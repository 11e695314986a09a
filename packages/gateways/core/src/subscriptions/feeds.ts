// The shared readers (feeds) of a node's subscribed topics, and their common client, caches and metadata.

import type { TopicId, Varve } from "@varve/client";
import type { Timer } from "@varve/runtime";
import type { Principal } from "@varve/security";
import type { ClientLease } from "../client-pool.ts";
import { FairPool } from "../fairness/fair-pool.ts";
import type { GatewayOptions, GatewayPorts, KnownTopic } from "../options.ts";
import { LogEpochs } from "../reading/log-epochs.ts";
import { CatchUpReads } from "./catch-up.ts";
import { ChunkCache } from "./chunk-cache.ts";
import { Feed } from "./feed.ts";
import { streamCacheBytesMax, subscribedTopicsMax } from "./limits.ts";
import { Scheduler } from "./scheduler.ts";
import { matcherOf } from "./selector.ts";
import { TopicReader } from "./topic-reader.ts";

export interface FeedsOptions extends Pick<GatewayOptions, "topicOf" | "catalog"> {
  readonly gateway: {
    readonly ports: GatewayPorts;
    readonly cluster: Pick<GatewayOptions["cluster"], "catchUp" | "unavailable">;
    acquire(principal: Principal): Promise<ClientLease>;
    topic(name: string): Promise<KnownTopic>;
  };
  /** The size of each record cache; `streamCacheBytesMax` by default. */
  readonly cacheBytes?: number | undefined;
}

export interface FeedLease extends Disposable {
  readonly feed: Feed;
}

/**
 * The principal that reads topics for all subscribers. With a subscriber's own client, its quota or a revoked ACL
 * would stall all the others.
 */
const sharedReader: Principal = {
  user: "(shared reader)",
  mechanism: "certificate",
  host: "",
  protocol: "http",
  isSharedReader: true,
};

/** How often the metadata is checked for changes while there are subscribers. */
const tickMs = 250;

export class Feeds {
  readonly scheduler: Scheduler;
  readonly catchUp: CatchUpReads;
  readonly logs: LogEpochs;
  readonly #options: FeedsOptions;
  /**
   * The cache of newly written records. It is separate from the cache for lagging subscribers, so that those
   * cannot evict the records that the others are about to get.
   */
  readonly #liveCache: ChunkCache;
  readonly #catchUpCache: ChunkCache;
  readonly #feeds = new Map<TopicId, Feed>();
  readonly topicPool: FairPool = new FairPool("streamed topics", subscribedTopicsMax);
  /** The topic names that each pattern matches, cached until the next `refresh`. */
  readonly #matches = new Map<string, readonly string[]>();
  #catalog: ReturnType<GatewayOptions["catalog"]> | undefined;
  /** Whether a subscribed topic has gained partitions since the last `refresh`. */
  #hasGrown = false;
  #lease: Promise<ClientLease> | undefined;
  readonly #followers = new Set<(hasChanged: boolean) => void>();
  #tick: Timer | undefined;

  constructor(options: FeedsOptions) {
    const { gateway, cacheBytes = streamCacheBytesMax } = options;
    const { clock, metrics } = gateway.ports;
    this.#options = options;
    this.logs = new LogEpochs({ acquire: () => gateway.acquire(sharedReader) }, options.topicOf);
    this.scheduler = new Scheduler(clock);
    this.#liveCache = new ChunkCache(clock, cacheBytes);
    this.#catchUpCache = new ChunkCache(clock, cacheBytes);
    const reads = metrics.counter({
      name: "varve_stream_catch_up_reads_total",
      help: "Reads for subscribers that lag behind the cache.",
    });
    this.catchUp = new CatchUpReads(clock, this.#catchUpCache, reads);
    metrics.gauge(
      { name: "varve_stream_topics", help: "Topics that this node reads for subscribers." },
      () => this.#feeds.size,
    );
    const cached = () => this.#liveCache.bytes + this.#catchUpCache.bytes;
    metrics.gauge({ name: "varve_stream_cache_bytes", help: "Records that are kept for subscribers." }, cached);
  }

  topicOf(name: string): KnownTopic | undefined {
    return this.#options.topicOf(name);
  }

  /** Looks up a topic, and waits a moment if it is unknown, since another node may already know it. */
  awaitTopic(name: string): Promise<KnownTopic> {
    return this.#options.gateway.topic(name);
  }

  /**
   * Makes the shared reader of a topic (`feed`) cover the partitions that other nodes already know, if it has
   * fewer than `count`.
   */
  async awaitPartitions(feed: Feed, count: number): Promise<void> {
    const known = () => this.topicOf(feed.reader.topic);
    if ((known()?.partitionCount ?? count) < count) await this.#options.gateway.cluster.catchUp(feed.signal);
    const topic = known();
    if (topic?.topicId === feed.reader.topicId) this.#grow(feed, topic.partitionCount);
  }

  namesMatching(pattern: string): readonly string[] {
    const names = this.#matches.get(pattern) ?? [...this.#options.catalog().topicIds.keys()].filter(matcherOf(pattern));
    this.#matches.set(pattern, names);
    return names;
  }

  /**
   * Leases a topic's feed, which is the one reader that all its subscribers on this node share.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED
   */
  use(holder: string, name: string, { topicId, partitionCount }: KnownTopic): FeedLease {
    const share = this.topicPool.share(holder, topicId);
    let feed = this.#feeds.get(topicId);
    if (feed === undefined || feed.isClosed) {
      if (this.#feeds.size >= subscribedTopicsMax) this.#closeUnused();
      const reader = new TopicReader(name, topicId, () => this.#client());
      feed = new Feed(reader, partitionCount, this.#options.gateway.ports.clock, this.#liveCache, this.logs);
      this.#feeds.set(topicId, feed);
    }
    this.#grow(feed, partitionCount);
    feed.users += 1;
    return {
      feed,
      [Symbol.dispose]() {
        feed.users -= 1;
        share[Symbol.dispose]();
      },
    };
  }

  /**
   * Keeps this node's shared topic readers open and current, until the result is disposed. The last caller to
   * leave frees everything.
   * @param tick called a few times per second, with whether topics, their partition counts or ACLs have changed.
   */
  follow(tick: (hasChanged: boolean) => void): Disposable {
    this.#followers.add(tick);
    this.#scheduleTick();
    return {
      [Symbol.dispose]: () => {
        if (this.#followers.delete(tick) && this.#followers.size === 0) this.#clear();
      },
    };
  }

  #scheduleTick(): void {
    this.#tick ??= this.#options.gateway.ports.clock.setTimer(tickMs, () => {
      this.#tick = undefined;
      this.#scheduleTick();
      const hasChanged = this.#refresh();
      for (const tick of this.#followers) tick(hasChanged);
    });
  }

  /**
   * Applies the current metadata, closes the readers of topics without subscribers, and expires cached records.
   * @returns whether topics, their partition counts or ACLs have changed.
   */
  #refresh(): boolean {
    const catalog = this.#options.catalog();
    const hasChanged = catalog.topicIds !== this.#catalog?.topicIds || catalog.acls !== this.#catalog.acls;
    this.#catalog = catalog;
    this.#matches.clear();
    for (const [topicId, feed] of this.#feeds) {
      const topic = this.topicOf(feed.reader.topic);
      if (topic?.topicId === topicId) this.#grow(feed, topic.partitionCount);
      else feed.close();
    }
    this.#closeUnused();
    this.#liveCache.trim();
    this.#catchUpCache.trim();
    const hasGrown = this.#hasGrown;
    this.#hasGrown = false;
    return hasChanged || hasGrown;
  }

  /** Closes all shared topic readers and frees their cached records. `use` still works afterwards. */
  #clear(): void {
    this.#tick?.cancel();
    this.#tick = undefined;
    for (const feed of this.#feeds.values()) feed.close();
    this.#feeds.clear();
    this.#matches.clear();
    this.#liveCache.clear();
    this.#catchUpCache.clear();
    this.#lease?.then((lease) => lease[Symbol.dispose]()).catch(() => {});
    this.#lease = undefined;
  }

  #closeUnused(): void {
    for (const [topicId, feed] of this.#feeds) {
      if (feed.users > 0 && !feed.isClosed) continue;
      feed.close();
      this.#feeds.delete(topicId);
    }
  }

  #grow(feed: Feed, partitionCount: number): void {
    if (feed.grow(partitionCount)) this.#hasGrown = true;
  }

  async #client(): Promise<Varve> {
    this.#lease ??= this.#options.gateway.acquire(sharedReader);
    const lease = this.#lease;
    try {
      return (await lease).varve;
    } catch (error) {
      if (this.#lease === lease) this.#lease = undefined;
      throw error;
    }
  }
}
