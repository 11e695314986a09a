// Delivers one partition's records to subscribers. Those at the same offset form a group (a scan), and the live
// scan serves all that keep up. A subscriber that has fallen behind starts a scan of its own, and a scan that
// reaches the next one merges with it.

import type { TopicId } from "@varve/client";
import { failureOf, type ProtocolName } from "@varve/model";
import { redriveMarkOf } from "@varve/record";
import { type Clock, sleep, stepBudgetMs } from "@varve/runtime";
import { holderOf } from "../fairness/fair-pool.ts";
import type { Routes } from "../subjects/routes.ts";
import type { CatchUpReads } from "../subscriptions/catch-up.ts";
import type { Chunk, SharedRecord } from "../subscriptions/chunk.ts";
import type { FeedPartition } from "../subscriptions/chunk-cache.ts";
import type { Feed, Waiter } from "../subscriptions/feed.ts";
import type { Scheduler } from "../subscriptions/scheduler.ts";
import type { BusCaller } from "./contract.ts";
import { LaggingScans, scanAt } from "./lagging-scans.ts";
import type { Loss } from "./loss-log.ts";
import { RecordMessage } from "./message.ts";
import { type Matcher, offsetIn, type Scan, type Track, type TrackEntry } from "./track.ts";

/** The services and metrics that a node's publish/subscribe delivery (the subject bus) shares among all partitions. */
export interface BusHost {
  readonly clock: Clock;
  readonly routes: Routes;
  readonly scheduler: Scheduler;
  readonly catchUp: CatchUpReads;
  delivered(protocol: ProtocolName, count: number): void;
  expired(protocol: ProtocolName, count: number): void;
  lost(caller: BusCaller, loss: Loss): void;
  /** Reports that reads of a topic are failing. They are retried. */
  stalled(topic: string, cause: string): void;
  /** Reports an error that a subscriber's callback has thrown. */
  failed(error: unknown): void;
}

export interface PartitionSource {
  readonly feed: Feed;
  /** The index of all subscriptions to the topic. Every partition uses it to match records for readers that keep up. */
  readonly matcher: Matcher;
  readonly tracks: ReadonlySet<Track>;
  /** Starts reading the topic's records again, after this node's shared reader of the topic (`feed`) has closed. */
  reopen(): void;
}

/**
 * The name under which publish/subscribe delivery is scheduled, so that it gets the same share of time as one
 * user's streams.
 */
const busHolder = "(subject bus)";
/** How many records and deliveries are processed between two checks of whether the time slice is over. */
const workPerClockCheck = 16;
/** The backoff after a read has failed with an error that is not transient. */
const readBackoffMs = 1_000;
/** How many reads for lagging subscribers must fail in a row with a transient error before that is logged. */
const quietReadFailuresMax = 5;

export class BusPartition implements Waiter {
  readonly live: Scan;
  readonly #host: BusHost;
  readonly #source: PartitionSource;
  readonly #cached: FeedPartition;
  readonly #index: number;
  readonly #topic: string;
  readonly #topicId: TopicId;
  readonly #lagging: LaggingScans;
  #waiters: { readonly offset: number; readonly resolve: () => void }[] = [];
  readonly #joining = new Set<Track>();
  #work = 0;
  #isStepping = false;
  #isClosed = false;

  constructor(host: BusHost, source: PartitionSource, cached: FeedPartition, offset: number) {
    this.#host = host;
    this.#source = source;
    this.#cached = cached;
    this.#index = cached.partition;
    this.#topic = source.feed.reader.topic;
    this.#topicId = source.feed.reader.topicId;
    this.live = scanAt(offset, source.matcher);
    this.#lagging = new LaggingScans(this.#index, this.live);
    this.resume();
  }

