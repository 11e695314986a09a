// The follower side of one partition's replication: sends its position, truncates until its log
// matches the leader's, then appends the batches that the leader pushes.

import type { FollowerEntry, LeaderEntry } from "@varve/api";
import { type Failure, failureOf, partitionKey } from "@varve/model";
import { type Clock, type Logger, sleep, type Timer } from "@varve/runtime";
import type { Cut } from "../comparison.ts";
import type { Followership } from "../followership.ts";

/** Bounds of the exponential backoff before a rejected position is sent again. */
export const positionRetryMsMin = 10;
export const positionRetryMsMax = 1_000;
/** A log blocked for this long drops its buffered batches, since all partitions share their credit. */
export const roomWaitMsMax = 1_000;
/** About two seconds of retries: longer than a new leader normally takes to learn of its epoch. */
const failuresToWarnOf = 9;

/** What a fetcher needs from its stream. */
export interface CopyStream {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns a generation larger than any before. */
  nextGeneration(): number;
  say(entry: FollowerEntry): void;
  /** Schedules a progress report. */
  secured(copy: Copy): void;
  /** Returns credit for batches that were appended or dropped. */
  consumed(bytes: number): void;
}

type Batches = Extract<LeaderEntry, { kind: "batches" }>;

export class Copy {
  readonly followership: Followership;
  readonly #stream: CopyStream;
  /** The generation of the last position sent; 0 before the first. */
  #generation = 0;
  /** Whether entries of the current generation are accepted. */
  #isHeard = false;
  /** Batches buffered under backpressure, bounded by the stream's credit. */
  #waiting: Batches[] = [];
  /** The next chunk to append from the first buffered entry. */
  #chunk = 0;
  /** The log start last reported to the leader. */
  #saidStart = 0;
  /** Failures since an entry was last appended in full. */
  #failures = 0;
  #retry: Timer | undefined;
  /** Settles when the log may have capacity again. */
  #wait = Promise.resolve();
  /** Runs while appends are blocked. */
  #patience: Timer | undefined;
  #isOver = false;

