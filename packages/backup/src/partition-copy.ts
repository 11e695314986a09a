// Copies one partition into chunks, in several passes that each continue the last. A pass reads from one
// leader epoch, so an unclean election cannot mix two histories.

import type { LogExtent } from "@varve/api";
import { ClusterError, invariant, type PartitionId } from "@varve/model";
import { batchSize, crcOf, lastOffsetDeltaOf, lastOffsetOf, leaderEpochOf, recordCountOf } from "@varve/record";
import { mapInOrder, releaseAll } from "@varve/runtime";
import { batchPositions, type Chunk, chunkBytes, nameOf, smallChunksMax } from "./chunk.ts";
import { type BuiltChunk, ChunkBuilder } from "./chunk-builder.ts";
import type { ClusterView } from "./cluster-view.ts";
import { readBatchBefore, readBatches } from "./read-batches.ts";
import { chunkKey, type Repository } from "./repository.ts";
import type { StoredChunks } from "./stored-chunks.ts";
import type { Transfer } from "./transfer.ts";

/** The connections and options that all partitions of one running backup share. */
export interface CopyContext {
  readonly view: ClusterView;
  readonly repository: Repository;
  readonly transfer: Transfer;
  /**
   * Counts the bytes that are read back to verify objects reused from earlier backups. Undefined if
   * that verification is off.
   */
  readonly checks: Transfer | undefined;
  readonly clusterId: string;
  /**
   * Whether to upload all records again, instead of reusing the objects that earlier backups have
   * stored.
   */
  readonly isFull: boolean;
  readonly signal: AbortSignal;
  uploadedBytes: number;
}

/**
 * The most uploads in flight for one partition. If a backup is killed, all but the first may be stored without the
 * object that precedes them. So the search for objects to reuse (`StoredChunks.chains`) must try at least this
 * many candidates.
 */
const uploadsMax = 2;

export class PartitionCopy {
  /**
   * The objects that hold this partition's backed-up records so far. Invariant: their offset ranges
   * are consecutive, and all are in the store.
   */
  chunks: Chunk[] = [];
  /**
   * How long the backup of this partition has spanned, from its first read to its last read of
   * compacted records. If that exceeds `delete.retention.ms`, it may have missed tombstones.
   */
  compactedSpanMs = 0;
  readonly #corrupt: Chunk[] = [];
  readonly #context: CopyContext;
  readonly #id: PartitionId;
  readonly #stored: StoredChunks;
  /**
   * The names of the stored objects that need no verification, because this backup has already written
   * or verified them.
   */
  readonly #intact = new Set<string>();
  /**
   * Whether the log is compacted. Every backup reads such a log whole, since tombstones written
   * after the previous backup may already be gone.
   */
  #isCompacted: boolean;
  /**
   * Whether some of `chunks` were reused from an earlier backup instead of being read from the log.
   */
  #hasReusedChunks = false;
  /** The leader epoch in which the records backed up so far were last known to match the log. */
  #leaderEpoch: number | undefined;
  #firstReadMs: number | undefined;
  /** Whether compaction had removed records from a batch that the current call of `copy` has read. */
  #hasReadCompacted = false;

  constructor(context: CopyContext, id: PartitionId, stored: StoredChunks, isCompacted: boolean) {
    this.#context = context;
    this.#id = id;
    this.#stored = stored;
    this.#isCompacted = isCompacted;
  }

  /**
   * The partition's objects in the backup store that were found corrupt, and whether each has been
   * uploaded again.
   */
  get corruptChunks(): { readonly chunk: Chunk; readonly isRepaired: boolean }[] {
    return this.#corrupt.map((chunk) => ({ chunk, isRepaired: this.#stored.has(chunk) }));
  }

