// The follower side of one partition's replication: sends its position, truncates until its log
// matches the leader's, then appends the batches that the leader pushes.

import type { FollowerEntry, LeaderEntry } from "@varve/api";
import { type Failure, failureOf, type Offset, partitionKey } from "@varve/model";
import { type Clock, keep, type Logger, releaseAll, sleep, type Timer } from "@varve/runtime";
import type { Truncation } from "../divergence.ts";
import type { Followership } from "../followership.ts";

/**
 * The bounds of the exponential backoff before a follower sends its log position again, after the leader has
 * rejected it.
 */
export const positionRetryMsMin = 10;
const positionRetryMsMax = 1_000;
/**
 * How long a follower's log may block appends before its buffered batches are dropped. They would otherwise use up
 * the flow-control window that all partitions on the stream share.
 */
export const capacityWaitMsMax = 1_000;
/**
 * How many failures in a row pass before a follower logs a warning. They take about two seconds, longer than a new
 * leader normally needs to learn of its epoch.
 */
const failuresBeforeWarning = 9;

/** What the follower side of one partition's replication needs from the stream that it shares with other partitions. */
export interface FetcherStream {
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Returns a new, higher sequence number for a "position" entry, with which the follower tells the leader where
   * its log ends.
   */
  nextGeneration(): number;
  send(entry: FollowerEntry): void;
  /** Schedules a report to the leader of how far this partition's log has advanced. */
  secured(fetcher: ReplicaFetcher): void;
  /**
   * Lets the leader send this many more bytes (flow-control credit), because batches of that size were appended or
   * dropped.
   */
  consumed(bytes: number): void;
}

type Batches = Extract<LeaderEntry, { kind: "batches" }>;

export class ReplicaFetcher {
  readonly followership: Followership;
  readonly #stream: FetcherStream;
  /**
   * The sequence number of the last "position" entry, which told the leader where this follower's log ends; 0
   * before the first.
   */
  #generation = 0;
  /** Whether the follower accepts the leader's entries that respond to the log position which it sent last. */
  #isActive = false;
  /**
   * The leader's batches that wait for the log to have capacity. The stream's flow control bounds them, and their
   * buffers are retained.
   */
  #buffered: Batches[] = [];
  /** The next chunk to append from the first buffered entry. */
  #chunk = 0;
  /** The log start last reported to the leader. */
  #reportedLogStart = 0;
  /** The number of failures since an entry was last appended in full. */
  #failures = 0;
  #isAppendFailing = false;
  #retry: Timer | undefined;
  /** Settles when the log may have capacity again. */
  #wait = Promise.resolve();
  /** The timer that drops the buffered batches if the log stays blocked. It runs while appends are blocked. */
  #blockedTimer: Timer | undefined;
  #isEnded = false;

