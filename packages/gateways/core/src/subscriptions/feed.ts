// A feed is the one read of a topic's new records that all subscribers on this node share. It advances only while
// a subscriber waits for records.

import type { Consumer } from "@varve/client";
import { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { LogEnd, LogEpochs } from "../reading/log-epochs.ts";
import { type ChunkCache, FeedPartition } from "./chunk-cache.ts";
import { FeedHistory } from "./feed-history.ts";
import { KeyWatchers } from "./key-watchers.ts";
import { streamCacheMs } from "./limits.ts";
import { isTransient, type TopicReader } from "./topic-reader.ts";

export interface Waiter {
  resume(): void;
}

const retryMs = 200;
/**
 * How many offsets a subscriber may be ahead of the node's shared read of a partition before that read jumps to
 * it. Subscribers in between then need separate reads.
 */
const aheadOffsetsMax = 1_000;

/** Runs one lookup at a time. The callers that arrive during one share the next. */
class SharedLookup<Result> {
  readonly #lookUp: () => Promise<Result>;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<Result> | undefined;

  constructor(lookUp: () => Promise<Result>) {
    this.#lookUp = lookUp;
  }

  next(): Promise<Result> {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      const lookup = this.#lookUp();
      this.#running = lookup.catch(() => {});
      return lookup;
    });
    return this.#next;
  }
}

