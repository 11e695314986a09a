// The leader end of a replication stream to one follower broker. Appends are pushed in one message
// per event loop turn. Lagging partitions are read round-robin; a disk read blocks only its
// partition.

import type {
  FollowerEntry,
  FollowerMessage,
  LeaderEntry,
  LeaderMessage,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
  ReplicationSubject,
} from "@varve/api";
import type { ReadResult } from "@varve/log";
import { ClusterError, type Failure, failureOf, type PartitionId, partitionKey } from "@varve/model";
import { type Clock, DiskError, type Timer } from "@varve/runtime";
import { comparePosition } from "../comparison.ts";
import type { FollowerEnds } from "../leadership.ts";
import type { Partition } from "../partition.ts";
import { Feed, type FeedStream } from "./feed.ts";
import { linkWindowBytesMin } from "./link-window.ts";
import { PartitionMap } from "./partition-map.ts";

/** Batch bytes per message, and per catch-up read. A larger batch is sent alone. */
export const replicationMessageBytesMax = 262_144;
/** Entries per message, in either direction. */
export const replicationEntriesMax = 1_000;
/** Concurrent disk reads per stream, including results not yet sent. */
export const coldReadsMax = 4;
/** The cap on a follower's accumulated credit. */
export const replicationCreditBytesMax = 67_108_864;
/** The cap on unsent responses, against a follower that sends positions but never reads. */
export const replicationAnswersMax = 200_000;
/** How long a watermark update waits for a batch to carry it. */
export const watermarkDelayMs = 50;

export interface LeaderStreamOptions {
  readonly follower: PeerIdentity;
  readonly stream: PeerStream<LeaderMessage>;
  readonly clock: Clock;
  readonly find: (id: PartitionId) => Partition | undefined;
  /** Called when the follower could join the partition's ISR. */
  readonly mayJoin: (partition: Partition) => void;
}

export class LeaderStream implements PeerStreamEvents<FollowerMessage>, FeedStream {
  readonly #options: LeaderStreamOptions;
  readonly #feeds = new PartitionMap<Feed>();
  /** Unsent responses, at most one per position. */
  #answers: LeaderEntry[] = [];
  /** Senders with an entry in the pending message. */
  #message: Feed[] = [];
  #messageBytes = 0;
  /** Lagging senders, in round-robin order. */
  readonly #queue = new Set<Feed>();
  /** Lagging senders waiting for a disk read slot. */
  readonly #cold = new Set<Feed>();
  #reads = 0;
  #stale: Feed[] = [];
  #staleTimer: Timer | undefined;
  #creditBytes = 0;
  /** The transport's buffer is full. */
  #isFull = false;
  #isDue = false;
  #isClosed = false;

  constructor(options: LeaderStreamOptions) {
    this.#options = options;
  }