  constructor(stream: FetcherStream, followership: Followership) {
    this.#stream = stream;
    this.followership = followership;
    followership.onSecured(() => {
      if (this.#isActive) stream.secured(this);
    });
    void this.#sendPosition();
  }

  get generation(): number {
    return this.#generation;
  }

  /**
   * Builds the entry that tells the leader how far this follower's log has advanced; undefined while it is not
   * replicating.
   */
  takeProgress(): FollowerEntry | undefined {
    if (!this.#isActive || this.followership.isEnded) return undefined;
    const { logEnd, durableEnd, logStart, cleanedOffset } = this.followership.position;
    this.#reportedLogStart = logStart;
    const progress = { kind: "progress", ...this.#subject, logEnd, durableEnd, logStart } as const;
    return cleanedOffset === undefined ? progress : { ...progress, cleanedOffset };
  }

  /** Handles an entry from the leader, such as batches to append. It only borrows the entry's chunks. */
  handleEntry(entry: LeaderEntry): void {
    const isCurrent = entry.leaderEpoch === this.followership.leaderEpoch && entry.generation === this.#generation;
    if (!isCurrent || !this.#isActive || this.followership.isEnded) {
      if (entry.kind === "batches") this.#stream.consumed(entry.byteLength);
      return;
    }
    switch (entry.kind) {
      case "batches":
        return this.#handleBatches(entry);
      case "diverging": {
        const truncation = this.followership.truncationFor(entry);
        if (truncation !== undefined) return void this.#truncate(truncation);
        const message = `the leader reported an impossible divergence at offset ${entry.endOffset} of epoch ${entry.epoch}`;
        return this.#retryWithBackoff({ code: "INVALID_REQUEST", message });
      }
      case "out-of-range":
        return void this.#truncate({ kind: "reset", start: entry.logStart });
      case "refused":
        return this.#retryWithBackoff(entry.failure);
    }
  }

  #handleBatches(entry: Batches): void {
    const { followership } = this;
    if (entry.writeTimes !== undefined) followership.importWriteTimes(entry.writeTimes);
    const last = this.#buffered.at(-1);
    if (last === undefined || entry.byteLength > 0) {
      this.#buffered.push({ ...entry, chunks: followership.splitAtSegmentEnds(entry.chunks).map(keep) });
      if (last === undefined) this.#append();
    } else {
      // Watermark updates cost no credit, so keep only the latest to bound memory.
      this.#buffered[this.#buffered.length - 1] = { ...entry, chunks: last.chunks, byteLength: last.byteLength };
    }
  }

  /** Stops replicating on this stream. */
  end(): void {
    this.#isEnded = true;
    this.#retry?.cancel();
    this.#stop();
  }

  get #subject() {
    return { id: this.followership.id, leaderEpoch: this.followership.leaderEpoch, generation: this.#generation };
  }

  /** Tells the leader where this follower's log ends, once pending truncations have finished. */
  async #sendPosition(): Promise<void> {
    while (this.followership.pendingTruncation !== undefined) await this.followership.pendingTruncation;
    if (this.#isEnded || this.followership.isEnded) return;
    const restoring = this.followership.restoreProducers();
    if (restoring !== undefined) return this.#sendPositionAfter(restoring);
    const { position } = this.followership;
    if (position.lastEpoch !== undefined && position.lastEpoch > this.followership.leaderEpoch) {
      const message = `the local log has epoch ${position.lastEpoch}, newer than the leader's ${this.followership.leaderEpoch}`;
      return this.#retryWithBackoff({ code: "FENCED_LEADER_EPOCH", message });
    }
    this.#generation = this.#stream.nextGeneration();
    this.#isActive = true;
    this.#reportedLogStart = position.logStart;
    this.#stream.send({ kind: "position", ...this.#subject, ...position });
  }

  async #sendPositionAfter(restoring: Promise<Offset | undefined>): Promise<void> {
    const outcome = await restoring.catch(failureOf);
    if (this.#isEnded || this.followership.isEnded) return;
    if (outcome === undefined) void this.#sendPosition();
    else if (typeof outcome === "number") void this.#truncate({ kind: "reset", start: outcome });
    else this.#retryWithBackoff(outcome);
  }

  #append(): void {
    for (let entry = this.#buffered[0]; entry !== undefined; entry = this.#buffered[0]) {
      for (; this.#chunk < entry.chunks.length; this.#chunk += 1) {
        const wait = this.#appendChunk(entry.chunks[this.#chunk]!);
        if (wait === "failed") return;
        if (wait !== undefined) return this.#resumeAfter(wait);
      }
      this.#chunk = 0;
      // An empty entry precedes the batches that failed, and must not end their backoff.
      if (entry.byteLength > 0) this.#isAppendFailing = false;
      if (!this.#isAppendFailing) this.#failures = 0;
      this.#blockedTimer?.cancel();
      this.#blockedTimer = undefined;
      this.#buffered.shift();
      releaseAll(entry.chunks);
      this.followership.updateCleaning(entry.cleaning);
      this.followership.updateWatermarks(entry.highWatermark, entry.logStart, this.#backoff);
      // Local retention may have reached the leader's log start already; report that.
      if (this.#reportedLogStart < entry.logStart && this.followership.position.logStart >= entry.logStart)
        this.#stream.secured(this);
      this.#stream.consumed(entry.byteLength);
    }
  }

  /**
   * Appends a chunk of the leader's batches.
   * @returns undefined once appended, "failed", or a promise to await before retrying.
   */
  #appendChunk(chunk: Uint8Array): Promise<void> | "failed" | undefined {
    const { followership } = this;
    const capacity = followership.capacity(chunk.length);
    if (capacity !== true) return capacity;
    const truncation = followership.resetNeededFor(chunk);
    if (truncation !== undefined) return followership.truncate(truncation, this.#backoff);
    try {
      followership.append(chunk);
      return undefined;
    } catch (error) {
      this.#isAppendFailing = true;
      this.#retryWithBackoff(failureOf(error));
      return "failed";
    }
  }

  #resumeAfter(wait: Promise<void>): void {
    const generation = this.#generation;
    this.#wait = wait;
    this.#blockedTimer ??= this.#stream.clock.setTimer(capacityWaitMsMax, () => this.#suspend());
    const resume = () => {
      if (this.#isEnded || this.#generation !== generation || !this.#isActive) return;
      if (this.followership.isEnded) this.#stop();
      else this.#append();
    };
    // If the wait fails, the retried append reports the error.
    wait.then(resume, resume);
  }

  /** Stops replicating this partition on the stream until its log may have capacity for appends again. */
  #suspend(): void {
    this.#stream.send({ kind: "leave", ...this.#subject });
    this.#stop();
    const rejoin = () => void this.#sendPosition();
    this.#wait.then(rejoin, rejoin);
  }

  async #truncate(truncation: Truncation): Promise<void> {
    const { followership } = this;
    const { highWatermark, position } = followership;
    const end = truncation.kind === "truncate" ? truncation.end : truncation.start;
    const fields = {
      partition: partitionKey(followership.id),
      leaderEpoch: followership.leaderEpoch,
      from: position.logEnd,
      to: end,
    };
    if (end < highWatermark)
      this.#stream.logger.error("truncating committed records that the leader lacks", { ...fields, highWatermark });
    else this.#stream.logger.info("truncating log to match the leader", fields);
    this.#stop();
    await followership.truncate(truncation, this.#backoff);
    void this.#sendPosition();
  }

  #retryWithBackoff({ code, message }: Failure): void {
    this.#stop();
    this.#failures += 1;
    const fields = {
      partition: partitionKey(this.followership.id),
      leader: this.followership.leader,
      code,
      reason: message,
    };
    const { logger } = this.#stream;
    if (this.#failures === failuresBeforeWarning) logger.warn("partition replication keeps failing; retrying", fields);
    else logger.debug("partition replication failed; retrying", fields);
    this.#retry = this.#stream.clock.setTimer(retryMs(this.#failures), () => void this.#sendPosition());
  }

  /** Drops the buffered batches, and ignores the leader's entries until this follower next sends its log position. */
  #stop(): void {
    this.#isActive = false;
    this.followership.suspendReads();
    this.#blockedTimer?.cancel();
    this.#blockedTimer = undefined;
    const waiting = this.#buffered;
    this.#buffered = [];
    this.#chunk = 0;
    for (const { chunks, byteLength } of waiting) {
      releaseAll(chunks);
      this.#stream.consumed(byteLength);
    }
  }

  readonly #backoff = (tries: number): Promise<void> => sleep(this.#stream.clock, retryMs(tries));
}

function retryMs(tries: number): number {
  return Math.min(positionRetryMsMax, positionRetryMsMin * 2 ** Math.min(tries - 1, 10));
}
