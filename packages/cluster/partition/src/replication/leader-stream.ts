// The leader end of a replication stream to one follower broker. Appends are pushed in one message
// per event loop turn. Lagging partitions take turns, in-sync ones first; a disk read blocks only
// its partition.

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
import {
  appended,
  ClusterError,
  type Failure,
  failureOf,
  invariant,
  type NodeId,
  type PartitionId,
  partitionKey,
} from "@varve/model";
import { type Allowance, alignedDelayMs, type Clock, DiskError, releaseAll, type Timer } from "@varve/runtime";
import { comparePosition } from "../divergence.ts";
import type { FollowerEnds } from "../follower-report.ts";
import type { Partition } from "../partition.ts";
import type { CopyRates, CopyThrottle } from "./copy-throttle.ts";
import { linkWindowBytesMin } from "./link-window.ts";
import { PartitionMap } from "./partition-map.ts";
import { ReplicaSender, type SenderStream } from "./replica-sender.ts";
import { SenderQueue } from "./sender-queue.ts";

/** The most batch bytes in one replication message, and in one catch-up read. A larger batch is sent alone. */
export const replicationMessageBytesMax = 262_144;
/** The most entries in one replication message, in either direction. */
export const replicationEntriesMax = 1_000;
/** The most concurrent disk reads per replication stream, including results not yet sent. */
export const coldReadsMax = 4;
/** The most credit (bytes that the leader may send) that a follower can accumulate. */
export const replicationCreditBytesMax = 67_108_864;
/**
 * The credit that a catch-up leaves, so that a write does not wait for the follower's next grant. A catch-up needs
 * twice as much to go on, and a follower grants more before the leader is left with less than that.
 */
const reservedCreditBytes = linkWindowBytesMin / 4;
/**
 * The most unsent responses on one replication stream. The limit guards against a follower that keeps sending its
 * log positions but never reads.
 */
export const replicationResponsesMax = 200_000;
/** The interval of the checks for high watermarks that no batch has carried to the follower. */
export const watermarkDelayMs = 200;

export interface LeaderStreamOptions {
  readonly follower: PeerIdentity;
  readonly stream: PeerStream<LeaderMessage>;
  readonly clock: Clock;
  readonly find: (id: PartitionId) => Partition | undefined;
  /** Called when the follower could join the partition's ISR, or should leave it. */
  readonly evaluateIsr: (partition: Partition) => void;
  readonly throttle: CopyThrottle;
  /** The memory for the disk reads of all streams. Each stream may always have one read. */
  readonly memory: Allowance;
  /** The throttle of the follower's replica, if it has one. */
  readonly ratesOf: (id: PartitionId) => CopyRates | undefined;
}

export class LeaderStream implements PeerStreamEvents<FollowerMessage>, SenderStream {
  readonly #options: LeaderStreamOptions;
  readonly #senders = new PartitionMap<ReplicaSender>();
  /** The unsent responses to the log positions that the follower has sent, at most one per position. */
  #responses: LeaderEntry[] = [];
  /** Senders with an entry in the pending message. */
  #message: ReplicaSender[] = [];
  #messageBytes = 0;
  /** The partitions whose follower is behind, and that wait in round-robin order to send their next batches. */
  readonly #queue = new SenderQueue();
  /**
   * The partitions whose follower is behind, and that need a disk read while the stream's limit on concurrent
   * reads is reached.
   */
  readonly #cold = new SenderQueue();
  /** The partitions that have a disk read running or unsent, each with the memory that its read may take. */
  readonly #reads = new Map<ReplicaSender, number>();
  /** The partitions whose follower may lack the current high watermark. */
  readonly #stale = new Set<ReplicaSender>();
  #staleTimer: Timer | undefined;
  /** Whether a message was sent since `#staleTimer` was set. */
  #isBusy = false;
  #creditBytes = 0;
  /** Whether the transport's buffer is full. */
  #isFull = false;
  #isFlushScheduled = false;
  #isClosed = false;

  constructor(options: LeaderStreamOptions) {
    this.#options = options;
  }