  /** Resumes a suspended reader's deliveries from this partition, at the offset in `track.next`. */
  join(track: Track): void {
    // Joining a scan in the middle of a record would miss that record.
    if (this.#isStepping) {
      this.#joining.add(track);
      return;
    }
    const offset = track.next[this.#index]!;
    if (offset >= this.live.offset) {
      track.scans[this.#index] = this.live;
      return;
    }
    this.#lagging.join(track, offset);
    this.resume();
  }

  /** Suspends a reader's deliveries from this partition, and keeps its position in `track.next`. */
  park(track: Track): void {
    const scan = track.scans[this.#index];
    this.#joining.delete(track);
    track.next[this.#index] = track.position(this.#index);
    track.scans[this.#index] = undefined;
    if (!scan?.members.delete(track)) return;
    scan.matcher.leave(track);
    if (scan.members.size > 0) return;
    // The scan is empty now, and is removed when it next runs.
    this.#lagging.needsTurn(scan);
    this.resume();
  }

  /**
   * Resolves once the record at this offset was offered to the subscribers that are not lagging, or the partition
   * has closed. Returns undefined if the record was already offered.
   */
  passed(offset: number): Promise<void> | undefined {
    if (offset < this.live.offset) return undefined;
    return new Promise((resolve) => this.#waiters.push({ offset, resolve }));
  }

  resume(): void {
    this.#host.scheduler.schedule(busHolder, this);
  }

  close(): void {
    this.#isClosed = true;
    this.#source.feed.forget(this);
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }

  /** Delivers the partition's records for one time slice. The scheduler calls this. */
  step(): void {
    if (this.#isClosed) return;
    this.#isStepping = true;
    this.#takeTurns();
    this.#isStepping = false;
    for (const track of this.#joining) if (!this.#isClosed) this.join(track);
    this.#joining.clear();
  }

  #takeTurns(): void {
    const { clock } = this.#host;
    this.#advance(this.live, clock.monotonicMs() + stepBudgetMs / 2);
    if (this.#waiters.length > 0) this.#waiters = this.#waiters.filter((waiter) => this.#stillWaits(waiter));
    const endMs = clock.monotonicMs() + stepBudgetMs / 2;
    for (let scan = this.#lagging.takeTurn(); scan !== undefined; scan = this.#lagging.takeTurn()) {
      this.#advance(scan, endMs);
      if (clock.monotonicMs() < endMs) continue;
      this.resume();
      break;
    }
    for (let scan = this.#lagging.takeRead(); scan !== undefined; scan = this.#lagging.takeRead()) this.#read(scan);
  }

  #stillWaits({ offset, resolve }: { readonly offset: number; readonly resolve: () => void }): boolean {
    if (offset < this.live.offset) resolve();
    return offset >= this.live.offset;
  }

  /**
   * Delivers records from a position in the log (`scan`) to the readers there, until it has to wait, has ended, or
   * its time is up.
   */
  #advance(scan: Scan, endMs: number): void {
    const isLive = scan === this.live;
    while (!this.#isClosed) {
      if (!isLive && this.#lagging.retire(scan)) return;
      const chunk = this.#cached.chunkAt(scan.offset);
      if (chunk === undefined) return this.#fetch(scan);
      if (chunk.gap !== undefined) this.#skip(scan, chunk);
      else if (!this.#offerChunk(scan, chunk, endMs)) {
        if (!isLive && !this.#lagging.retire(scan)) this.#lagging.needsTurn(scan);
        return this.resume();
      }
    }
  }

  /** The offset at which a group of lagging readers (`scan`) catches up with the next group, and must merge with it. */
  #limitOf(scan: Scan): number {
    return scan === this.live ? Number.POSITIVE_INFINITY : this.#lagging.limitOf(scan);
  }

  #fetch(scan: Scan): void {
    const { feed } = this.#source;
    if (scan !== this.live) this.#lagging.needsRead(scan);
    else if (scan.offset >= this.#cached.head) {
      feed.want(this.#cached, scan.offset);
      feed.wait(this);
    } else if (!scan.isReading) this.#read(scan);
  }

  /**
   * Requests a log read for a group of lagging readers (`scan`). A read that keeps failing holds up only the
   * readers that need it.
   */
  #read(scan: Scan): void {
    const { feed } = this.#source;
    const { offset, members } = scan;
    const [member] = members;
    const holder = member === undefined ? busHolder : holderOf(member.owner.caller.session.principal);
    const end = () => {
      scan.isReading = false;
      if (this.#isClosed) return;
      if (feed.isClosed) return this.#source.reopen();
      if (scan !== this.live) this.#lagging.readEnded(scan);
      this.resume();
    };
    scan.isReading = true;
    this.#host.catchUp.request(holder, { feed, partition: this.#cached, offset }, (error) => {
      if (this.#isClosed || feed.isClosed) return end();
      scan.failedReads = this.#cached.chunkAt(offset) === undefined ? scan.failedReads + 1 : 0;
      if (error !== undefined || scan.failedReads >= quietReadFailuresMax) {
        const cause = error === undefined ? "the partition is unavailable" : failureOf(error).message;
        this.#host.stalled(this.#topic, `cannot read offset ${offset} of partition ${this.#index}: ${cause}`);
      }
      if (error === undefined) end();
      else sleep(this.#host.clock, readBackoffMs, feed.signal).then(end, end);
    });
  }

  #skip(scan: Scan, gap: Chunk): void {
    const [topic, topicId, partition] = [this.#topic, this.#topicId, this.#index];
    const next = Math.min(gap.next, this.#limitOf(scan));
    const skipping = [...(scan === this.live ? this.#source.tracks : scan.members)]
      .filter((track) => track.scans[partition] === scan && !track.owner.isClosed)
      .map((track) => [track.owner, Math.max(track.position(partition), track.startIn(topicId, partition))] as const);
    scan.offset = next;
    for (const [{ caller, subscriber }, from] of skipping) {
      if (from >= next) continue;
      if (!subscriber.isStandIn) this.#host.lost(caller, { topic, partition, from, next, gap: gap.gap! });
      subscriber.skipped?.({ topic, topicId, partition, offset: from }, next);
    }
  }

  /**
   * Delivers a range of cached records (`chunk`) to the subscribers that share one position in the log (`scan`).
   * @returns false if the time slice is used up.
   */
  #offerChunk(scan: Scan, chunk: Chunk, endMs: number): boolean {
    const { records } = chunk;
    const limit = this.#limitOf(scan);
    for (let at = chunk.indexOf(scan.offset); at < records.length && scan.matcher.protocols.size > 0; at += 1) {
      const shared = records[at]!;
      if (shared.record.offset >= limit) break;
      scan.offset = shared.record.offset;
      for (const protocol of scan.matcher.protocols.keys()) this.#offer(scan, protocol, shared);
      scan.offset += 1;
      this.#work += 1;
      if (this.#work < workPerClockCheck) continue;
      this.#work = 0;
      if (this.#host.clock.monotonicMs() >= endMs) return false;
    }
    scan.offset = Math.min(limit, chunk.next);
    return true;
  }

  #offer(scan: Scan, protocol: ProtocolName, { record, bytes }: SharedRecord): void {
    const message = new RecordMessage(protocol, this.#topicId, record);
    const entries = scan.matcher.protocols.get(protocol)!.match(message.subject);
    if (entries.length === 0) return;
    // A writer of one topic must not reach subscribers with a subject that belongs in another.
    const isRouted =
      this.#topic === protocol || this.#host.routes.route(protocol, message.subject).topic === this.#topic;
    if (!isRouted && entries.some(({ filter }) => filter.topic === undefined)) return;
    // A redriven copy is for one queue or group. Subscribers were offered the original.
    if (record.headers.length > 1 && redriveMarkOf(record, this.#topicId)?.isScoped) return;
    const tracks = this.#tracksOf(scan, entries, record.offset);
    const expiresAtMs = record.headers.length === 0 ? undefined : message.expiresAtMs;
    const isExpired = expiresAtMs !== undefined && expiresAtMs <= this.#host.clock.wallMs();
    let delivered = 0;
    for (const track of tracks) {
      if (!isExpired && track.scans[this.#index] === scan && this.#deliver(track, message, bytes)) delivered += 1;
      track.matches.length = 0;
    }
    this.#work += entries.length;
    if (isExpired) this.#host.expired(protocol, tracks.length);
    else this.#host.delivered(protocol, delivered);
  }

  /**
   * Groups the subscriptions that match the record at `offset` by subscriber, and collects their values in each
   * subscriber's `Track.matches`.
   */
  #tracksOf(scan: Scan, entries: readonly TrackEntry[], offset: number): readonly Track[] {
    const partition = this.#index;
    const tracks: Track[] = [];
    for (const { track, value, start } of entries) {
      if (track.scans[partition] !== scan || offset < track.next[partition]!) continue;
      if (offset >= offsetIn(start, this.#topicId, partition) && track.matches.push(value) === 1) tracks.push(track);
    }
    return tracks;
  }

  #deliver(track: Track, message: RecordMessage, bytes: number): boolean {
    const { owner } = track;
    const { session, clientId } = owner.caller;
    if (!session.permissions.allowsKey("read", this.#topic, message.key, clientId)) return false;
    if (!owner.isReady(message)) {
      this.park(track);
      return false;
    }
    track.next[this.#index] = message.record.offset + 1;
    track.isResuming = false;
    try {
      owner.took(bytes, owner.subscriber.deliver(message, track.matches));
    } catch (error) {
      this.#host.failed(error);
    }
    return true;
  }
}
