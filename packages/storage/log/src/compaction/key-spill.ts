// Finds the superseded records of a log that has more keys than the key map holds, as a Grace hash join
// would. The keys go to buckets on disk by their hash, and the map then takes one bucket at a time.

import type { RecordReader } from "@varve/record";
import { TimeSlicer } from "@varve/runtime";
import { temporarySuffix } from "../io/files.ts";
import { cleanerKeysName, cleanerSupersededName } from "../layout/names.ts";
import type { LogState } from "../segments/state/state.ts";
import type { SupersededRecords } from "./batch-cleaner.ts";
import { type BucketCursor, BucketFile } from "./bucket-file.ts";
import { hashKey, type KeyMap } from "./key-map.ts";

const bucketsMax = 256;
/** The largest chunk of spilled keys. Adding one to the key map takes a few milliseconds. */
const chunkBytesMax = 131_072;
const chunkBytesMin = 16;
/** The superseded records are looked up in a bitmap of at least this many offsets. */
const windowOffsets = 65_536;

/**
 * Finds the superseded records of a log with more keys than the key map holds, by spilling the keys to disk. Call
 * `add` for each record, then `join`, then look the records up in offset order, and last `delete`.
 */
export class KeySpill implements SupersededRecords {
  readonly #state: LogState;
  readonly #map: KeyMap;
  readonly #bucketCount: number;
  /** The spilled keys with their offsets. An entry's flag says that its record supersedes earlier ones. */
  readonly #keys: BucketFile;
  /** The offsets of each bucket's superseded records. */
  readonly #superseded: BucketFile;
  /**
   * A cursor for each bucket of superseded offsets that has entries left. Each stands at its first offset beyond
   * the bitmap that `has` looks records up in.
   */
  readonly #cursors = new Set<BucketCursor>();
  #window = new Uint8Array(0);
  #windowStart = 0;

  /**
   * Creates empty on-disk buckets for a log's keys.
   * @param map is full, which shows how many of this log's keys it holds.
   * @param keysMax bounds the number of keys that supersede others.
   * @param freeBytesMin the disk space that must stay free.
   */
  constructor(state: LogState, map: KeyMap, keysMax: number, freeBytesMin: number) {
    const bufferBytes = map.bytesMax / 4;
    const wanted = Math.ceil((2 * keysMax) / Math.max(1, map.size));
    const bucketCount = Math.min(wanted, bucketsMax, Math.ceil(bufferBytes / chunkBytesMin));
    const fileOf = (name: string, bytes: number) =>
      new BucketFile({
        ...state.context.ports,
        path: `${state.directory}/${name}${temporarySuffix}`,
        bucketCount,
        chunkBytes: Math.max(2 * chunkBytesMin, Math.min(chunkBytesMax, Math.floor(bytes / bucketCount))),
        freeBytesMin,
      });
    this.#state = state;
    this.#map = map;
    this.#bucketCount = bucketCount;
    this.#keys = fileOf(cleanerKeysName, bufferBytes);
    this.#superseded = fileOf(cleanerSupersededName, bufferBytes / 4);
  }

  get writtenBytes(): number {
    return this.#keys.writtenBytes + this.#superseded.writtenBytes;
  }

  /**
   * Adds the key and offset of the reader's current record, which must have a key, to the key's bucket.
   * @returns whether the caller must `flush` before the next call.
   */
  add({ window, keyAt, keyLength, offset }: RecordReader, supersedes: boolean): boolean {
    // With the map's own seed, a bucket's keys would crowd into some of its slots.
    const bucket = hashKey(~this.#map.seed, window, keyAt, keyAt + keyLength) % this.#bucketCount;
    this.#keys.add(bucket, offset, supersedes, window, keyAt, keyAt + keyLength);
    return this.#keys.needsFlush;
  }

  flush(): Promise<void> {
    return this.#keys.flush();
  }

  /**
   * Works out which of the added records a later record with the same key supersedes, one bucket of keys at a
   * time.
   * @param from and `below` bound the records that supersede others.
   * @param check throws to stop the work.
   * @returns the offset up to which superseding records were taken into account: `below`, unless a bucket did not
   * fit into the key map.
   */
  async join(from: number, below: number, check: () => void): Promise<number> {
    const map = this.#map;
    const slicer = new TimeSlicer(this.#state.context.ports.clock);
    const scan = async (bucket: number, visit: (entry: BucketCursor) => void) => {
      for (const cursor = this.#keys.cursor(bucket); await cursor.nextChunk();) {
        while (cursor.next()) visit(cursor);
        await this.#superseded.flush();
        if (slicer.shouldYield) await slicer.yieldNow();
        check();
      }
    };
    let end = below;
    for (let bucket = 0; bucket < this.#bucketCount; bucket++) {
      map.reset(from, this.#keys.entriesIn(bucket));
      await scan(bucket, ({ chunk, keyStart, keyEnd, offset, flag }) => {
        if (flag && offset < end && !map.put(chunk, offset, keyStart, keyEnd)) end = offset;
      });
      await scan(bucket, ({ chunk, keyStart, keyEnd, offset }) => {
        if (offset < end && map.get(chunk, keyStart, keyEnd) > offset) this.#superseded.add(bucket, offset);
      });
      const cursor = this.#superseded.cursor(bucket);
      if (await enterNextChunk(cursor)) this.#cursors.add(cursor);
    }
    await this.#keys.delete();
    return end;
  }

  prepare(baseOffset: number, lastOffset: number): Promise<void> | undefined {
    const isCovered = lastOffset < this.#windowStart + 8 * this.#window.length;
    return isCovered ? undefined : this.#moveWindow(baseOffset, lastOffset);
  }

  has({ offset }: RecordReader): boolean {
    const bit = offset - this.#windowStart;
    return (this.#window[bit >>> 3]! & (1 << (bit & 7))) !== 0;
  }

  async delete(): Promise<void> {
    try {
      await this.#keys.delete();
    } finally {
      await this.#superseded.delete();
    }
  }

  async #moveWindow(baseOffset: number, lastOffset: number): Promise<void> {
    const start = baseOffset - (baseOffset % 8);
    const window = new Uint8Array(Math.ceil(Math.max(windowOffsets, lastOffset + 1 - start) / 8));
    // The batch may begin in the old window, whose offsets the cursors have passed.
    window.set(this.#window.subarray((start - this.#windowStart) / 8));
    this.#window = window;
    this.#windowStart = start;
    for (const cursor of this.#cursors) {
      for (let bit = cursor.offset - start; bit < 8 * window.length; bit = cursor.offset - start) {
        if (bit >= 0) window[bit >>> 3]! |= 1 << (bit & 7);
        if (cursor.next() || (await enterNextChunk(cursor))) continue;
        this.#cursors.delete(cursor);
        break;
      }
    }
  }
}

/** Moves to the first entry of the next chunk, if there is one. Only a bucket's last chunk can be empty. */
async function enterNextChunk(cursor: BucketCursor): Promise<boolean> {
  return (await cursor.nextChunk()) && cursor.next();
}