  /**
   * Uploads the records in the offset range `extent` that are not backed up yet. After a failure, the
   * next call continues after the last finished upload.
   * @returns false if compaction had removed any of the records that this call was to read.
   */
  async copy(extent: LogExtent): Promise<boolean> {
    await this.#chooseChunks(extent);
    this.#hasReadCompacted = false;
    const uploads = mapInOrder(this.#readChunks(extent), (built) => this.#upload(built), { tasksMax: uploadsMax });
    for await (const chunk of uploads) this.chunks.push(chunk);
    const copiedEnd = this.chunks.at(-1)?.endOffset ?? extent.startOffset;
    invariant(copiedEnd >= extent.endOffset, `a partition's backup ends at ${copiedEnd}, before ${extent.endOffset}`);
    invariant(!(this.#isCompacted && this.#hasReusedChunks), "the backup of a compacted log builds on an earlier one");
    return !this.#hasReadCompacted;
  }

  /**
   * Replaces a missing or corrupt object in the backup store, by reading the same record batches from
   * the log again. That repairs every backup that shares the object.
   * @returns false if the log no longer has those bytes.
   */
  async rebuild(chunk: Chunk, extent: LogExtent): Promise<boolean> {
    if (this.#stored.has(chunk)) return true;
    if (chunk.endOffset <= extent.startOffset || chunk.endOffset > extent.endOffset) return false;
    // Compaction may have joined the chunk's last batch with later ones, and no read would then reach its end.
    const range = { ...extent, endOffset: chunk.endOffset };
    const last = await this.#lastBatchOf(chunk, range);
    if (last === undefined || crcOf(last, 0) >>> 0 !== chunk.lastCrc) return false;
    const builder = new ChunkBuilder();
    const from = Math.max(chunk.baseOffset, extent.startOffset);
    for await (const bytes of readBatches(this.#context, this.#id, from, range))
      for (const at of batchPositions(bytes)) builder.add(bytes, at);
    const built = builder.finish(chunk.previous, this.#context.repository.ports.compression);
    const isSame = built.chunk.bytes === chunk.bytes && built.chunk.checksum === chunk.checksum;
    if (isSame) await this.#put({ ...built, chunk });
    releaseAll(built.parts);
    return isSame;
  }

  async #chooseChunks(extent: LogExtent): Promise<void> {
    const { startOffset, leaderEpoch } = extent;
    const isUsable = !(this.#isCompacted && this.#hasReusedChunks);
    this.chunks = this.chunks.filter(({ endOffset }) => isUsable && endOffset > startOffset);
    const [first, last] = [this.chunks[0], this.chunks.at(-1)];
    if (first !== undefined && last !== undefined && leaderEpoch !== this.#leaderEpoch) {
      const batch = first.baseOffset > startOffset ? undefined : await this.#lastBatchOf(last, extent);
      if (batch === undefined || leaderEpochOf(batch, 0) !== last.lastEpoch) this.chunks = [];
    }
    this.#leaderEpoch = leaderEpoch;
    if (this.chunks.length > 0) return;
    this.#hasReusedChunks = false;
    if (this.#isCompacted || this.#context.isFull) return;
    for (const chain of this.#stored.chains(extent)) {
      const tip = chain.at(-1);
      if (tip === undefined) return;
      const batch = await this.#lastBatchOf(tip, extent);
      if (batch === undefined || leaderEpochOf(batch, 0) !== tip.lastEpoch || crcOf(batch, 0) >>> 0 !== tip.lastCrc)
        continue;
      if (!(await this.#repair(chain, extent))) continue;
      this.chunks = chain;
      this.#hasReusedChunks = true;
      return;
    }
  }

  /**
   * Verifies stored objects that this backup wants to reuse, and uploads the corrupt ones again from
   * the log.
   * @returns false if the log no longer has the bytes of a corrupt object.
   */
  async #repair(chain: readonly Chunk[], extent: LogExtent): Promise<boolean> {
    for (const chunk of chain) if (!(await this.#isIntact(chunk)) && !(await this.rebuild(chunk, extent))) return false;
    return true;
  }

  /**
   * Whether the backup store holds this object without corruption. Reads it back once, unless
   * verification is off. A corrupt object is excluded from reuse.
   */
  async #isIntact(chunk: Chunk): Promise<boolean> {
    const { repository, checks, clusterId, signal } = this.#context;
    if (!this.#stored.has(chunk)) return false;
    if (checks === undefined || this.#intact.has(nameOf(chunk))) return true;
    const problem = await repository.checkChunk(clusterId, this.#id, chunk, signal);
    if (problem === undefined) this.#intact.add(nameOf(chunk));
    else {
      this.#stored.delete(chunk);
      this.#corrupt.push(chunk);
    }
    await checks.add(chunk.bytes);
    return problem === undefined;
  }

  /**
   * Notes that compaction has removed records from this log. Its backup then cannot build on earlier
   * backups: they may hold a key that was deleted since, and whose tombstone is already gone.
   * @throws {ClusterError} with a retriable code if this backup has already reused objects of an
   *   earlier one. The retry copies the whole log.
   */
  #markCompacted(): void {
    this.#isCompacted = true;
    if (this.#hasReusedChunks)
      throw new ClusterError("OFFSET_NOT_AVAILABLE", "a log was compacted since the last backup, and is copied whole");
  }

  /**
   * Whether the backup object being filled should end at offset `end`. Normally it ends when it is
   * full. For a compacted log it may also end where a stored object does, so that unchanged ranges
   * need no upload.
   */
  #endsChunk({ baseOffset: base, bytes }: ChunkBuilder, end: number): boolean {
    if (bytes >= chunkBytes || !this.#isCompacted) return bytes >= chunkBytes;
    const stored = this.#stored.endingAt(end);
    if (stored.length === 0 || bytes >= chunkBytes / 2) return stored.length > 0;
    const isUnchanged = stored.some((chunk) => chunk.baseOffset === base && chunk.bytes === bytes);
    return isUnchanged && this.chunks.filter((chunk) => chunk.bytes < chunkBytes / 2).length < smallChunksMax;
  }

  /** Reads the records of `extent` that follow `chunks`, and divides them into objects to upload. */
  async *#readChunks(extent: LogExtent): AsyncGenerator<BuiltChunk> {
    const { clock, compression } = this.#context.repository.ports;
    let last = this.chunks.at(-1);
    let builder = new ChunkBuilder();
    for await (const bytes of readBatches(this.#context, this.#id, last?.endOffset ?? extent.startOffset, extent)) {
      this.#firstReadMs ??= clock.monotonicMs();
      for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
        if (recordCountOf(bytes, at) <= lastOffsetDeltaOf(bytes, at)) {
          this.#markCompacted();
          this.#hasReadCompacted = true;
          this.compactedSpanMs = clock.monotonicMs() - this.#firstReadMs;
        }
        builder.add(bytes, at);
        const end = lastOffsetOf(bytes, at) + 1;
        if (end < extent.endOffset && !this.#endsChunk(builder, end)) continue;
        const built = builder.finish(this.#isCompacted ? undefined : (last?.checksum ?? 0), compression);
        last = built.chunk;
        builder = new ChunkBuilder();
        yield built;
      }
    }
    invariant(builder.bytes === 0, "batches that a backup has read belong to no chunk");
  }

  #lastBatchOf({ endOffset }: Chunk, extent: LogExtent): Promise<Uint8Array | undefined> {
    return readBatchBefore(this.#context.view, this.#id, endOffset, extent);
  }

  /** Uploads an object unless the backup store has it intact, and releases its buffers. */
  async #upload(built: BuiltChunk): Promise<Chunk> {
    if (this.#context.isFull || !(await this.#isIntact(built.chunk))) await this.#put(built);
    releaseAll(built.parts);
    return built.chunk;
  }

  async #put({ chunk, parts, checksums }: BuiltChunk): Promise<void> {
    const { repository, clusterId, signal } = this.#context;
    await repository.store.put(chunkKey(clusterId, this.#id, chunk), parts, signal, checksums);
    this.#context.uploadedBytes += chunk.bytes;
    this.#stored.add(chunk);
    this.#intact.add(nameOf(chunk));
  }
}
