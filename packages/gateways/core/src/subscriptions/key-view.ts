// What a subscription to one key sees of its topics. While it is idle, its offsets follow the shared read implicitly.

import { isSameList } from "@varve/model";
import { keyHashOf } from "@varve/record";
import type { CatchUpRequest } from "./catch-up.ts";
import type { Chunk, SharedRecord } from "./chunk.ts";
import { FeedPartition } from "./chunk-cache.ts";
import type { Feed, Waiter } from "./feed.ts";
import type { Track } from "./tracks.ts";

export class KeyView {
  readonly #key: Uint8Array;
  readonly #hash: number;
  /** Chunks that were read through a key index, by shared partition. They lack other keys, so they are not shared. */
  readonly #own = new WeakMap<FeedPartition, FeedPartition>();
  /** Each of these ends the watch of one topic. */
  readonly #stops: (() => void)[] = [];

  constructor(key: Uint8Array) {
    this.#key = key;
    this.#hash = keyHashOf(key);
  }

  recordsIn(chunk: Chunk): readonly SharedRecord[] {
    return chunk.byKeyHash.get(this.#hash)?.filter(({ record }) => isSameList(record.key!, this.#key)) ?? [];
  }

  ownChunkAt(partition: FeedPartition, offset: number): Chunk | undefined {
    return this.#own.get(partition)?.chunkAt(offset);
  }

  /** Describes a catch-up read of only this key. */
  indexedRead(partition: FeedPartition): CatchUpRequest["only"] {
    const into = this.#own.get(partition) ?? new FeedPartition(partition.partition, 0);
    this.#own.set(partition, into);
    return { key: this.#key, into };
  }

  /** Resumes the subscriber once its key may have a new record in the topic. */
  watch({ offsets, isAligned }: Track, feed: Feed, subscriber: Waiter): void {
    const caughtUp = isAligned
      ? feed.partitions.filter(({ partition, head }) => (offsets[partition] ?? -1) >= head)
      : [];
    const stop = feed.watchKey(this.#hash, () => {
      this.stopWatching();
      subscriber.resume();
    });
    this.#stops.push(() => {
      stop();
      for (const { partition, head } of caughtUp) offsets[partition] = Math.max(offsets[partition]!, head);
    });
  }

  /** Ends the watches, and moves the offsets past the records of other keys that have arrived during them. */
  stopWatching(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }
}
