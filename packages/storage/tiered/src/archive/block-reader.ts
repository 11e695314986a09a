// Reads remote segments block by block, through caches that all partitions of a node share.
//
// A load outlives the read that started it, so a fetch that times out finds the block on its retry.
// Read-ahead needs no state per reader: a prefetched block remembers the window that loaded it, and
// its first use doubles that window. A miss starts again with a small one.

import { ClusterError, countWhile, invariant, type Offset, type PartitionId } from "@varve/model";
import { batchSize, lastOffsetOf, maxTimestampOf } from "@varve/record";
import { anySignal, release, retain, Semaphore, untilAborted } from "@varve/runtime";
import type { RemoteBatches, RemoteReader, RemoteSegment, SegmentState } from "../contract.ts";
import type { Layout } from "./layout.ts";
import { LoadingCache } from "./loading-cache.ts";
import { type Block, decodeSidecar, type Sidecar } from "./sidecar.ts";
import type { StoreClient } from "./store-client.ts";

/** The most block requests in flight for waiting readers. Prefetches are bounded by their bytes instead. */
const demandRequestsMax = 16;
const sidecarRequestsMax = 8;
/**
 * The most loads from the object store that may be pending. Further reads fail at once, so that an outage builds
 * no endless queue.
 */
const loadsMax = 1_024;
const firstWindowBlocks = 2;
/** The most blocks that are prefetched ahead of a reader. 24 MiB per round trip gives 800 MB/s at 30 ms. */
const windowBlocksMax = 24;
/** How many blocks one request prefetches for a fast reader. Fewer requests cost less CPU at both ends. */
const runBlocksMax = 4;
const prefetchesMax = 128;
/** The estimated heap of one entry in the cache of remote blocks and segment indexes. */
const entryBytes = 512;
const itemBytes = 96;

export class BlockReader implements RemoteReader {
  readonly #client: StoreClient;
  readonly #layout: Layout;
  readonly #closed: AbortSignal;
  readonly #sidecars: LoadingCache<Sidecar>;
  readonly #blocks: LoadingCache<Uint8Array>;
  readonly #demandRequests = new Semaphore(demandRequestsMax);
  readonly #sidecarRequests = new Semaphore(sidecarRequestsMax);
  /**
   * The size of each prefetched block that no read has used yet, cached or in flight, and how many blocks were
   * prefetched with it.
   */
  readonly #unread = new Map<string, { readonly bytes: number; readonly window: number }>();
  readonly #unreadBytesMax: number;
  #unreadBytes = 0;