  message({ entries, creditBytes }: FollowerMessage): void {
    if (this.#isClosed) return;
    this.#creditBytes = Math.min(this.#creditBytes + creditBytes, replicationCreditBytesMax);
    for (const entry of entries) {
      if (!this.#isClosed) this.#handleEntry(entry);
    }
    if (this.#queue.size > 0) this.#scheduleFlush();
  }

  drained(): void {
    this.#isFull = false;
    this.#flush();
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#staleTimer?.cancel();
    for (const sender of this.#senders.values()) {
      this.#detach(sender);
      releaseFetched(sender);
    }
    for (const sender of this.#reads.keys()) this.#forgetRead(sender);
    for (const sender of this.#message) releaseAll(sender.chunks.splice(0));
  }

  /** Closes both ends of the replication stream. */
  close(error?: ClusterError): void {
    if (this.#isClosed) return;
    this.closed();
    this.#options.stream.close(error);
  }

  get follower(): NodeId {
    return this.#options.follower.nodeId;
  }

  ratesOf(id: PartitionId): CopyRates | undefined {
    return this.#options.ratesOf(id);
  }

  get acceptsBatches(): boolean {
    return this.#queue.size === 0 && this.#hasCredit;
  }

  put(sender: ReplicaSender, chunks: readonly Uint8Array[], byteLength: number): void {
    // Entries per message are capped, so flushing the pending bytes may take several sends.
    while (this.#messageBytes > 0 && this.#messageBytes + byteLength > replicationMessageBytesMax) this.#send();
    if (this.#isClosed) return releaseAll(chunks);
    for (const chunk of chunks) sender.chunks = appended(sender.chunks, chunk);
    sender.byteLength += byteLength;
    this.#messageBytes += byteLength;
    this.#creditBytes -= byteLength;
    this.#queue.sending(sender, byteLength);
    this.#cold.sending(sender, byteLength);
    this.#addToMessage(sender);
  }

  enqueue(sender: ReplicaSender): void {
    if (sender.isReading || sender.isHeld || this.#cold.has(sender)) return;
    this.#queue.add(sender);
    this.#scheduleFlush();
  }

  watermarksMoved(sender: ReplicaSender): void {
    const hasReaders = sender.leadership.followersWithReaders.has(this.#options.follower.nodeId);
    if (hasReaders || sender.hasUnsentDeletions) return this.#addToMessage(sender);
    this.#stale.add(sender);
    if (this.#staleTimer === undefined) this.#setStaleTimer();
  }

  ended(sender: ReplicaSender): void {
    const failure: Failure = {
      code: "NOT_LEADER_OR_FOLLOWER",
      message: `${partitionKey(sender.subject.id)}: the leader epoch has ended`,
    };
    this.#reject(sender, failure);
  }

  get #hasCredit(): boolean {
    return this.#creditBytes > 0 && !this.#isFull && !this.#isClosed;
  }

  #handleEntry(entry: FollowerEntry): void {
    if (entry.kind === "position") return this.#handlePosition(entry);
    const sender = this.#senders.get(entry.id);
    // Ignore entries from another epoch or generation.
    if (sender?.subject.leaderEpoch !== entry.leaderEpoch || sender.subject.generation !== entry.generation) return;
    if (entry.kind === "leave") return this.#end(sender);
    this.#handleProgress(sender, entry);
  }

  #handlePosition(entry: Extract<FollowerEntry, { kind: "position" }>): void {
    const { id, leaderEpoch, generation } = entry;
    const subject: ReplicationSubject = { id, leaderEpoch, generation };
    const before = this.#senders.get(id);
    if (before !== undefined) this.#end(before);
    const partition = this.#options.find(id);
    if (partition === undefined) {
      const message = `${partitionKey(id)} is not on this broker`;
      return this.#respond({ ...subject, kind: "refused", failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message } });
    }
    // The epochs must match: a leader of another epoch may yet have to truncate its own log.
    const led = partition.led(leaderEpoch);
    if (led.kind === "failed") return this.#respond({ ...subject, kind: "refused", failure: led.failure });
    const { log, history } = partition;
    // A follower copies only the local log, but its last batch may be of an epoch that is now remote.
    const compared = { logStart: log.logStart, logEnd: log.logEnd, endOfEpoch: history.endOfEpoch.bind(history) };
    const comparison = comparePosition(compared, entry);
    if (comparison.kind !== "matches") return this.#respond({ ...subject, ...comparison });
    const sender = new ReplicaSender(this, subject, partition, led.leadership, entry.logEnd);
    this.#senders.set(id, sender);
    this.#handleProgress(sender, entry);
    const isRetry = before !== undefined && before.next > entry.logEnd;
    if (isRetry && led.leadership.followerFailedToAppend(this.#options.follower.nodeId))
      this.#options.evaluateIsr(partition);
    this.#addToMessage(sender);
    if (sender.next < led.leadership.highWatermark) void this.#readWriteTimes(sender);
    else if (sender.next < partition.log.logEnd) this.enqueue(sender);
  }

  /** Reads when the records that a follower lacks were first written, and then starts sending them. */
  async #readWriteTimes(sender: ReplicaSender): Promise<void> {
    sender.isReading = true;
    sender.writeTimes = await sender.partition.log.exportWriteTimes(sender.next);
    sender.isReading = false;
    if (!sender.isEnded) this.enqueue(sender);
  }

  #handleProgress(sender: ReplicaSender, ends: FollowerEnds): void {
    const { nodeId, incarnation } = this.#options.follower;
    if (ends.durableEnd > ends.logEnd || ends.logEnd > sender.next) {
      const claim = `${ends.durableEnd} of ${ends.logEnd} are durable, ${sender.next} was sent`;
      return this.close(
        new ClusterError(
          "INVALID_REQUEST",
          `${partitionKey(sender.subject.id)}: broker ${nodeId} claims that ${claim}`,
        ),
      );
    }
    if (sender.leadership.updateFollowerState(nodeId, incarnation, ends)) this.#options.evaluateIsr(sender.partition);
  }

  #respond(entry: LeaderEntry): void {
    if (this.#responses.length === replicationResponsesMax) {
      return this.close(
        new ClusterError(
          "THROTTLING_QUOTA_EXCEEDED",
          `${replicationResponsesMax} position responses are unread; the follower is not reading`,
        ),
      );
    }
    this.#responses.push(entry);
    this.#scheduleFlush();
  }

  #reject(sender: ReplicaSender, failure: Failure): void {
    this.#end(sender);
    this.#respond({ ...sender.subject, kind: "refused", failure });
  }

  #detach(sender: ReplicaSender): void {
    sender.end();
    this.#options.throttle.forget(sender);
    sender.leadership.followerDisconnected(this.#options.follower.nodeId);
  }

  #end(sender: ReplicaSender): void {
    this.#detach(sender);
    this.#senders.delete(sender.subject.id);
    this.#queue.delete(sender);
    this.#cold.delete(sender);
    if (sender.fetched !== undefined) this.#releaseReadSlot(sender);
    // This sender may have been next for a read slot; pass it on.
    else this.#nextCold();
  }

  /** Adds an entry to the pending message. Every entry carries the latest watermarks. */
  #addToMessage(sender: ReplicaSender): void {
    this.#include(sender);
    this.#scheduleFlush();
  }

  /** Gives the partition an entry in the next message, whenever that is sent. */
  #include(sender: ReplicaSender): void {
    if (sender.isInMessage) return;
    sender.isInMessage = true;
    this.#message = appended(this.#message, sender);
  }

  #setStaleTimer(): void {
    const { clock } = this.#options;
    this.#isBusy = false;
    this.#staleTimer = clock.setTimer(alignedDelayMs(clock, watermarkDelayMs), () => this.#checkStale());
  }

  /**
   * A high watermark travels with its partition's next batch. On a busy stream, one that has missed two checks joins
   * the next batch of any partition. Only an idle stream sends a message for it.
   */
  #checkStale(): void {
    this.#staleTimer = undefined;
    for (const sender of this.#stale) {
      if (sender.isEnded || sender.isUpToDate) this.#stale.delete(sender);
      else if (!this.#isBusy) {
        this.#stale.delete(sender);
        this.#addToMessage(sender);
      } else if (sender.isStale) this.#include(sender);
      else sender.isStale = true;
    }
    if (this.#stale.size > 0) this.#setStaleTimer();
  }

  /** Sends the pending replication message at the end of the event loop turn, so that the turn's appends share it. */
  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#isFull) return;
    this.#isFlushScheduled = true;
    this.#options.clock.defer(this.#runScheduledFlush);
  }

  readonly #runScheduledFlush = (): void => {
    this.#isFlushScheduled = false;
    this.#flush();
  };