  constructor(stream: CopyStream, followership: Followership) {
    this.#stream = stream;
    this.followership = followership;
    followership.onSecured(() => {
      if (this.#isHeard) stream.secured(this);
    });
    void this.#begin();
  }

  get generation(): number {
    return this.#generation;
  }

  /** Builds a progress report; undefined while inactive. */
  takeProgress(): FollowerEntry | undefined {
    if (!this.#isHeard || this.followership.isOver) return undefined;
    const { logEnd, durableEnd, logStart, cleanedOffset } = this.followership.position;
    this.#saidStart = logStart;
    const progress = { kind: "progress", ...this.#subject, logEnd, durableEnd, logStart } as const;
    return cleanedOffset === undefined ? progress : { ...progress, cleanedOffset };
  }

  take(entry: LeaderEntry): void {
    const isPresent = entry.leaderEpoch === this.followership.leaderEpoch && entry.generation === this.#generation;
    if (!isPresent || !this.#isHeard || this.followership.isOver) {
      if (entry.kind === "batches") this.#stream.consumed(entry.byteLength);
      return;
    }
    switch (entry.kind) {
      case "batches":
        return this.#takeBatches(entry);
      case "diverging": {
        const cut = this.followership.cutAt(entry);
        if (cut !== undefined) return void this.#cut(cut);
        const message = `the leader's log parts from this one at ${entry.endOffset} of epoch ${entry.epoch}, which cannot be`;
        return this.#stumble({ code: "INVALID_REQUEST", message });
      }
      case "out-of-range":
        return void this.#cut({ kind: "reset", start: entry.logStart });
      case "refused":
        return this.#stumble(entry.failure);
    }
  }

  #takeBatches(entry: Batches): void {
    const last = this.#waiting.at(-1);
    if (last === undefined) {
      this.#waiting.push(entry);
      this.#append();
    } else if (entry.byteLength > 0) this.#waiting.push(entry);
    else {
      // Watermark updates cost no credit, so keep only the latest to bound memory.
      this.#waiting[this.#waiting.length - 1] = { ...entry, chunks: last.chunks, byteLength: last.byteLength };
    }
  }

  /** Stops replicating on this stream. */
  end(): void {
    this.#isOver = true;
    this.#retry?.cancel();
    this.#stop();
  }

  get #subject() {
    return { id: this.followership.id, leaderEpoch: this.followership.leaderEpoch, generation: this.#generation };
  }

  /** Sends the position once pending truncations finish. */
  async #begin(): Promise<void> {
    while (this.followership.settled !== undefined) await this.followership.settled;
    if (this.#isOver || this.followership.isOver) return;
    const { position } = this.followership;
    if (position.lastEpoch !== undefined && position.lastEpoch > this.followership.leaderEpoch) {
      const message = `this log knows epoch ${position.lastEpoch}, newer than the leader's ${this.followership.leaderEpoch}`;
      return this.#stumble({ code: "FENCED_LEADER_EPOCH", message });
    }
    this.#generation = this.#stream.nextGeneration();
    this.#isHeard = true;
    this.#saidStart = position.logStart;
    this.#stream.say({ kind: "position", ...this.#subject, ...position });
  }

  #append(): void {
    for (let entry = this.#waiting[0]; entry !== undefined; entry = this.#waiting[0]) {
      for (; this.#chunk < entry.chunks.length; this.#chunk += 1) {
        const wait = this.#appendChunk(entry.chunks[this.#chunk]!);
        if (wait === "failed") return;
        if (wait !== undefined) return this.#resumeAfter(wait);
      }
      this.#chunk = 0;
      this.#failures = 0;
      this.#patience?.cancel();
      this.#patience = undefined;
      this.#waiting.shift();
      this.followership.learnCleaning(entry.cleaning);
      this.followership.learn(entry.highWatermark, entry.logStart, this.#pause);
      // Local retention may have reached the leader's log start already; report that.
      if (this.#saidStart < entry.logStart && this.followership.position.logStart >= entry.logStart) this.#stream.secured(this);
      this.#stream.consumed(entry.byteLength);
    }
  }

  /** @returns undefined once appended, or a promise to await before retrying. */
  #appendChunk(chunk: Uint8Array): Promise<void> | "failed" | undefined {
    const { followership } = this;
    const room = followership.room(chunk.length);
    if (room !== true) return room;
    const cut = followership.cutBefore(chunk);
    if (cut !== undefined) return followership.cut(cut, this.#pause);
    try {
      followership.append(chunk);
      return undefined;
    } catch (error) {
      this.#stumble(failureOf(error));
      return "failed";
    }
  }

  #resumeAfter(wait: Promise<void>): void {
    const generation = this.#generation;
    this.#wait = wait;
    this.#patience ??= this.#stream.clock.setTimer(roomWaitMsMax, () => this.#leaveForNow());
    const resume = () => {
      if (this.#isOver || this.#generation !== generation || !this.#isHeard) return;
      if (this.followership.isOver) this.#stop();
      else this.#append();
    };
    // If the wait fails, the retried append reports the error.
    wait.then(resume, resume);
  }

  /** Leaves the stream until the log may have capacity. */
  #leaveForNow(): void {
    this.#stream.say({ kind: "leave", ...this.#subject });
    this.#stop();
    const begin = () => void this.#begin();
    this.#wait.then(begin, begin);
  }

  async #cut(cut: Cut): Promise<void> {
    const { followership } = this;
    const { highWatermark, position } = followership;
    const end = cut.kind === "truncate" ? cut.end : cut.start;
    const fields = { partition: partitionKey(followership.id), leaderEpoch: followership.leaderEpoch, from: position.logEnd, to: end };
    if (end < highWatermark)
      this.#stream.logger.error("records that were committed are cut: the leader lacks them", { ...fields, highWatermark });
    else this.#stream.logger.info("a log is cut to where its leader's is the same", fields);
    this.#stop();
    await followership.cut(cut, this.#pause);
    void this.#begin();
  }

  #stumble({ code, message }: Failure): void {
    this.#stop();
    this.#failures += 1;
    const fields = { partition: partitionKey(this.followership.id), leader: this.followership.leader, code, reason: message };
    const { logger } = this.#stream;
    if (this.#failures === failuresToWarnOf) logger.warn("a partition is not copied; it is tried again and again", fields);
    else logger.debug("a partition is not copied for now", fields);
    this.#retry = this.#stream.clock.setTimer(retryMs(this.#failures), () => void this.#begin());
  }

  /** Drops buffered batches and ignores the leader until the next position is sent. */
  #stop(): void {
    this.#isHeard = false;
    this.#patience?.cancel();
    this.#patience = undefined;
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#chunk = 0;
    for (const { byteLength } of waiting) this.#stream.consumed(byteLength);
  }

  readonly #pause = (tries: number): Promise<void> => sleep(this.#stream.clock, retryMs(tries));
}

function retryMs(tries: number): number {
  return Math.min(positionRetryMsMax, positionRetryMsMin * 2 ** Math.min(tries - 1, 10));
}
