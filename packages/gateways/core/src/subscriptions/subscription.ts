// One subscriber's progress through its partitions. It holds offsets and no records, and each step
// sends it at most one event's worth from the shared cache.

import { decodedSize } from "@varve/client/tooling";
import { countWhile } from "@varve/model";
import type { RecordFilter } from "@varve/replay";
import { type Clock, sleep, type Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { Decoding } from "../reading/decoders.ts";
import type { CatchUpReads, CatchUpRequest } from "./catch-up.ts";
import type { Chunk, GapReason, SharedRecord } from "./chunk.ts";
import type { FeedPartition } from "./chunk-cache.ts";
import type { StreamEvent, StreamSink } from "./contract.ts";
import type { KeyView } from "./key-view.ts";
import { streamCacheTrustMs, streamEventBytesMax, streamKeepaliveMs } from "./limits.ts";
import type { Sampler } from "./sampler.ts";
import type { Scheduler } from "./scheduler.ts";
import { cursorTemplate, encodeStreamCursor } from "./stream-cursor.ts";
import { isTransient } from "./topic-reader.ts";
import type { Track, Tracks } from "./tracks.ts";

/** What the subscriptions of a node share. */
export interface SubscriptionHost {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly catchUp: CatchUpReads;
  sent(event: StreamEvent): void;
}

export interface SubscriptionOptions {
  readonly tracks: Tracks;
  readonly quota: RateQuota;
  /** Set if the subscription reads only one key. */
  readonly keyView: KeyView | undefined;
  readonly filter: RecordFilter | undefined;
  readonly decoding: Decoding | undefined;
  readonly sampler: Sampler | undefined;
  /** Called once, when the subscription ends. */
  readonly release: () => void;
}

/** Progress past filtered records is reported at most this often. */
const progressMs = 1_000;

export class Subscription {
  readonly #host: SubscriptionHost;
  readonly #options: SubscriptionOptions;
  readonly #openedMs: number;
  #sink: StreamSink | undefined;
  #ending: { readonly error: unknown } | undefined;
  /** The index of the topic to serve next, in round-robin order. */
  #nextTrack = 0;
  #nextPartition = 0;
  #sentMs = Number.NEGATIVE_INFINITY;
  #hasUnsentProgress = false;
  #isPositionDue = true;
  #isReconcileDue = true;
  #isSkipDue = false;
  #isCatchingUp = false;
  #isAligning = false;
  #isFetchingSchema = false;
  /** The monotonic time since which the subscription has been waiting for the scheduler to run it. */
  #dueMs: number | undefined;
  /** Whether the subscription is new, or its subscriber has stopped asking for records since the last were sent. */
  #wasPaused = true;
  /** When the subscriber last began to ask for records. It gets none that were deleted before then. */
  #askedMs = Number.NEGATIVE_INFINITY;
  /** The timer that resumes the subscription. Set only while its quota or sample rate is used up. */
  #delay: Timer | undefined;

  constructor(host: SubscriptionHost, options: SubscriptionOptions) {
    this.#host = host;
    this.#options = options;
    this.#openedMs = host.clock.monotonicMs();
  }

  start(sink: StreamSink): void {
    this.#sink = sink;
    if (this.#ending === undefined) this.resume();
    else sink.end(this.#ending.error);
  }

  /** The next offset that the subscription reads in a partition of its first topic. */
  offsetIn(partition: number): number | undefined {
    return this.#options.tracks.all[0]?.offsets[partition];
  }

  resume(): void {
    this.#dueMs ??= this.#host.clock.monotonicMs();
    this.#host.scheduler.schedule(this.#options.tracks.holder, this);
  }

  /** Ends the subscription with this error. Idempotent. */
  end(error: unknown): void {
    if (this.#ending !== undefined) return;
    this.#ending = { error };
    this.#delay?.cancel();
    this.#options.keyView?.stopWatching();
    for (const { feed } of this.#options.tracks.all) feed?.forget(this);
    this.#options.release();
    this.#sink?.end(error);
  }

  /** Does the subscription's periodic work. Called a few times per second. */
  tick(nowMs: number, hasMetadataChanged: boolean): void {
    this.#isReconcileDue ||= hasMetadataChanged;
    this.#isPositionDue ||= nowMs - this.#sentMs >= (this.#hasUnsentProgress ? progressMs : streamKeepaliveMs);
    if ((this.#isReconcileDue || this.#isPositionDue) && this.#isWritable) this.resume();
  }

  /** Sends the subscriber its next event, if there is one. The scheduler calls this. */
  step(): void {
    const dueMs = this.#dueMs ?? this.#host.clock.monotonicMs();
    this.#dueMs = undefined;
    this.#options.keyView?.stopWatching();
    try {
      if (this.#isWritable && this.#isPositionDue) this.#send({ kind: "position" });
      if (this.#isWritable && this.#isReconcileDue) this.#reconcile();
      if (this.#delay !== undefined || this.#isFetchingSchema) return;
      if (this.#isWritable && this.#isSkipDue) this.#skipAhead();
      if (this.#sink?.credit === 0) this.#wasPaused = true;
      else if (this.#isWritable) this.#advance(dueMs);
    } catch (error) {
      this.end(error);
    }
  }

  get #isWritable(): boolean {
    return this.#ending === undefined && this.#sink?.isWritable === true;
  }

  #send(event: StreamEvent): void {
    const { selector, all } = this.#options.tracks;
    this.#sentMs = this.#host.clock.monotonicMs();
    this.#isPositionDue = false;
    this.#hasUnsentProgress = false;
    this.#host.sent(event);
    this.#sink!.send(event, encodeStreamCursor(selector, all));
  }

  #reconcile(): void {
    for (const event of this.#options.tracks.reconcile()) {
      this.#send(event);
      if (!this.#isWritable) return;
    }
    this.#isReconcileDue = false;
  }

  /** Sends records from the next partition that has some in the cache, or else waits for new records. */
  #advance(dueMs: number): void {
    const { tracks, quota, keyView } = this.#options;
    const delayMs = quota.delayMs();
    // A short wait lets a raised quota take effect.
    if (delayMs > 0) return this.#wait(Math.min(delayMs, progressMs));
    this.#alignTracks();
    const trustedMs = this.#trustedSince(dueMs);
    let isChecking = false;
    for (const [track, partition] of this.#inTurn()) {
      const offset = track.offsets[partition.partition]!;
      const chunk = this.#chunkAt(partition, offset);
      if (chunk === undefined) {
        if (offset > partition.head) track.feed!.want(partition, offset);
        else if (offset < partition.head) this.#catchUp(track, partition, offset);
      } else if (Math.max(chunk.fetchedMs, partition.startCheckedMs) < trustedMs) {
        isChecking = true;
        this.#catchUp(track, partition, "start");
      } else {
        if (tracks.isReadable(track)) this.#deliver(track, partition);
        else this.#isReconcileDue = true;
        return this.resume();
      }
    }
    // A check that cached records still exist must count however long it takes, or a slow one would be repeated
    // forever.
    if (isChecking) this.#dueMs = dueMs;
    for (const track of tracks.all) {
      const { feed } = track;
      if (feed?.failure !== undefined) throw feed.failure;
      if (keyView === undefined) feed?.wait(this);
      else if (feed !== undefined) keyView.watch(track, feed, this);
    }
  }

  #chunkAt(partition: FeedPartition, offset: number): Chunk | undefined {
    return partition.chunkAt(offset) ?? this.#options.keyView?.ownChunkAt(partition, offset);
  }

  /**
   * Returns the earliest monotonic time at which a check of the log still counts as recent. A cached record is
   * sent only if the log was seen to hold it since then.
   */
  #trustedSince(dueMs: number): number {
    // The condition spares a subscriber with little credit a check for every grant.
    if (this.#wasPaused && dueMs - this.#askedMs >= streamCacheTrustMs) this.#askedMs = dueMs;
    this.#wasPaused = false;
    return Math.max(this.#askedMs, dueMs - streamCacheTrustMs);
  }

  /** Yields each partition once, starting after the one that was served last. */
  *#inTurn(): Generator<readonly [Track, FeedPartition]> {
    const { all } = this.#options.tracks;
    const [firstTrack, firstPartition] = [this.#nextTrack, this.#nextPartition];
    for (let turn = 0; turn <= all.length && all.length > 0; turn += 1) {
      const track = all[(firstTrack + turn) % all.length]!;
      // A closed feed's topic is gone, which the next tick reports.
      const partitions =
        track.feed === undefined || track.feed.isClosed || !track.isAligned ? [] : track.feed.partitions;
      const end = turn === all.length ? Math.min(firstPartition, partitions.length) : partitions.length;
      for (let at = turn === 0 ? firstPartition : 0; at < end; at += 1)
        if (track.offsets[at] !== undefined) yield [track, partitions[at]!];
    }
  }

  #endTurn(track: Track, { partition }: FeedPartition): void {
    this.#nextTrack = this.#options.tracks.all.indexOf(track);
    this.#nextPartition = partition + 1;
  }

  #deliver(track: Track, source: FeedPartition): void {
    const { tracks, quota, keyView, filter, decoding, sampler } = this.#options;
    const { partition } = source;
    let offset = track.offsets[partition]!;
    let chunk = this.#chunkAt(source, offset);
    this.#endTurn(track, source);
    if (offset < source.start) return this.#skip(track, partition, source.start, "retention");
    if (chunk?.gap !== undefined) return this.#skip(track, partition, chunk.next, chunk.gap);
    let recordsMax = Math.min(
      this.#sink!.credit,
      sampler?.allowance(this.#host.clock.monotonicMs()) ?? Number.POSITIVE_INFINITY,
    );
    const records: SharedRecord[] = [];
    let [bytes, decodedBytes] = [0, 0];
    const hasSpace = () =>
      records.length < recordsMax && bytes + decodedBytes < streamEventBytesMax && !this.#isFetchingSchema;
    for (; chunk !== undefined && chunk.gap === undefined && hasSpace(); chunk = this.#chunkAt(source, offset)) {
      // A chunk may be older than a schema's denial or outage that has ended since.
      const readMs = Math.max(chunk.readMs, this.#openedMs);
      const candidates = keyView?.recordsIn(chunk) ?? chunk.records;
      let at = countWhile(candidates, ({ record }) => record.offset < offset);
      for (; at < candidates.length && hasSpace(); at += 1) {
        const shared = candidates[at]!;
        const decoded = decoding?.decoder.decode(shared.record, decoding.needs, readMs);
        if (decoded instanceof Promise) {
          this.#awaitSchema(decoded);
          break;
        }
        const own = (decoded?.key ?? decoded?.value) === undefined ? shared : shared.withDecoded(decoded!);
        bytes += shared.bytes;
        if (own !== shared) decodedBytes += decodedSize(decoded!);
        try {
          if (filter === undefined || own.matches(filter)) records.push(decoding?.isShown ? own : shared);
        } catch (error) {
          // The earlier matches are sent first. The next turn then fails at this record.
          if (records.length === 0) throw error;
          recordsMax = 0;
          break;
        }
      }
      offset = candidates[at]?.record.offset ?? chunk.next;
    }
    track.offsets[partition] = offset;
    this.#hasUnsentProgress = true;
    // Filtered records count too, since they were read.
    quota.charge(bytes);
    if (sampler?.take(records.length)) {
      this.#isSkipDue = true;
      this.#wait(sampler.waitMs([...this.#inTurn()].length));
    }
    if (records.length === 0) return;
    let cursorAt: ((offset: number) => string) | undefined;
    const cursorAfter = ({ record }: SharedRecord) => {
      cursorAt ??= cursorTemplate(tracks.selector, tracks.all, track, partition);
      return cursorAt(record.offset + 1);
    };
    this.#send({ kind: "records", records, cursorAfter });
  }

  #skipAhead(): void {
    const sampler = this.#options.sampler!;
    const partitions = [...this.#inTurn()];
    const backlog = partitions.reduce((sum, [{ offsets }, { partition, end }]) => sum + end - offsets[partition]!, 0);
    const kept = sampler.kept(partitions.length);
    for (const [track, { partition, end }] of sampler.shouldSkip(backlog) ? partitions : []) {
      if (!this.#isWritable) return;
      if (end - kept > track.offsets[partition]!) this.#skip(track, partition, end - kept, "sample");
    }
    this.#isSkipDue = false;
  }

  #skip({ name, offsets }: Track, partition: number, to: number, reason: GapReason): void {
    const from = offsets[partition]!;
    offsets[partition] = to;
    this.#send({ kind: "gap", topic: name, partition, from, to, reason });
  }

  #catchUp(track: Track, partition: FeedPartition, offset: CatchUpRequest["offset"]): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    const checkedMs = partition.startCheckedMs;
    const { tracks, quota, keyView } = this.#options;
    const only = offset === "start" || !tracks.usesKeyIndex(track) ? undefined : keyView?.indexedRead(partition);
    this.#host.catchUp.request(tracks.holder, { feed: track.feed!, partition, offset, only }, (error) => {
      this.#isCatchingUp = false;
      if (error !== undefined) return this.end(error);
      const chunk = offset === "start" ? undefined : this.#chunkAt(partition, offset);
      // A search for a key without an index reads every record, as a filter does.
      if (keyView !== undefined && only === undefined && chunk !== undefined)
        quota.charge(chunk.records.reduce((sum, { bytes }) => sum + bytes, 0));
      // After a failed read, other partitions go first.
      const hasFailed = offset === "start" ? partition.startCheckedMs === checkedMs : chunk === undefined;
      if (hasFailed && track.feed !== undefined) this.#endTurn(track, partition);
      this.resume();
    });
  }

  /**
   * Checks the subscription's offsets against the log before a topic is read again. The log may have lost its tail
   * while the subscriber was denied the topic.
   */
  #alignTracks(): void {
    const { tracks } = this.#options;
    const track = tracks.all.find(({ feed, isAligned }) => !isAligned && feed?.isClosed === false);
    if (track === undefined || this.#isAligning) return;
    this.#isAligning = true;
    const retry = (error: unknown) => (isTransient(error) ? sleep(this.#host.clock, progressMs) : this.end(error));
    void tracks
      .align(track)
      .catch(retry)
      .then(() => {
        this.#isAligning = false;
        this.resume();
      });
  }

  /** Pauses until a record's schema is fetched. The next step decodes the record again, from the cache. */
  #awaitSchema(fetching: Promise<unknown>): void {
    this.#isFetchingSchema = true;
    fetching.then(
      () => {
        this.#isFetchingSchema = false;
        this.resume();
      },
      (error: unknown) => this.end(error),
    );
  }

  #wait(delayMs: number): void {
    this.#delay = this.#host.clock.setTimer(delayMs, () => {
      this.#delay = undefined;
      this.resume();
    });
  }
}