/** The one reader of a topic on this node, whose cached records all the topic's subscribers share. */
export class Feed {
  readonly reader: TopicReader;
  readonly history: FeedHistory;
  /** The topic's partitions with their cached records. Empty until the end offsets are known. */
  readonly partitions: FeedPartition[] = [];
  /** The error with which reading the topic has stopped for good, if it has. */
  failure: unknown;
  /** The number of subscriptions that use this shared reader of the topic. */
  users = 0;
  readonly #clock: Clock;
  readonly #cache: ChunkCache;
  readonly #closing = new AbortController();
  readonly #waiters = new Set<Waiter>();
  readonly #keyWatchers = new KeyWatchers();
  #partitionCount: number;
  #reading: AbortController | undefined;
  #consumer: Consumer | undefined;
  #onDemand: (() => void) | undefined;
  readonly #ends = new SharedLookup(() => this.#lookUpEnds());
  readonly #trueEnds = new SharedLookup(() => this.reader.awaitTrueEnds(this.#indexes, this.signal));
  readonly #starts = new SharedLookup(() => this.reader.list("earliest", this.#indexes, this.signal));
  readonly #checkedEnds = new SharedLookup(async () => {
    const ends = await this.#ends.next();
    await this.history.extendTo(ends, this.signal);
    return ends;
  });

  constructor(reader: TopicReader, partitionCount: number, clock: Clock, cache: ChunkCache, logs: LogEpochs) {
    this.history = new FeedHistory(reader, logs, (error) => this.#fail(error));
    this.reader = reader;
    this.#partitionCount = partitionCount;
    this.#clock = clock;
    this.#cache = cache;
    void this.#run();
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Aborts when this shared reader of the topic closes. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** The last stable offsets, from a lookup that starts after this call. Concurrent callers share it. */
  async ends(): Promise<readonly number[]> {
    const ends = await this.#ends.next();
    if (ends.every(({ pendingEnd }) => pendingEnd === undefined)) return ends.map(({ offset }) => offset!);
    await this.#trueEnds.next();
    return this.ends();
  }

  /**
   * Looks up the last stable offsets, and records them in `history`. If a log was truncated below what this node
   * has read, this reader of the topic fails. Unlike `ends`, it accepts the known end below min ISR.
   */
  checkedEnds(): Promise<readonly LogEnd[]> {
    return this.#checkedEnds.next();
  }

  /** The log start offsets, from a lookup that starts after this call. Concurrent callers share it. */
  starts(): Promise<readonly number[]> {
    return this.#starts.next() as Promise<readonly number[]>;
  }

  /** Resumes a waiting subscriber once, when this node's reader of the topic has something new. */
  wait(waiter: Waiter): void {
    this.#waiters.add(waiter);
    this.#onDemand?.();
  }

  /** Keeps this reader going for a subscriber of one key. See {@link KeyWatchers.watch}. */
  watchKey(hash: number, wake: () => void): () => void {
    this.#onDemand?.();
    return this.#keyWatchers.watch(hash, wake);
  }

  forget(waiter: Waiter): void {
    this.#waiters.delete(waiter);
  }

  /**
   * Reports that a subscriber waits for `offset`, which the node's shared read of the partition has not reached.
   * The read jumps there if the offset is far ahead.
   */
  want(partition: FeedPartition, offset: number): void {
    if (offset - partition.head <= aheadOffsetsMax || offset > partition.end || this.#consumer === undefined) return;
    // A watcher's offsets must not follow the jump, since its key may lie in between.
    this.#keyWatchers.wakeAll();
    partition.head = offset;
    // A seek to an offset cannot fail.
    void this.#consumer.seek(partition.partition, offset);
    this.#wake();
  }

  /**
   * Raises the number of partitions that this shared reader of the topic reads.
   * @returns whether that adds partitions.
   */
  grow(partitionCount: number): boolean {
    if (partitionCount <= this.#partitionCount) return false;
    this.#partitionCount = partitionCount;
    this.#stopReading();
    return true;
  }

  close(): void {
    this.#closing.abort(new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${this.reader.topic} is no longer read`));
    this.#stopReading();
  }

  #stopReading(): void {
    this.#consumer = undefined;
    this.#reading?.abort();
    this.#onDemand?.();
  }

  get #indexes(): readonly number[] {
    return Array.from({ length: this.#partitionCount }, (_, partition) => partition);
  }

  async #lookUpEnds(): Promise<readonly LogEnd[]> {
    const ends = await this.reader.ends(this.#indexes, this.signal);
    const isFirst = this.partitions.length === 0;
    for (const { partition, offset: end = 0 } of ends) {
      if (isFirst) this.partitions.push(new FeedPartition(partition, end));
      const known = this.partitions[partition];
      if (known !== undefined) known.end = Math.max(known.end, end);
    }
    return ends;
  }

  async #run(): Promise<void> {
    while (!this.isClosed) {
      this.#reading = new AbortController();
      const { signal } = this.#reading;
      try {
        if (this.partitions.length === 0) await this.#ends.next();
        await this.#read(signal);
      } catch (error) {
        if (signal.aborted) continue;
        this.#consumer = undefined;
        if (isTransient(error)) await sleep(this.#clock, retryMs, signal).catch(() => {});
        else this.#fail(error);
      }
    }
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { partitions } = this;
    while (partitions.length < this.#partitionCount) partitions.push(new FeedPartition(partitions.length, 0));
    this.#consumer = undefined;
    this.#keyWatchers.wakeAll();
    this.#wake();
    const heads = new Map(partitions.map(({ partition, head }) => [partition, head]));
    const opened = (consumer: Consumer) => {
      if (!signal.aborted) this.#consumer = consumer;
    };
    for await (const { partition: index, chunk } of this.reader.read(heads, signal, { opened })) {
      await this.history.admit(index, chunk, "live", signal);
      signal.throwIfAborted();
      const partition = partitions[index]!;
      const consumer = this.#consumer!;
      this.#keyWatchers.wakeFor(chunk);
      this.#cache.add(partition, chunk);
      partition.head = Math.max(partition.head, chunk.next);
      partition.end = Math.max(partition.end, consumer.position(index) + (consumer.lag(index) ?? 0));
      this.#wake();
      if (!this.#keyWatchers.isEmpty) continue;
      const pausedMs = this.#clock.monotonicMs();
      await new Promise<void>((resolve) => {
        this.#onDemand = resolve;
      });
      this.#onDemand = undefined;
      // The consumer's prefetched records expire like cached ones, since compaction may have removed them.
      if (this.#clock.monotonicMs() - pausedMs >= streamCacheMs) return;
    }
  }

  #wake(): void {
    for (const waiter of this.#waiters) waiter.resume();
    this.#waiters.clear();
  }

  #fail(error: unknown): void {
    this.failure = error;
    this.close();
    this.#keyWatchers.wakeAll();
    this.#wake();
  }
}