  message({ entries, creditBytes }: FollowerMessage): void {
    if (this.#isClosed) return;
    this.#creditBytes = Math.min(this.#creditBytes + creditBytes, replicationCreditBytesMax);
    for (const entry of entries) {
      if (!this.#isClosed) this.#take(entry);
    }
    this.#leaveSoon();
  }

  room(): void {
    this.#isFull = false;
    this.#leave();
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#staleTimer?.cancel();
    for (const feed of this.#feeds.values()) this.#detach(feed);
  }

  /** Closes both ends. */
  close(error?: ClusterError): void {
    if (this.#isClosed) return;
    this.closed();
    this.#options.stream.close(error);
  }

  get takesBatches(): boolean {
    return this.#queue.size === 0 && this.#hasCredit;
  }

  put(feed: Feed, chunks: readonly Uint8Array[], byteLength: number): void {
    // Entries per message are capped, so flushing the pending bytes may take several sends.
    while (this.#messageBytes > 0 && this.#messageBytes + byteLength > replicationMessageBytesMax) this.#send();
    for (const chunk of chunks) feed.chunks.push(chunk);
    feed.byteLength += byteLength;
    this.#messageBytes += byteLength;
    this.#creditBytes -= byteLength;
    this.#mention(feed);
  }

  enqueue(feed: Feed): void {
    if (feed.isReading || this.#cold.has(feed)) return;
    this.#queue.add(feed);
    this.#leaveSoon();
  }

  watermarksMoved(feed: Feed): void {
    if (feed.isStale) return;
    feed.isStale = true;
    this.#stale.push(feed);
    this.#staleTimer ??= this.#options.clock.setTimer(watermarkDelayMs, () => this.#tellWatermarks());
  }

  ended(feed: Feed): void {
    const failure: Failure = { code: "NOT_LEADER_OR_FOLLOWER", message: `${partitionKey(feed.subject.id)}: the epoch has ended here` };
    this.#refuse(feed, failure);
  }

  get #hasCredit(): boolean {
    return this.#creditBytes > 0 && !this.#isFull && !this.#isClosed;
  }

  #take(entry: FollowerEntry): void {
    if (entry.kind === "position") return this.#compare(entry);
    const feed = this.#feeds.get(entry.id);
    // Ignore entries from another epoch or generation.
    if (feed?.subject.leaderEpoch !== entry.leaderEpoch || feed.subject.generation !== entry.generation) return;
    if (entry.kind === "leave") return this.#end(feed);
    this.#hear(feed, entry);
  }

  #compare(entry: Extract<FollowerEntry, { kind: "position" }>): void {
    const { id, leaderEpoch, generation } = entry;
    const subject: ReplicationSubject = { id, leaderEpoch, generation };
    const before = this.#feeds.get(id);
    if (before !== undefined) this.#end(before);
    const partition = this.#options.find(id);
    if (partition === undefined) {
      const message = `${partitionKey(id)} is not on this broker`;
      return this.#answer({ ...subject, kind: "refused", failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message } });
    }
    // The epochs must match: a leader of another epoch may yet have to truncate its own log.
    const led = partition.led(leaderEpoch);
    if (led.kind === "failed") return this.#answer({ ...subject, kind: "refused", failure: led.failure });
    const comparison = comparePosition(partition.log, entry);
    if (comparison.kind !== "matches") return this.#answer({ ...subject, ...comparison });
    const feed = new Feed(this, subject, partition, led.leadership, entry.logEnd);
    this.#feeds.set(id, feed);
    this.#hear(feed, entry);
    this.#mention(feed);
    if (feed.next < partition.log.logEnd) this.enqueue(feed);
  }

  #hear(feed: Feed, ends: FollowerEnds): void {
    const { nodeId, incarnation } = this.#options.follower;
    if (ends.durableEnd > ends.logEnd || ends.logEnd > feed.next) {
      const claim = `${ends.durableEnd} of ${ends.logEnd} are durable, ${feed.next} was sent`;
      return this.close(new ClusterError("INVALID_REQUEST", `${partitionKey(feed.subject.id)}: broker ${nodeId} claims that ${claim}`));
    }
    if (feed.leadership.hear(nodeId, incarnation, ends)) this.#options.mayJoin(feed.partition);
  }

  #answer(entry: LeaderEntry): void {
    if (this.#answers.length === replicationAnswersMax) {
      return this.close(new ClusterError("THROTTLING_QUOTA_EXCEEDED", `${replicationAnswersMax} answers to positions were not read`));
    }
    this.#answers.push(entry);
    this.#leaveSoon();
  }

  #refuse(feed: Feed, failure: Failure): void {
    this.#end(feed);
    this.#answer({ ...feed.subject, kind: "refused", failure });
  }

  #detach(feed: Feed): void {
    feed.end();
    feed.leadership.lost(this.#options.follower.nodeId);
  }

