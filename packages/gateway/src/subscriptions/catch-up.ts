// Reads older records into the cache for subscribers that lag, a few reads at a time and in turn.

import { ClusterError } from "@varve/model";
import { type Clock, type Counter, sleep } from "@varve/runtime";
import type { ChunkCache, FeedPartition } from "./chunk-cache.ts";
import type { Feed } from "./feed.ts";
import { catchUpReadsMax } from "./limits.ts";
import { isTransient } from "./topic-reader.ts";

/** Called once. Without an error, look in the cache and ask again if the offset is not there. */
export type CaughtUp = (error?: unknown) => void;

interface Read {
  readonly feed: Feed;
  readonly partition: FeedPartition;
  readonly offset: number;
  readonly callbacks: CaughtUp[];
}

/** After this long a read gives up its turn, so that an offline partition does not block the others. */
const readMsMax = 2_000;
const retryMs = 100;

export class CatchUpReads {
  readonly #clock: Clock;
  readonly #cache: ChunkCache;
  readonly #started: Counter;
  /** Waiting and running. Subscribers at the same offset share one. */
  readonly #reads = new Map<string, Read>();
  /** Oldest first. */
  readonly #waiting = new Set<string>();

  constructor(clock: Clock, cache: ChunkCache, started: Counter) {
    this.#clock = clock;
    this.#cache = cache;
    this.#started = started;
  }

  request(feed: Feed, partition: FeedPartition, offset: number, callback: CaughtUp): void {
    const key = `${feed.reader.topicId} ${partition.partition} ${offset}`;
    const shared = this.#reads.get(key);
    if (shared !== undefined) return void shared.callbacks.push(callback);
    this.#reads.set(key, { feed, partition, offset, callbacks: [callback] });
    this.#waiting.add(key);
    if (this.#reads.size - this.#waiting.size < catchUpReadsMax) void this.#work();
  }

  async #work(): Promise<void> {
    for (const key of this.#waiting) {
      this.#waiting.delete(key);
      const read = this.#reads.get(key)!;
      const error = await this.#attempt(read);
      this.#reads.delete(key);
      for (const callback of read.callbacks) callback(error);
    }
  }

  /** @returns an error that a retry would not fix. */
  async #attempt({ feed, partition, offset }: Read): Promise<unknown> {
    if (feed.isClosed || partition.chunkAt(offset) !== undefined) return undefined;
    this.#started.add(1);
    const deadline = new AbortController();
    const timer = this.#clock.setTimer(readMsMax, () => deadline.abort(new ClusterError("REQUEST_TIMED_OUT", "the read timed out")));
    try {
      for await (const { chunk } of feed.reader.read(new Map([[partition.partition, offset]]), deadline.signal)) {
        this.#cache.add(partition, chunk);
        break;
      }
    } catch (error) {
      if (!isTransient(error)) return error;
      await sleep(this.#clock, retryMs);
    } finally {
      timer.cancel();
    }
    return undefined;
  }
}
