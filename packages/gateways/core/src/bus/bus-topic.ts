// One topic of the subject bus. Keeps reading it through deletion, added partitions and failures, and gives new
// subscribers their start offsets.

import type { TopicId } from "@varve/client";
import { failureOf } from "@varve/model";
import { sleep, untilAborted } from "@varve/runtime";
import type { KnownTopic } from "../options.ts";
import type { Feed } from "../subscriptions/feed.ts";
import type { FeedLease, Feeds } from "../subscriptions/feeds.ts";
import { AddedPartitions } from "./added-partitions.ts";
import { type BusHost, BusPartition, type PartitionSource } from "./bus-partition.ts";
import type { BusCursor, RecordPosition } from "./contract.ts";
import { ResumeBatches } from "./resume-batches.ts";
import { Matcher, offsetIn, type Track, type TrackEntry } from "./track.ts";

export interface TopicHost extends BusHost {
  readonly feeds: Feeds;
  /** Creates the topic if it is missing. */
  ensure(name: string): Promise<KnownTopic>;
}

const retryMs = 200;
/** How long lookups of a topic may fail before that is logged. */
const waitLogMs = 10_000;

export class BusTopic {
  readonly name: string;
  readonly tracks: Set<Track> = new Set();
  /** The monotonic time at which the topic was last asked for or had a reader. */
  usedMs = 0;
  readonly #host: TopicHost;
  readonly #matcher = new Matcher();
  readonly #unplaced = new Set<Track>();
  readonly #resuming: ResumeBatches;
  readonly #added: AddedPartitions;
  readonly #closing = new AbortController();
  /** The id of the topic to which the subscribers' offsets refer. It is kept when reading stops and starts again. */
  #topicId: TopicId | undefined;
  #lease: FeedLease | undefined;
  #partitions: BusPartition[] = [];
  #opening: Promise<void> | undefined;
  /** The monotonic time since which lookups have been failing, if they are. */
  #failingSinceMs: number | undefined;