  #end(feed: Feed): void {
    this.#detach(feed);
    this.#feeds.delete(feed.subject.id);
    this.#queue.delete(feed);
    this.#cold.delete(feed);
    if (feed.fetched !== undefined) this.#readIsOver(feed);
    // This sender may have been next for a read slot; pass it on.
    else this.#nextCold();
  }

  /** Adds an entry to the pending message. Every entry carries the latest watermarks. */
  #mention(feed: Feed): void {
    if (!feed.isInMessage) {
      feed.isInMessage = true;
      this.#message.push(feed);
    }
    this.#leaveSoon();
  }

  #tellWatermarks(): void {
    this.#staleTimer = undefined;
    const stale = this.#stale;
    this.#stale = [];
    for (const feed of stale) {
      feed.isStale = false;
      if (!feed.isOver && !feed.isUpToDate) this.#mention(feed);
    }
  }

  /** Flushes at the end of the event loop turn, to coalesce its appends. */
  #leaveSoon(): void {
    if (this.#isDue || this.#isFull) return;
    this.#isDue = true;
    this.#options.clock.defer(() => {
      this.#isDue = false;
      this.#leave();
    });
  }

  #leave(): void {
    // A sender that still lags is re-queued, and this loop visits it again.
    for (const feed of this.#queue) {
      if (!this.#hasCredit) break;
      this.#queue.delete(feed);
      this.#serve(feed);
    }
    while (!this.#isFull && !this.#isClosed && (this.#answers.length > 0 || this.#message.length > 0)) this.#send();
  }

  #serve(feed: Feed): void {
    const { log, config } = feed.partition;
    if (feed.fetched !== undefined) {
      const { fetched } = feed;
      this.#readIsOver(feed);
      if (fetched.kind === "failed") return this.#refuse(feed, fetched.failure);
      return this.#serveResult(feed, fetched);
    }
    if (this.#reads >= coldReadsMax && log.isOnDiskOnly(feed.next)) {
      this.#cold.add(feed);
      return;
    }
    try {
      // Cap reads at `segment.bytes`, so that the follower rolls segments near where the leader
      // does.
      const bytesMax = Math.min(replicationMessageBytesMax, config["segment.bytes"], Math.max(this.#creditBytes, linkWindowBytesMin));
      const read = log.read(feed.next, bytesMax, log.logEnd);
      if (read instanceof Promise) void this.#fetch(feed, read);
      else this.#serveResult(feed, read);
    } catch (error) {
      this.#refuse(feed, failureOf(error));
    }
  }

  #serveResult(feed: Feed, read: ReadResult): void {
    switch (read.kind) {
      case "batches":
        if (read.byteLength === 0) return;
        feed.next = read.nextOffset;
        this.put(feed, read.chunks, read.byteLength);
        if (feed.next < feed.partition.log.logEnd) this.enqueue(feed);
        return;
      case "damaged":
        return this.#refuse(feed, { code: "CORRUPT_MESSAGE", message: read.error.message });
      case "out-of-range":
        // Retention has overtaken the follower.
        this.#end(feed);
        return this.#answer({ ...feed.subject, kind: "out-of-range", logStart: read.logStart });
    }
  }

  async #fetch(feed: Feed, read: Promise<ReadResult>): Promise<void> {
    feed.isReading = true;
    this.#reads += 1;
    try {
      feed.fetched = await read;
    } catch (error) {
      const isDisk = error instanceof DiskError;
      feed.fetched = { kind: "failed", failure: isDisk ? { code: "KAFKA_STORAGE_ERROR", message: error.message } : failureOf(error) };
    }
    feed.isReading = false;
    if (feed.isOver) this.#readIsOver(feed);
    else this.enqueue(feed);
  }

  #readIsOver(feed: Feed): void {
    feed.fetched = undefined;
    this.#reads -= 1;
    this.#nextCold();
  }

  #nextCold(): void {
    const [next] = this.#cold;
    if (next === undefined) return;
    this.#cold.delete(next);
    this.enqueue(next);
  }

  #send(): void {
    const entries = this.#answers.splice(0, replicationEntriesMax);
    const feeds = this.#message.splice(0, replicationEntriesMax - entries.length);
    for (const feed of feeds) {
      const { isOver, byteLength } = feed;
      const entry = feed.takeEntry();
      if (!isOver) entries.push(entry);
      else this.#creditBytes += byteLength;
    }
    if (this.#message.length === 0) this.#messageBytes = 0;
    if (entries.length > 0) this.#isFull = !this.#options.stream.send({ entries });
  }
}