  #flush(): void {
    // A sender that still lags is re-queued, and this loop visits it again.
    while (this.#hasCredit) {
      const sender = this.#queue.take(this.#creditBytes > 2 * reservedCreditBytes);
      if (sender === undefined) break;
      this.#serve(sender);
    }
    while (!this.#isFull && !this.#isClosed && (this.#responses.length > 0 || this.#message.length > 0)) this.#send();
  }

  #serve(sender: ReplicaSender): void {
    const { log, config } = sender.partition;
    if (sender.fetched !== undefined) {
      const { fetched } = sender;
      sender.fetched = undefined;
      this.#releaseReadSlot(sender);
      if (fetched.kind === "failed") return this.#reject(sender, fetched.failure);
      return this.#serveResult(sender, fetched);
    }
    if (!this.#hasReadSlot(sender) && log.isOnDiskOnly(sender.next)) {
      this.#cold.add(sender);
      return;
    }
    // Set first, since `admit` may resume the sender before it returns.
    sender.isHeld = true;
    const admittedBytes = this.#options.throttle.admit(sender);
    invariant(admittedBytes > 0 || !sender.isAwaited, "the throttle holds a follower that a write may wait for");
    // A held sender passes on the read slot that it may have been woken for.
    if (admittedBytes === 0) return this.#reads.size < coldReadsMax ? this.#nextCold() : undefined;
    sender.isHeld = false;
    try {
      // Cap reads at `segment.bytes`, so that the follower rolls segments near where the leader
      // does.
      const bytesMax = Math.min(
        replicationMessageBytesMax,
        admittedBytes,
        config["segment.bytes"],
        sender.isAwaited
          ? Math.max(this.#creditBytes, linkWindowBytesMin)
          : Math.max(this.#creditBytes - reservedCreditBytes, reservedCreditBytes),
      );
      const read = log.read(sender.next, bytesMax, log.logEnd, "pooled");
      if (read instanceof Promise) void this.#fetch(sender, read);
      else this.#serveResult(sender, read);
    } catch (error) {
      this.#reject(sender, failureOf(error));
    }
  }

  #serveResult(sender: ReplicaSender, read: ReadResult): void {
    switch (read.kind) {
      case "batches":
        this.#options.throttle.settle(sender, read.byteLength);
        if (read.byteLength === 0) return;
        sender.next = read.nextOffset;
        this.put(sender, read.chunks, read.byteLength);
        if (sender.next < sender.partition.log.logEnd) this.enqueue(sender);
        return;
      case "damaged":
        return this.#reject(sender, { code: "CORRUPT_MESSAGE", message: read.error.message });
      case "out-of-range":
        // Retention has overtaken the follower.
        this.#end(sender);
        return this.#respond({ ...sender.subject, kind: "out-of-range", logStart: read.logStart });
    }
  }

