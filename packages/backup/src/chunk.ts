// A chunk is an immutable object with consecutive batches of one partition. Its name describes it, so a
// listing is all that a later backup needs to reuse it. Layout: docs/formats/backup.md.

import { ClusterError, type Offset } from "@varve/model";
import { batchHeaderBytes, batchSize } from "@varve/record";

/**
 * Describes one immutable object in the backup store, which holds consecutive batches of one
 * partition.
 */
export interface Chunk {
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
  readonly bytes: number;
  /** The CRC-32C of this object in the backup store. */
  readonly checksum: number;
  /**
   * The leader epoch of the last record batch in this backup object. A later backup reuses the object
   * only if the log still has that batch with the same epoch.
   */
  readonly lastEpoch: number;
  /**
   * The CRC of the last record batch in this backup object. A later backup compares it with the log's,
   * to detect different records at the same offsets.
   */
  readonly lastCrc: number;
  /**
   * The checksum of the backup object that holds the partition's preceding offsets, or 0 if there is
   * none. An incremental backup follows these links to find objects to build on. Undefined for a
   * compacted log, which every backup must read in full.
   */
  readonly previous: number | undefined;
}

/**
 * The target size of one object of record batches in the backup store. An object's last batch may take
 * it past the target. So the target is 1 MiB less than the largest pooled buffer, into which the
 * object should still fit.
 */
export const chunkBytes = 7_340_032;
/**
 * Each backup of a quiet partition adds a small object to the store. Once this many have accumulated,
 * their records are copied again into a single object.
 */
export const smallChunksMax = 32;

const namePattern = /^(\d{1,16})-(\d{1,16})-(\d{1,9})-(\d{1,10})-(\d{1,10})-(\d{1,10})-(\d{1,10}|x)$/;

export function nameOf({ baseOffset, endOffset, bytes, checksum, lastEpoch, lastCrc, previous }: Chunk): string {
  return [baseOffset, endOffset, bytes, checksum, lastEpoch, lastCrc, previous ?? "x"].join("-");
}

export function parseChunk(name: string): Chunk | undefined {
  const fields = namePattern.exec(name)?.slice(1).map(Number);
  if (fields === undefined) return undefined;
  const [baseOffset, endOffset, bytes, checksum, lastEpoch, lastCrc, previous] = fields as [
    Offset,
    Offset,
    ...number[],
  ];
  return {
    baseOffset,
    endOffset,
    bytes: bytes!,
    checksum: checksum!,
    lastEpoch: lastEpoch!,
    lastCrc: lastCrc!,
    previous: Number.isNaN(previous) ? undefined : previous,
  };
}

export function bytesOf(chunks: Iterable<Chunk>): number {
  let sum = 0;
  for (const { bytes } of chunks) sum += bytes;
  return sum;
}

/**
 * Yields the byte position of each record batch in `bytes`.
 * @throws {ClusterError} CORRUPT_MESSAGE
 */
export function* batchPositions(bytes: Uint8Array): Generator<number> {
  for (let at = 0; at < bytes.length;) {
    const size = at + batchHeaderBytes <= bytes.length ? batchSize(bytes, at) : 0;
    if (size < batchHeaderBytes || at + size > bytes.length)
      throw new ClusterError("CORRUPT_MESSAGE", "a chunk of the backup does not hold whole batches");
    yield at;
    at += size;
  }
}
