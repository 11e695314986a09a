// A size-bounded LRU cache of index files by path, shared by all logs.

import { LRUCache } from "lru-cache";

export type IndexCache = LRUCache<string, Uint8Array>;

/** An index larger than `bytesMax` is kept alone until the next one is cached, so that its lookups need not read it. */
export function createIndexCache(bytesMax: number): IndexCache {
  const maxSize = Math.ceil(bytesMax);
  // The library takes only positive sizes, and would not keep an entry larger than the cache.
  return new LRUCache({ maxSize, sizeCalculation: ({ length }) => Math.min(length || 1, maxSize) });
}
