// Keeps recently read chunks within a memory budget, and finds them by offset.

import { countWhile } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { Chunk } from "./chunk.ts";
import { streamCacheMs } from "./limits.ts";

/** The read position and cached records of one partition of a topic that has subscribers on this node. */
export class FeedPartition {
  readonly partition: number;
  /**
   * The offset at which this node's shared read of new records continues. Earlier offsets are in the cache, or
   * need a separate read.
   */
  head: number;
  /** The highest last stable offset seen. */
  end: number;
  /** The highest log start offset seen. Cached records before it have been deleted from the log. */
  start = 0;
  /** The monotonic time at which the last successful lookup of `start` began. */
  startCheckedMs: number = Number.NEGATIVE_INFINITY;
  /** The partition's cached ranges of records, ordered by their first offset. They may overlap. */
  readonly chunks: Chunk[] = [];

  constructor(partition: number, head: number) {
    this.partition = partition;
    this.head = head;
    this.end = head;
  }

  chunkAt(offset: number): Chunk | undefined {
    if (offset >= this.end) return undefined;
    const chunk = this.chunks[countWhile(this.chunks, ({ from }) => from <= offset) - 1];
    return chunk !== undefined && offset < chunk.next ? chunk : undefined;
  }
}

/**
 * Caches fetched records for subscribers in chunks (ranges of consecutive records), and evicts the oldest chunk
 * first. A subscriber never holds on to a chunk, however slow it is.
 */
export class ChunkCache {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #account = { bytes: 0 };
  /** The cached ranges of records with their partitions, oldest first. */
  readonly #entries = new Map<Chunk, { readonly partition: FeedPartition; readonly addedMs: number }>();

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#account.bytes;
  }

  add(partition: FeedPartition, chunk: Chunk): void {
    const { chunks } = partition;
    const at = countWhile(chunks, ({ from }) => from <= chunk.from);
    chunks.splice(at, 0, chunk);
    partition.end = Math.max(partition.end, chunk.next);
    chunk.account = this.#account;
    this.#account.bytes += chunk.bytes;
    this.#entries.set(chunk, { partition, addedMs: this.#clock.monotonicMs() });
    if (this.bytes > this.#bytesMax) this.trim();
  }

  /**
   * Evicts the oldest cached ranges of records until the cache fits its budget. The newest range always stays, or
   * its subscribers would never advance.
   */
  trim(): void {
    const expiredMs = this.#clock.monotonicMs() - streamCacheMs;
    // Freeing a tenth more lets the next chunks in without a trim each.
    const bytesMax = this.bytes > this.#bytesMax ? this.#bytesMax * 0.9 : this.#bytesMax;
    this.#evictWhile((addedMs) => addedMs <= expiredMs || (this.bytes > bytesMax && this.#entries.size > 1));
  }

  clear(): void {
    this.#evictWhile(() => true);
  }

  #evictWhile(shouldEvict: (addedMs: number) => boolean): void {
    const changed = new Set<FeedPartition>();
    for (const [chunk, { partition, addedMs }] of this.#entries) {
      if (!shouldEvict(addedMs)) break;
      this.#entries.delete(chunk);
      this.#account.bytes -= chunk.bytes;
      chunk.account = undefined;
      changed.add(partition);
    }
    for (const { chunks } of changed) {
      let kept = 0;
      for (const chunk of chunks) if (chunk.account !== undefined) chunks[kept++] = chunk;
      chunks.length = kept;
    }
  }
}
