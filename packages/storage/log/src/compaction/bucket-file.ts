// A temporary file of buckets, each a list of offsets with their keys, in offset order. Every bucket
// fills a chunk in memory, and full chunks are appended to the file. Only this object can read it back.

import { type Compression, CorruptionError, writeUnsignedVarint } from "@varve/model";
import { type Disk, DiskError } from "@varve/runtime";
import { openOrCreate, syncTemporary, unlinkIfExists, unsyncedTemporaryBytesMax } from "../io/files.ts";

/**
 * The largest size of the two varints before an entry's key. They hold the offset's delta, and twice the key's
 * length plus a flag.
 */
const entryHeaderBytesMax = 13;
const noBytes = new Uint8Array(0);

export interface BucketFileOptions {
  readonly disk: Disk;
  readonly compression: Compression;
  readonly path: string;
  readonly bucketCount: number;
  readonly chunkBytes: number;
  /** The disk space that must stay free. The bucket file takes at most half of the free space above this. */
  readonly freeBytesMin: number;
}

interface StoredChunk {
  readonly position: number;
  readonly length: number;
  readonly checksum: number;
}

class Bucket {
  readonly stored: StoredChunk[] = [];
  chunk: Uint8Array = noBytes;
  usedBytes = 0;
  lastOffset = 0;
  entries = 0;
}

/**
 * A temporary file to which compaction spills keys and their offsets, in buckets. The file is open only during a
 * call, so that its log can be closed or deleted between calls.
 */
export class BucketFile {
  writtenBytes = 0;
  readonly #options: BucketFileOptions;
  #buckets: readonly Bucket[];
  readonly #full: { readonly bucket: Bucket; readonly bytes: Uint8Array }[] = [];
  #syncedBytes = 0;
  #mayExist = false;

  constructor(options: BucketFileOptions) {
    this.#options = options;
    this.#buckets = Array.from({ length: options.bucketCount }, () => new Bucket());
  }

  /** Whether full chunks wait in memory to be written to the file. */
  get needsFlush(): boolean {
    return this.#full.length > 0;
  }

  entriesIn(bucket: number): number {
    return this.#buckets[bucket]!.entries;
  }

  /** Adds an entry with the key `bytes[start, end)`. A bucket's offsets must not fall. */
  add(number: number, offset: number, flag = false, bytes: Uint8Array = noBytes, start = 0, end = 0): void {
    const bucket = this.#buckets[number]!;
    const bytesMax = entryHeaderBytesMax + end - start;
    if (bucket.usedBytes + bytesMax > bucket.chunk.length) {
      if (bucket.usedBytes > 0) this.#full.push({ bucket, bytes: bucket.chunk.subarray(0, bucket.usedBytes) });
      bucket.chunk = new Uint8Array(Math.max(bytesMax, this.#options.chunkBytes));
      bucket.usedBytes = 0;
    }
    const { chunk } = bucket;
    let at = writeUnsignedVarint(chunk, bucket.usedBytes, offset - bucket.lastOffset);
    at = writeUnsignedVarint(chunk, at, 2 * (end - start) + Number(flag));
    for (let from = start; from < end; from++) chunk[at++] = bytes[from]!;
    bucket.usedBytes = at;
    bucket.lastOffset = offset;
    bucket.entries += 1;
    if (chunk.length <= this.#options.chunkBytes) return;
    // An oversized chunk is queued for writing at once, or every bucket could keep a huge key in memory.
    this.#full.push({ bucket, bytes: chunk.subarray(0, at) });
    bucket.chunk = noBytes;
    bucket.usedBytes = 0;
  }

  /**
   * Appends to the file the buckets' in-memory chunks that have filled up.
   * @throws {DiskError} after which only `delete` may be called.
   */
  async flush(): Promise<void> {
    const { disk, compression, path, freeBytesMin } = this.#options;
    for (const { bucket, bytes } of this.#full.splice(0)) {
      const position = this.writtenBytes;
      const { freeBytes } = await disk.space();
      if (freeBytes - bytes.length - freeBytesMin < position + bytes.length)
        throw new DiskError("no-space", path, `${freeBytes} bytes are free, too few for the keys of the log`);
      this.#mayExist = true;
      const file = await openOrCreate(disk, path);
      try {
        await file.write(bytes, position);
        if (position - this.#syncedBytes >= unsyncedTemporaryBytesMax) {
          await syncTemporary(file);
          this.#syncedBytes = position;
        }
      } finally {
        await file.close();
      }
      bucket.stored.push({ position, length: bytes.length, checksum: compression.crc32c(bytes) });
      this.writtenBytes += bytes.length;
    }
  }

  /**
   * Returns a cursor over one hash bucket's keys and offsets, from its first entry. The bucket must be complete
   * and flushed.
   */
  cursor(bucket: number): BucketCursor {
    return new BucketCursor(this.#chunksOf(this.#buckets[bucket]!));
  }

  /** Deletes the temporary file and frees the buckets' memory. Can be repeated. */
  async delete(): Promise<void> {
    this.#buckets = [];
    if (this.#mayExist) await unlinkIfExists(this.#options.disk, this.#options.path);
    this.#mayExist = false;
  }

  async *#chunksOf(bucket: Bucket): AsyncIterator<Uint8Array, undefined> {
    const { disk, compression, path, chunkBytes } = this.#options;
    let buffer = noBytes;
    for (const { position, length, checksum } of bucket.stored) {
      if (length > buffer.length) buffer = new Uint8Array(Math.max(length, chunkBytes));
      const bytes = buffer.subarray(0, length);
      const file = await disk.open(path, "read");
      const readBytes = await file.read(bytes, position).finally(() => file.close());
      // A wrong key or offset would remove a live record.
      if (readBytes < length || compression.crc32c(bytes) !== checksum)
        throw new CorruptionError(path, position, "a chunk does not read back as it was written");
      yield bytes;
    }
    yield bucket.chunk.subarray(0, bucket.usedBytes);
  }
}

/**
 * Reads the keys and offsets that compaction has spilled to one bucket of a {@link BucketFile}, one entry at a
 * time. The current entry's key is `chunk[keyStart, keyEnd)`.
 */
export class BucketCursor {
  chunk: Uint8Array = noBytes;
  offset = 0;
  flag = false;
  keyStart = 0;
  keyEnd = 0;
  readonly #chunks: AsyncIterator<Uint8Array, undefined>;

  constructor(chunks: AsyncIterator<Uint8Array, undefined>) {
    this.#chunks = chunks;
  }

  /**
   * Reads the bucket's next chunk of entries.
   * @returns false at the end of the bucket.
   * @throws {CorruptionError}; {DiskError}.
   */
  async nextChunk(): Promise<boolean> {
    const { value } = await this.#chunks.next();
    this.chunk = value ?? noBytes;
    this.keyEnd = 0;
    return value !== undefined;
  }

  /**
   * Moves to the next entry of the current chunk.
   * @returns false at the end of the chunk.
   */
  next(): boolean {
    if (this.keyEnd === this.chunk.length) return false;
    this.keyStart = this.keyEnd;
    this.offset += this.#varint();
    const header = this.#varint();
    this.flag = (header & 1) === 1;
    this.keyEnd = this.keyStart + (header >>> 1);
    return true;
  }

  #varint(): number {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.chunk[this.keyStart++]!;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }
}