  constructor(host: TopicHost, name: string) {
    this.#host = host;
    this.name = name;
    this.#resuming = new ResumeBatches(host.clock, (track) => this.#join(track));
    this.#added = new AddedPartitions(host.clock, {
      ends: () => this.#lease?.feed.partitions.map(({ end }) => end) ?? [],
      join: (track, partition) => this.#partitions[partition]!.join(track),
    });
  }

  /** The topic's log end offsets, from a lookup that starts after this call. Retries until the signal aborts. */
  ends(signal: AbortSignal | undefined): Promise<BusCursor[number]> {
    return this.#lookUp("ends", signal);
  }

  /** The topic's log start offsets, from a lookup that starts after this call. Retries until the signal aborts. */
  starts(signal: AbortSignal | undefined): Promise<BusCursor[number]> {
    return this.#lookUp("starts", signal);
  }

  async #lookUp(bound: "starts" | "ends", signal: AbortSignal | undefined): Promise<BusCursor[number]> {
    for (;;) {
      const feed = await this.feed(signal);
      try {
        const offsets = await untilAborted(feed[bound](), signal);
        this.#failingSinceMs = undefined;
        return { topicId: feed.reader.topicId, offsets };
      } catch (error) {
        signal?.throwIfAborted();
        this.#failed(error);
      }
      await sleep(this.#host.clock, retryMs, signal);
    }
  }

  /**
   * Returns this node's shared reader of the topic, and waits until that is open.
   * @throws {ClusterError} once the topic is closed; the signal's reason.
   */
  async feed(signal: AbortSignal | undefined): Promise<Feed> {
    for (;;) {
      signal?.throwIfAborted();
      this.#closing.signal.throwIfAborted();
      this.usedMs = this.#host.clock.monotonicMs();
      this.refresh();
      if (this.#lease !== undefined) return this.#lease.feed;
      await untilAborted(this.#opening!, signal);
    }
  }

  add(entry: TrackEntry): void {
    const { track } = entry;
    track.add(entry);
    this.#matcher.add(entry);
    for (const scan of track.scans) if (scan?.members.has(track)) scan.matcher.add(entry);
    if (this.tracks.has(track)) return;
    this.tracks.add(track);
    this.refresh();
    if (this.#lease !== undefined && track.owner.from === undefined) this.#placeAtHead(track, entry);
    // A restored session's position depends on all its subscriptions, which it adds in this turn.
    else if (this.#unplaced.add(track).size === 1) this.#host.clock.defer(() => this.#placeWaiting());
  }

  remove(entry: TrackEntry): void {
    const { track } = entry;
    if (!track.remove(entry)) return;
    this.#matcher.remove(entry);
    for (const scan of track.scans) if (scan?.members.has(track)) scan.matcher.remove(entry);
    if (track.entries.size > 0) return;
    this.tracks.delete(track);
    this.#resuming.delete(track);
    this.#added.delete(track);
    if (!this.#unplaced.delete(track)) for (const partition of this.#partitions) partition.park(track);
  }

  /** Resumes a reader's deliveries in each partition where they are suspended. */
  resume(track: Track): void {
    if (track.next.length === 0) return;
    const isParked = track.isResuming && this.#partitions.some((_, at) => track.isParked(at));
    if (isParked) this.#resuming.add(track, this.lagOf(track));
    else this.#join(track);
  }

  /** The number of offsets between a reader's positions in this topic and the end offsets that this node knows. */
  lagOf(track: Track): number {
    const partitions = this.#lease?.feed.partitions ?? [];
    return track.next.reduce((sum, _, at) => sum + Math.max(0, (partitions[at]?.end ?? 0) - track.position(at)), 0);
  }

  /** A subscriber's current offsets in this topic. Undefined until the subscriber has been given start offsets. */
  cursorOf(track: Track): BusCursor[number] | undefined {
    if (track.next.length === 0) return undefined;
    // Leaving out the partitions that it has yet to enter makes a restored session wait for them again.
    const offsets = track.next.slice(0, track.openPartitions).map((_, partition) => track.position(partition));
    return { topicId: this.#topicId!, offsets };
  }

  /**
   * Resolves once the record was offered to the subscribers that keep up. Undefined if there is nothing to wait
   * for.
   */
  dispatched({ topicId, partition, offset }: RecordPosition): Promise<void> | undefined {
    if (this.tracks.size === 0 || topicId !== this.#topicId) return undefined;
    return this.#partitions[partition]?.passed(offset);
  }

  /** Starts reading the topic, restarts a read that has ended, and follows new partitions. */
  refresh(): void {
    const feed = this.#lease?.feed;
    if (feed === undefined) this.#open();
    else if (feed.isClosed || this.#host.feeds.topicOf(this.name)?.topicId !== this.#topicId) this.#reopen();
    else if (feed.partitions.length > this.#partitions.length) this.#extend(feed, []);
  }

  close(reason: Error): void {
    this.#closing.abort(reason);
    this.#added.close();
    this.#release();
  }

  #join(track: Track): void {
    for (const [at, partition] of this.#partitions.entries()) if (track.isParked(at)) partition.join(track);
  }

  /**
   * Stops reading the topic, and suspends all readers. The next read resumes them all, even those that waited in
   * `#resuming`.
   */
  #release(): void {
    this.#resuming.close();
    for (const partition of this.#partitions) {
      for (const track of this.tracks) if (!this.#unplaced.has(track)) partition.park(track);
      partition.close();
    }
    this.#partitions = [];
    this.#lease?.[Symbol.dispose]();
    this.#lease = undefined;
  }

  #reopen(): void {
    const failure = this.#lease?.feed.failure;
    if (failure !== undefined) {
      this.#failed(failure);
      this.#host.stalled(this.name, failureOf(failure).message);
    }
    this.#release();
    this.#open();
  }

  /**
   * Makes one attempt to start reading the topic. After a failure, a waiting caller or a periodic timer tries
   * again.
   */
  #open(): void {
    if (this.#closing.signal.aborted) return;
    this.#opening ??= this.#lookUpFeed().finally(() => {
      this.#opening = undefined;
    });
  }

  async #lookUpFeed(): Promise<void> {
    const { signal } = this.#closing;
    let lease: FeedLease | undefined;
    try {
      if (this.#failingSinceMs !== undefined) await sleep(this.#host.clock, retryMs, signal);
      const topic = await this.#host.ensure(this.name);
      signal.throwIfAborted();
      lease = this.#host.feeds.use("(subject bus)", this.name, topic);
      const ends = await lease.feed.ends();
      signal.throwIfAborted();
      this.#failingSinceMs = undefined;
      this.#attach(lease, ends);
    } catch (error) {
      lease?.[Symbol.dispose]();
      if (!signal.aborted) this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    const nowMs = this.#host.clock.monotonicMs();
    this.#failingSinceMs ??= nowMs;
    if (nowMs - this.#failingSinceMs >= waitLogMs) this.#host.stalled(this.name, failureOf(error).message);
  }

  #attach(lease: FeedLease, ends: readonly number[]): void {
    const { topicId } = lease.feed.reader;
    for (const track of this.tracks) {
      if (this.#unplaced.has(track)) continue;
      if (topicId === this.#topicId) this.#clamp(track, ends);
      else {
        // A recreated topic is new to everyone.
        track.next = ends.map(() => 0);
        this.#added.delete(track);
      }
      track.next.length = Math.min(track.next.length, ends.length);
      track.scans = [];
    }
    this.#topicId = topicId;
    this.#lease = lease;
    this.#extend(lease.feed, ends);
    this.#placeWaiting();
  }

  #extend(feed: Feed, ends: readonly number[]): void {
    const source: PartitionSource = {
      feed,
      matcher: this.#matcher,
      tracks: this.tracks,
      reopen: () => this.#reopen(),
    };
    const first = this.#partitions.length;
    for (const cached of feed.partitions.slice(first))
      this.#partitions.push(new BusPartition(this.#host, source, cached, ends[cached.partition] ?? 0));
    const count = this.#partitions.length;
    for (const track of this.tracks) {
      if (this.#unplaced.has(track)) continue;
      const known = track.next.length;
      for (let at = known; at < count; at += 1) track.next[at] = offsetIn(track.owner.from, this.#topicId!, at);
      for (let at = first; at < known; at += 1) if (track.isParked(at)) this.#partitions[at]!.join(track);
      if (known < count) this.#added.add(track, known);
    }
  }

  /**
   * Starts a new subscriber at the offsets that live delivery has reached. This may skip the records written since
   * `start` was looked up, which is allowed because they were concurrent with the subscribe request.
   */
  #placeAtHead(track: Track, { start }: TrackEntry): void {
    track.next = this.#partitions.map(({ live }, at) => Math.max(live.offset, offsetIn(start, this.#topicId!, at)));
    this.resume(track);
  }

  #placeWaiting(): void {
    const feed = this.#lease?.feed;
    if (feed === undefined) return;
    const { topicId } = feed.reader;
    const known = feed.partitions.map(({ end }) => end);
    const ahead: Track[] = [];
    for (const track of this.#unplaced) {
      track.next = this.#partitions.map((_, at) =>
        Math.max(track.startIn(topicId, at), offsetIn(track.owner.from, topicId, at)),
      );
      const stored = track.owner.from?.find((topic) => topic.topicId === topicId)?.offsets.length ?? 0;
      if (stored > 0 && stored < track.next.length) this.#added.add(track, stored);
      this.resume(track);
      if (isBeyond(track, topicId, known)) ahead.push(track);
    }
    this.#unplaced.clear();
    // The lookup fails only once the topic is closed.
    if (ahead.length > 0) this.#clampLater(ahead, topicId).catch(() => {});
  }

  async #clampLater(tracks: readonly Track[], topicId: TopicId): Promise<void> {
    const ends = await this.ends(undefined);
    if (ends.topicId !== topicId || topicId !== this.#topicId) return;
    const latest = ends.offsets.map((end, at) => Math.max(end, this.#lease?.feed.partitions[at]?.end ?? 0));
    for (const track of tracks) if (this.tracks.has(track)) this.#clamp(track, latest);
  }

  /**
   * Limits a reader's positions to the log ends. After an unclean election a stored position may lie beyond the
   * log, and would hide new records.
   */
  #clamp(track: Track, ends: readonly number[]): void {
    const topicId = this.#topicId!;
    if (!isBeyond(track, topicId, ends)) return;
    track.next = track.next.map((offset, at) => Math.min(offset, ends[at] ?? 0));
    for (const entry of track.entries)
      entry.start = [{ topicId, offsets: ends.map((end, at) => Math.min(offsetIn(entry.start, topicId, at), end)) }];
  }
}

/** Whether a reader's position, or the start of one of its subscriptions, is after the end of a log. */
function isBeyond({ next, entries }: Track, topicId: TopicId, ends: readonly number[]): boolean {
  const starts = [...new Set([...entries].map(({ start }) => start))];
  return ends.some((end, at) => next[at]! > end || starts.some((start) => offsetIn(start, topicId, at) > end));
}
