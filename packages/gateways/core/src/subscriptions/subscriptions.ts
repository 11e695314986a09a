// A node's live subscriptions, for any protocol. Design: docs/streams.md.

import { ClusterError } from "@varve/model";
import { FairPool, holderOf } from "../fairness/fair-pool.ts";
import { shuttingDown } from "../node-client.ts";
import type { GatewayOptions } from "../options.ts";
import type { Decoders } from "../reading/decoders.ts";
import type { Subscriber, SubscriptionQuery } from "./contract.ts";
import { Feeds, type FeedsOptions } from "./feeds.ts";
import { type FilterLease, SharedFilters } from "./filters.ts";
import { KeyView } from "./key-view.ts";
import { subscriptionsMax } from "./limits.ts";
import { Sampler } from "./sampler.ts";
import { TopicSelector } from "./selector.ts";
import { locateStart } from "./start.ts";
import { Subscription, type SubscriptionHost } from "./subscription.ts";
import { Tracks } from "./tracks.ts";

/** The estimated heap of a subscription, including its part of a connection. */
const streamHeapBytes = 8_000;

export class Subscriptions {
  /**
   * The node's shared topic readers and record caches. The publish/subscribe gateways, such as MQTT and NATS, use
   * them too.
   */
  readonly feeds: Feeds;
  readonly #host: SubscriptionHost;
  readonly #decoders: Decoders;
  readonly #filters = new SharedFilters();
  readonly #open = new Set<Subscription>();
  /** Limits the number of subscriptions, including those that are still looking up their start. */
  readonly #pool = new FairPool("subscriptions", subscriptionsMax);
  readonly #cluster: FeedsOptions["gateway"]["cluster"];
  #following: Disposable | undefined;
  #isClosed = false;

  constructor(options: FeedsOptions, decoders: Decoders) {
    this.#cluster = options.gateway.cluster;
    this.#decoders = decoders;
    const { clock, metrics } = options.gateway.ports;
    const records = metrics.counter({ name: "varve_stream_records_total", help: "Records sent to subscribers." });
    const skipped = metrics.counter({
      name: "varve_stream_skipped_offsets_total",
      help: "Offsets that were reported to subscribers as gaps.",
      labels: ["reason"],
    });
    metrics.gauge({ name: "varve_stream_subscriptions", help: "Open live subscriptions." }, () => this.#open.size);
    this.feeds = new Feeds(options);
    this.#host = {
      clock,
      scheduler: this.feeds.scheduler,
      catchUp: this.feeds.catchUp,
      sent(event) {
        if (event.kind === "records") records.add(event.records.length);
        else if (event.kind === "gap") skipped.add(event.to - event.from, { reason: event.reason });
      },
    };
  }

  /**
   * Opens a subscription, and resolves once its start offsets are known. Events begin with `Subscription.start`.
   * @param signal ends the subscription.
   * @throws {ClusterError} for a bad query or cursor, a named topic that is unknown or denied, or a limit; the
   * signal's reason.
   */
  async open(subscriber: Subscriber, query: SubscriptionQuery, signal: AbortSignal): Promise<Subscription> {
    const { key, sample, filter: expression = "" } = query;
    const { holder = holderOf(subscriber.principal), fetchQuota: quota } = subscriber;
    this.#checkOpen(signal);
    if (sample !== undefined && !(sample >= 1))
      throw new ClusterError("INVALID_REQUEST", "sample must be at least 1 record per second");
    const tracks = new Tracks(new TopicSelector(query.topics), this.feeds, subscriber.permissions, holder, key);
    const share = this.#pool.lease(holder);
    let lease: FilterLease | undefined;
    let subscription: Subscription | undefined;
    const abort = () => subscription?.end(signal.reason);
    const release = () => {
      signal.removeEventListener("abort", abort);
      this.#open.delete(subscription!);
      share[Symbol.dispose]();
      tracks.close();
      lease?.[Symbol.dispose]();
    };
    this.#following ??= this.feeds.follow((hasChanged) => this.#tick(hasChanged));
    try {
      if (expression.trim() !== "") lease = await this.#filters.use(holder, expression);
      await locateStart(tracks, this.feeds, query);
      this.#checkOpen(signal);
      const sampler = sample === undefined ? undefined : new Sampler(sample, this.#host.clock.monotonicMs());
      const filter = lease?.filter;
      const decoding = this.#decoders.for(subscriber.principal, filter, query.decode);
      const keyView = key && new KeyView(key);
      subscription = new Subscription(this.#host, { tracks, quota, keyView, filter, decoding, sampler, release });
    } catch (error) {
      release();
      // The lookup may have opened a feed after `close`.
      if (this.#isClosed) this.feeds.follow(() => {})[Symbol.dispose]();
      throw error;
    }
    this.#open.add(subscription);
    signal.addEventListener("abort", abort);
    return subscription;
  }

  reportTo({ nodeId, memory, limits }: Pick<GatewayOptions, "nodeId" | "memory" | "limits">): void {
    const place = `node ${nodeId}`;
    this.#pool.chargeTo(memory, "streams", streamHeapBytes);
    limits.watch("streams", () => [this.#pool.limitUse(place)]);
    limits.watch("streamed-topics", () => [this.feeds.topicPool.limitUse(place)]);
    limits.watch("stream-filters", () => [this.#filters.complexPool.limitUse(place)]);
  }

  close(): void {
    this.#isClosed = true;
    for (const subscription of this.#open) subscription.end(shuttingDown());
    this.#stopFollowing();
  }

  #checkOpen(signal: AbortSignal): void {
    signal.throwIfAborted();
    if (this.#isClosed) throw shuttingDown();
    const outage = this.#outage();
    if (outage !== undefined) throw outage;
  }

  /**
   * The error that ends subscriptions while this node is cut off from the cluster. Its keepalives would make the
   * topics look idle.
   */
  #outage(): ClusterError | undefined {
    const cause = this.#cluster.unavailable?.();
    return cause === undefined ? undefined : new ClusterError("BROKER_NOT_AVAILABLE", cause);
  }

  #tick(hasChanged: boolean): void {
    const nowMs = this.#host.clock.monotonicMs();
    const outage = this.#outage();
    if (outage !== undefined) for (const subscription of this.#open) subscription.end(outage);
    for (const subscription of this.#open) subscription.tick(nowMs, hasChanged);
    if (this.#pool.total === 0) this.#stopFollowing();
  }

  #stopFollowing(): void {
    this.#following?.[Symbol.dispose]();
    this.#following = undefined;
  }
}