  /**
   * Creates a reader with empty caches.
   * @param closed ends all loads when it aborts.
   */
  constructor(client: StoreClient, layout: Layout, cacheBytes: number, closed: AbortSignal) {
    this.#client = client;
    this.#layout = layout;
    this.#closed = closed;
    this.#unreadBytesMax = cacheBytes * 0.4;
    this.#blocks = new LoadingCache({
      bytesMax: cacheBytes * 0.875,
      sizeOf: () => entryBytes,
      bufferOf: ({ buffer }) => buffer,
      onEviction: (key, bytes) => {
        this.#takeUnread(key);
        release(bytes);
      },
    });
    this.#sidecars = new LoadingCache({
      bytesMax: cacheBytes * 0.125,
      sizeOf: ({ blocks, epochs, aborted, producerSnapshot }) =>
        entryBytes + itemBytes * (blocks.length + epochs.length + aborted.length) + producerSnapshot.length,
    });
  }

  get cachedBytes(): number {
    return this.#blocks.bytes + this.#sidecars.bytes;
  }

  async read(
    id: PartitionId,
    segment: RemoteSegment,
    from: Offset,
    bytesMax: number,
    signal: AbortSignal,
    following: readonly RemoteSegment[] = [],
  ): Promise<RemoteBatches> {
    const { blocks } = await untilAborted(this.#sidecar(id, segment), signal);
    const key = this.#layout.data(id, segment);
    const chunks: Uint8Array[] = [];
    let byteLength = 0;
    let nextOffset = from;
    const first = countWhile(blocks, ({ endOffset }) => endOffset <= from);
    invariant(first < blocks.length, `offset ${from} is not in ${key}`);
    for (let index = first, block = blocks[index]; block !== undefined; block = blocks[++index]) {
      const blockKey = blockKeyOf(key, block);
      const isMiss = !this.#blocks.has(blockKey);
      // Only the first block is worth waiting for.
      const pending = index === first ? this.#demand(key, block, signal) : this.#retained(blockKey);
      if (pending === undefined) break;
      const window = this.#takeUnread(blockKey) ?? (isMiss ? firstWindowBlocks / 2 : 0);
      if (window > 0)
        void this.#prefetch(id, [segment, ...following], index + 1, Math.min(2 * window, windowBlocksMax));
      const bytes = pending instanceof Promise ? await pending : pending;
      let start = 0;
      while (start < bytes.length && lastOffsetOf(bytes, start) < from) start += batchSize(bytes, start);
      let end = start;
      while (end < bytes.length && (byteLength === 0 || byteLength + batchSize(bytes, end) <= bytesMax)) {
        nextOffset = (lastOffsetOf(bytes, end) + 1) as Offset;
        byteLength += batchSize(bytes, end);
        end += batchSize(bytes, end);
      }
      if (end > start) chunks.push(bytes.subarray(start, end));
      else release(bytes);
      if (end < bytes.length) break;
    }
    return { chunks, byteLength, nextOffset };
  }

  async findByTime(
    id: PartitionId,
    segment: RemoteSegment,
    timestampMs: number,
    from: Offset,
    signal: AbortSignal,
  ): Promise<RemoteBatches | undefined> {
    const { blocks } = await untilAborted(this.#sidecar(id, segment), signal);
    for (const block of blocks) {
      if (block.endOffset <= from || block.maxTimestampMs < timestampMs) continue;
      const bytes = await this.#demand(this.#layout.data(id, segment), block, signal);
      for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
        if (lastOffsetOf(bytes, at) < from || maxTimestampOf(bytes, at) < timestampMs) continue;
        const batch = bytes.subarray(at, at + batchSize(bytes, at));
        return { chunks: [batch], byteLength: batch.length, nextOffset: (lastOffsetOf(batch, 0) + 1) as Offset };
      }
      release(bytes);
    }
    return undefined;
  }

  state(id: PartitionId, segment: RemoteSegment, signal: AbortSignal): Promise<SegmentState> {
    return untilAborted(this.#sidecar(id, segment), signal);
  }

  #sidecar(id: PartitionId, segment: RemoteSegment): Promise<Sidecar> {
    const key = this.#layout.sidecar(id, segment);
    const decode = (bytes: Uint8Array) => decodeSidecar(key, bytes, segment, this.#client.compression);
    return this.#sidecars.get(key, () =>
      this.#queue(this.#sidecarRequests, (signal) => this.#client.getWhole(key, decode, signal)),
    );
  }

  /** Returns a block from the cache or the object store, for a waiting reader. The caller releases it. */
  async #demand(key: string, block: Block, signal: AbortSignal): Promise<Uint8Array> {
    const blockKey = blockKeyOf(key, block);
    const load = () => this.#queue(this.#demandRequests, (within) => this.#client.getBlock(key, block, within));
    for (;;) {
      const bytes = this.#retained(blockKey);
      if (bytes !== undefined) return bytes;
      // Another load may evict and release the block before this call continues.
      await untilAborted(this.#blocks.get(blockKey, load), signal);
    }
  }

  /** Returns a remote segment's block if it is cached. The caller releases it. */
  #retained(blockKey: string): Uint8Array | undefined {
    const bytes = this.#blocks.cached(blockKey);
    if (bytes !== undefined) retain(bytes);
    return bytes;
  }

  #queue<Value>(requests: Semaphore, load: (signal: AbortSignal) => Promise<Value>): Promise<Value> {
    if (this.#blocks.loadCount + this.#sidecars.loadCount >= loadsMax)
      throw new ClusterError("KAFKA_STORAGE_ERROR", `${loadsMax} reads are waiting for ${this.#client.url}`);
    return requests.run(() => load(this.#loadSignal()));
  }

  /**
   * Returns a new abort signal for one load from the object store, which aborts when the node closes. This keeps
   * the listeners of `#closed` few.
   */
  #loadSignal(): AbortSignal {
    return anySignal([this.#closed]);
  }

  /** Loads the next `window` blocks into the cache. Never rejects: a read that needs a block meets its error itself. */
  async #prefetch(id: PartitionId, segments: readonly RemoteSegment[], first: number, window: number): Promise<void> {
    const runBlocks = window >= 2 * runBlocksMax ? runBlocksMax : 1;
    let left = window;
    for (const [at, segment] of segments.entries()) {
      const sidecar = await this.#sidecar(id, segment).catch(() => undefined);
      if (sidecar === undefined) return;
      const key = this.#layout.data(id, segment);
      const start = at === 0 ? first : 0;
      const end = Math.min(start + left, sidecar.blocks.length);
      for (let index = start; index < end; index++) {
        const run = sidecar.blocks.slice(index, index + runBlocks);
        const known = run.findIndex((block) => this.#blocks.has(blockKeyOf(key, block)));
        if (known !== 0 && !this.#loadAhead(key, known < 0 ? run : run.slice(0, known), window)) return;
      }
      left -= end - start;
      if (left === 0) return;
    }
  }

  /**
   * Starts prefetching adjacent blocks.
   * @returns false if too much is unread or in flight already.
   */
  #loadAhead(key: string, run: readonly Block[], window: number): boolean {
    const runBytes = run.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#unreadBytes + runBytes > this.#unreadBytesMax || this.#blocks.loadCount >= prefetchesMax) return false;
    const loads = this.#client.getBlocks(key, run, this.#loadSignal());
    this.#unreadBytes += runBytes;
    for (const [at, block] of run.entries()) {
      const blockKey = blockKeyOf(key, block);
      this.#unread.set(blockKey, { bytes: block.bytes, window });
      this.#blocks.get(blockKey, () => loads[at] as Promise<Uint8Array>).catch(() => this.#takeUnread(blockKey));
    }
    return true;
  }

  /**
   * Marks a prefetched block as read.
   * @returns how many blocks ahead the prefetch that loaded it reached, if it was unread.
   */
  #takeUnread(blockKey: string): number | undefined {
    const unread = this.#unread.get(blockKey);
    this.#unread.delete(blockKey);
    this.#unreadBytes -= unread?.bytes ?? 0;
    return unread?.window;
  }
}

function blockKeyOf(key: string, { position }: Block): string {
  return `${key}@${position}`;
}
