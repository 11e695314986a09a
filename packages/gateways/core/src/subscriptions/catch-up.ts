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
  /** Reads only one key, through the topic's key index, and caches the chunks under `into` instead of `partition`. */
  readonly only?: { readonly key: Uint8Array; readonly into: FeedPartition } | undefined;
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
/** A key's records may each take a fetch, so a read of one key goes on until it has this many bytes or takes this long. */
const keyReadBytes = 262_144;
const keyReadMs = 50;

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
  /** Numbers the reads of single keys, which are not shared. */
  #keyReads = 0;

  constructor(clock: Clock, cache: ChunkCache, started: Counter) {
    this.#clock = clock;
    this.#cache = cache;
    this.#started = started;
  }

  request(holder: string, request: CatchUpRequest, callback: CaughtUp): void {
    const { feed, partition, offset, only } = request;
    const key = only ? String(++this.#keyReads) : `${feed.reader.topicId} ${partition.partition} ${offset}`;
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
  async #attempt(read: Read): Promise<unknown> {
    const { feed, partition, offset } = read;
    if (feed.isClosed || (offset !== "start" && partition.chunkAt(offset) !== undefined)) return undefined;
    try {
      await withTimeout(this.#clock, readMsMax, "the read timed out", undefined, (signal) =>
        offset === "start" ? this.#checkStart(feed, partition, signal) : this.#read(read, offset, signal),
      );
    } catch (error) {
      if (!isTransient(error)) return error;
      await sleep(this.#clock, retryMs);
    }
    return undefined;
  }

  async #read({ feed, partition, only }: Read, offset: number, signal: AbortSignal): Promise<void> {
    this.#started.add(1);
    const untilMs = this.#clock.monotonicMs() + keyReadMs;
    const { head } = partition;
    let bytes = 0;
    for await (const { chunk } of feed.reader.read(new Map([[partition.partition, offset]]), signal, only)) {
      await feed.history.admit(partition.partition, chunk, "catch-up", signal);
      this.#cache.add(only?.into ?? partition, chunk);
      bytes += chunk.bytes;
      if (only === undefined || chunk.next >= head) return;
      if (bytes >= keyReadBytes || this.#clock.monotonicMs() >= untilMs) return;
    }
  }

  async #checkStart({ reader }: Feed, partition: FeedPartition, signal: AbortSignal): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    const [start = 0] = await reader.list("earliest", [partition.partition], signal);
    partition.start = Math.max(partition.start, start);
    partition.startCheckedMs = beganMs;
  }
}