  async #fetch(sender: ReplicaSender, read: Promise<ReadResult>): Promise<void> {
    sender.isReading = true;
    const bytes = readBytesOf(sender);
    this.#reads.set(sender, bytes);
    this.#options.memory.held += bytes;
    try {
      sender.fetched = await read;
    } catch (error) {
      const isDisk = error instanceof DiskError;
      sender.fetched = {
        kind: "failed",
        failure: isDisk ? { code: "KAFKA_STORAGE_ERROR", message: error.message } : failureOf(error),
      };
    }
    sender.isReading = false;
    if (sender.isEnded) this.#releaseReadSlot(sender);
    else this.enqueue(sender);
  }

  #hasReadSlot(sender: ReplicaSender): boolean {
    const { size } = this.#reads;
    const { memory } = this.#options;
    return size === 0 || (size < coldReadsMax && memory.held + readBytesOf(sender) <= memory.max);
  }

  #releaseReadSlot(sender: ReplicaSender): void {
    releaseFetched(sender);
    this.#forgetRead(sender);
    this.#nextCold();
  }

  #forgetRead(sender: ReplicaSender): void {
    this.#options.memory.held -= this.#reads.get(sender) ?? 0;
    this.#reads.delete(sender);
  }

  #nextCold(): void {
    const next = this.#cold.take();
    if (next !== undefined) this.enqueue(next);
  }

  #send(): void {
    let entries = this.#responses.splice(0, replicationEntriesMax);
    for (const sender of this.#message.splice(0, replicationEntriesMax - entries.length)) {
      const entry = sender.takeEntry();
      if (sender.isEnded) {
        this.#creditBytes += entry.byteLength;
        releaseAll(entry.chunks);
      } else entries = appended(entries, entry);
    }
    if (this.#message.length === 0) this.#messageBytes = 0;
    if (entries.length === 0) return;
    this.#isBusy = true;
    this.#isFull = !this.#options.stream.send({ entries });
    for (const entry of entries) if (entry.kind === "batches") releaseAll(entry.chunks);
  }
}

/** The most that one disk read returns, which is at least a whole batch. */
function readBytesOf({ partition }: ReplicaSender): number {
  return Math.max(replicationMessageBytesMax, partition.config["max.message.bytes"]);
}

/** Drops the result of a disk read that will not be sent. */
function releaseFetched(sender: ReplicaSender): void {
  if (sender.fetched?.kind === "batches") releaseAll(sender.fetched.chunks);
  sender.fetched = undefined;
}
