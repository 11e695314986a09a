// Serves subscribers that lag, a few requests at a time and in turn: reads older records into the
// cache, and checks that cached ones have not been deleted.

import { type Clock, type Counter, sleep, withTimeout } from "@varve/runtime";
import { FairQueue } from "../fairness/fair-queue.ts";
import type { ChunkCache, FeedPartition } from "./chunk-cache.ts";
import type { Feed } from "./feed.ts";
import { catchUpReadsMax } from "./limits.ts";
import { isTransient } from "./topic-reader.ts";

/**
 * The callback for the end of a log read on behalf of a lagging subscriber. It is called once. Without an error,
 * look for the offset in the record cache, and request another read if it is not there.
 */
export type CaughtUp = (error?: unknown) => void;

export interface CatchUpRequest {
  readonly feed: Feed;
  readonly partition: FeedPartition;
  /** The offset to read from, or "start" to look up the log start offset (`FeedPartition.start`) instead. */
  readonly offset: number | "start";
}

interface Read extends CatchUpRequest {
  readonly key: string;
  readonly callbacks: CaughtUp[];
  isStarted: boolean;
}

/**
 * The longest that one log read for lagging subscribers may run, so that an offline partition does not block the
 * reads of others.
 */
const readMsMax = 2_000;
const retryMs = 100;

export class CatchUpReads {
  readonly #clock: Clock;
  readonly #cache: ChunkCache;
  readonly #started: Counter;
  /** The log reads for lagging subscribers that are waiting or running. Subscribers at the same offset share one. */
  readonly #reads = new Map<string, Read>();
  /**
   * The log reads that wait to start, served round-robin by user. A read that several users share is queued for
   * each, and starts when the first of them is served.
   */
  readonly #waiting = new FairQueue<Read>();
  #workers = 0;

  constructor(clock: Clock, cache: ChunkCache, started: Counter) {
    this.#clock = clock;
    this.#cache = cache;
    this.#started = started;
  }

  request(holder: string, request: CatchUpRequest, callback: CaughtUp): void {
    const key = `${request.feed.reader.topicId} ${request.partition.partition} ${request.offset}`;
    const read = this.#reads.get(key) ?? { ...request, key, callbacks: [], isStarted: false };
    this.#reads.set(key, read);
    read.callbacks.push(callback);
    if (read.isStarted) return;
    this.#waiting.add(holder, read);
    if (this.#workers < catchUpReadsMax) void this.#work();
  }

  async #work(): Promise<void> {
    this.#workers += 1;
    for (const read of this.#waiting.drain()) {
      if (read.isStarted) continue;
      read.isStarted = true;
      const error = await this.#attempt(read);
      this.#reads.delete(read.key);
      for (const callback of read.callbacks) callback(error);
    }
    this.#workers -= 1;
  }

  /**
   * Makes one attempt to read records for lagging subscribers.
   * @returns an error that a retry would not fix.
   */
  async #attempt({ feed, partition, offset }: Read): Promise<unknown> {
    if (feed.isClosed || (offset !== "start" && partition.chunkAt(offset) !== undefined)) return undefined;
    try {
      await withTimeout(this.#clock, readMsMax, "the read timed out", undefined, (signal) =>
        offset === "start" ? this.#checkStart(feed, partition, signal) : this.#read(feed, partition, offset, signal),
      );
    } catch (error) {
      if (!isTransient(error)) return error;
      await sleep(this.#clock, retryMs);
    }
    return undefined;
  }

  async #read({ reader, history }: Feed, partition: FeedPartition, offset: number, signal: AbortSignal): Promise<void> {
    this.#started.add(1);
    for await (const { chunk } of reader.read(new Map([[partition.partition, offset]]), signal)) {
      await history.admit(partition.partition, chunk, "catch-up", signal);
      return this.#cache.add(partition, chunk);
    }
  }

  async #checkStart({ reader }: Feed, partition: FeedPartition, signal: AbortSignal): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    const [start = 0] = await reader.list("earliest", [partition.partition], signal);
    partition.start = Math.max(partition.start, start);
    partition.startCheckedMs = beganMs;
  }
}
