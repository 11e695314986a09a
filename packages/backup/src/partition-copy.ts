// Copies one partition into chunks, in several passes that each continue the last. A pass reads from one
// leader epoch, so an unclean election cannot mix two histories.

import type { LogExtent } from "@varve/api";
import { ClusterError, type Compression, type Offset, type PartitionId } from "@varve/model";
import {
  baseOffsetOf,
  batchHeaderBytes,
  batchSize,
  buildGapBatch,
  checkStoredBatch,
  checksummedAt,
  crc32c,
  crcOf,
  joinedCrc32c,
  lastOffsetDeltaOf,
  lastOffsetOf,
  leaderEpochOf,
  readBatchHeader,
  recordCountOf,
} from "@varve/record";
import { joinAndRelease, release, retain } from "@varve/runtime";
import { type Chunk, chunkBytes, nameOf, smallChunksMax } from "./chunk.ts";
import type { ClusterView } from "./cluster-view.ts";
import { chunkKey, type Repository } from "./repository.ts";
import type { StoredChunks } from "./stored-chunks.ts";
import type { Transfer } from "./transfer.ts";

/** What the partitions of one backup share. */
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

const readBytes = 4_194_304;
/** Combining two CRCs costs about as much as computing the CRC of this many bytes. */
const joinCostBytes = 16_384;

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
    const { clock } = this.#context.repository.ports;
    let isWhole = true;
    let [batches, bytes] = [[] as Uint8Array[], 0];
    let upload = Promise.resolve();
    try {
      for await (const batch of this.#batches(this.chunks.at(-1)?.endOffset ?? extent.startOffset, extent)) {
        this.#firstReadMs ??= clock.monotonicMs();
        if (recordCountOf(batch, 0) <= lastOffsetDeltaOf(batch, 0)) {
          this.#markCompacted();
          isWhole = false;
          this.compactedSpanMs = clock.monotonicMs() - this.#firstReadMs;
        }
        retain(batch);
        batches.push(batch);
        bytes += batch.length;
        const end = lastOffsetOf(batch, 0) + 1;
        if (end < extent.endOffset && !this.#endsChunk(baseOffsetOf(batches[0]!, 0), end, bytes)) continue;
        await upload;
        upload = this.#upload(batches);
        // The next batches are read before its outcome is awaited.
        upload.catch(() => {});
        [batches, bytes] = [[], 0];
      }
    } finally {
      await upload;
    }
    return isWhole;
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
    const batches: Uint8Array[] = [];
    for await (const batch of this.#batches(Math.max(chunk.baseOffset, extent.startOffset), range)) {
      retain(batch);
      batches.push(batch);
    }
    const bytes = joinAndRelease(batches);
    const checksum = checksumOf(bytes, batches.length, this.#context.repository.ports.compression);
    const isSame = bytes.length === chunk.bytes && checksum === chunk.checksum;
    if (isSame) await this.#put(chunk, bytes);
    release(bytes);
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
  #endsChunk(base: number, end: number, bytes: number): boolean {
    if (bytes >= chunkBytes || !this.#isCompacted) return bytes >= chunkBytes;
    const stored = this.#stored.endingAt(end);
    if (stored.length === 0 || bytes >= chunkBytes / 2) return stored.length > 0;
    const isUnchanged = stored.some((chunk) => chunk.baseOffset === base && chunk.bytes === bytes);
    return isUnchanged && this.chunks.filter((chunk) => chunk.bytes < chunkBytes / 2).length < smallChunksMax;
  }

  async *#batches(from: number, extent: LogExtent): AsyncGenerator<Uint8Array> {
    const { repository, transfer } = this.#context;
    const { compression } = repository.ports;
    let position = from;
    while (position < extent.endOffset) {
      const bytes = await this.#read(position, extent, transfer.stepBytes(readBytes));
      if (bytes.length === 0) throw new ClusterError("OFFSET_NOT_AVAILABLE", "a log was compacted beyond the cut");
      for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
        const failure = checkStoredBatch(bytes, at, compression);
        if (failure !== undefined)
          throw new ClusterError("NETWORK_EXCEPTION", `offset ${position}: ${failure.message}`);
        const batch = bytes.subarray(at, at + batchSize(bytes, at));
        // Compaction may have joined what was read last, and what follows, into one gap.
        const overlaps = baseOffsetOf(batch, 0) < position && batch.length === batchHeaderBytes;
        yield overlaps ? buildGapBatch({ ...readBatchHeader(batch), baseOffset: position }, compression) : batch;
        position = lastOffsetOf(batch, 0) + 1;
      }
      release(bytes);
      await transfer.add(bytes.length);
    }
  }

  async #lastBatchOf({ endOffset }: Chunk, extent: LogExtent): Promise<Uint8Array | undefined> {
    const bytes = endOffset > extent.endOffset ? undefined : await this.#read(endOffset - 1, extent, 1);
    return bytes?.length ? bytes : undefined;
  }

  #read(from: number, { endOffset, leaderEpoch }: LogExtent, bytesMax: number): Promise<Uint8Array> {
    const query = { id: this.#id, leaderEpoch, fromOffset: from as Offset, belowOffset: endOffset, bytesMax };
    return this.#context.view.onLeader(this.#id, "reading records", (api, signal) => api.readBatches(query, signal));
  }

  /**
   * Uploads record batches as the partition's next object in the backup store, and releases their
   * buffers.
   */
  async #upload(batches: readonly Uint8Array[]): Promise<void> {
    const { repository, isFull } = this.#context;
    const bytes = joinAndRelease(batches);
    const lastAt = bytes.length - batches.at(-1)!.length;
    const chunk: Chunk = {
      baseOffset: baseOffsetOf(bytes, 0) as Offset,
      endOffset: (lastOffsetOf(bytes, lastAt) + 1) as Offset,
      bytes: bytes.length,
      checksum: checksumOf(bytes, batches.length, repository.ports.compression),
      lastEpoch: leaderEpochOf(bytes, lastAt),
      lastCrc: crcOf(bytes, lastAt) >>> 0,
      previous: this.#isCompacted ? undefined : (this.chunks.at(-1)?.checksum ?? 0),
    };
    if (isFull || !(await this.#isIntact(chunk))) await this.#put(chunk, bytes);
    release(bytes);
    this.chunks.push(chunk);
  }

  async #put(chunk: Chunk, bytes: Uint8Array): Promise<void> {
    const { repository, clusterId, signal } = this.#context;
    await repository.store.put(chunkKey(clusterId, this.#id, chunk), bytes, signal, chunk.checksum);
    this.#context.uploadedBytes += bytes.length;
    this.#stored.add(chunk);
    this.#intact.add(nameOf(chunk));
  }
}

/**
 * Computes the CRC-32C of concatenated, verified batches. For large batches, combines the CRCs in
 * their headers instead of reading every byte.
 */
function checksumOf(bytes: Uint8Array, batchCount: number, compression: Compression): number {
  if (bytes.length < batchCount * joinCostBytes) return crc32c(bytes, 0, bytes.length, compression) >>> 0;
  let checksum = 0;
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
    checksum = joinedCrc32c(checksum, crc32c(bytes, at, at + checksummedAt, compression) >>> 0, checksummedAt);
    checksum = joinedCrc32c(checksum, crcOf(bytes, at) >>> 0, batchSize(bytes, at) - checksummedAt);
  }
  return checksum;
}
