// The `.index` (offset → position) and `.timeindex` (timestamp → offset) formats. They have no
// checksum, so entries are checked for consistency instead. Layout: docs/formats/segment.md.

import { bisect, type Offset, readInt32, readInt64, writeInt32, writeInt64 } from "@varve/model";
import { type Disk, DiskError } from "@varve/runtime";
import type { IndexCache } from "./index-cache.ts";
import { segmentPath } from "./names.ts";

export interface IndexFormat {
  readonly suffix: "index" | "timeindex";
  readonly entryBytes: number;
}

/** The offset index. An entry is a batch's relative last offset and its byte position, an int32 each. */
export const offsetFormat: IndexFormat = { suffix: "index", entryBytes: 8 };
/**
 * The time index. An entry is the max timestamp so far (int64), and the relative last offset of the batch that has
 * it (int32).
 */
export const timeFormat: IndexFormat = { suffix: "timeindex", entryBytes: 12 };

/** The largest offset relative to the segment base that an index entry can hold. */
export const relativeOffsetMax = 2_147_483_647;

const pendingBytesMin = 96;
const noEntries = new Uint8Array(0);

/** The extent of a segment, within which all its index entries must lie. */
export interface IndexBounds {
  /** The number of offsets that the segment spans. */
  readonly offsets: number;
  /** The segment's length. */
  readonly bytes: number;
}

/** Counts the leading entries that strictly increase and lie within the segment. */
export function countConsistent(format: IndexFormat, bytes: Uint8Array, bounds: IndexBounds): number {
  const count = Math.floor(bytes.length / format.entryBytes);
  const isConsistent = format === offsetFormat ? isConsistentOffsetEntry : isConsistentTimeEntry;
  for (let entry = 0; entry < count; entry++) {
    if (!isConsistent(bytes, entry, bounds)) return entry;
  }
  return count;
}

function isConsistentOffsetEntry(bytes: Uint8Array, entry: number, bounds: IndexBounds): boolean {
  const at = entry * offsetFormat.entryBytes;
  const offset = readInt32(bytes, at);
  const position = readInt32(bytes, at + 4);
  // A segment's first batch is never indexed, so position 0 is invalid.
  if (offset < 0 || position <= 0 || offset >= bounds.offsets || position >= bounds.bytes) return false;
  return entry === 0 || (offset > readInt32(bytes, at - 8) && position > readInt32(bytes, at - 4));
}

function isConsistentTimeEntry(bytes: Uint8Array, entry: number, bounds: IndexBounds): boolean {
  const at = entry * timeFormat.entryBytes;
  const time = readInt64(bytes, at);
  const offset = readInt32(bytes, at + 8);
  if (time < 0 || !Number.isSafeInteger(time) || offset < 0 || offset >= bounds.offsets) return false;
  return entry === 0 || (time > readInt64(bytes, at - 12) && offset > readInt32(bytes, at - 4));
}

/** The last entry at or below `key`, a relative offset or a timestamp; -1 if there is none. */
export function floorEntry(format: IndexFormat, bytes: Uint8Array, count: number, key: number): number {
  const readKey = format === offsetFormat ? readInt32 : readInt64;
  return bisect(0, count, (at) => readKey(bytes, at * format.entryBytes) <= key) - 1;
}

/** An index of the active segment: the file holds the first `flushed` entries, memory the rest. */
export class GrowingIndex {
  readonly format: IndexFormat;
  readonly #directory: string;
  readonly #base: Offset;
  /** The number of valid entries in the index file. The next flush truncates anything after them. */
  flushed: number;
  #pending: Uint8Array = noEntries;
  #pendingCount = 0;
  /** Whether the index file may hold stale entries after the first `flushed`. */
  #mayBeLonger: boolean;

  constructor(format: IndexFormat, directory: string, base: Offset, flushed: number, mayBeLonger: boolean) {
    this.format = format;
    this.#directory = directory;
    this.#base = base;
    this.flushed = flushed;
    this.#mayBeLonger = mayBeLonger;
  }

  get path(): string {
    return segmentPath(this.#directory, this.#base, this.format.suffix);
  }

  get count(): number {
    return this.flushed + this.#pendingCount;
  }

  /** The unflushed entries, as a view that the next change invalidates. */
  get pending(): Uint8Array {
    return this.#pending.subarray(0, this.#pendingCount * this.format.entryBytes);
  }

  addOffset(relativeOffset: number, position: number): void {
    const at = this.#reserveEntry();
    writeInt32(this.#pending, at, relativeOffset);
    writeInt32(this.#pending, at + 4, position);
    this.#pendingCount += 1;
  }

  addTime(timeMs: number, relativeOffset: number): void {
    const at = this.#reserveEntry();
    writeInt64(this.#pending, at, timeMs);
    writeInt32(this.#pending, at + 8, relativeOffset);
    this.#pendingCount += 1;
  }

  /**
   * Writes the entries up to `count` to the index file. Entries may be added meanwhile, but flushes must not
   * overlap.
   * @throws {DiskError} and can be retried.
   */
  async flush(
    disk: Disk,
    cache: IndexCache,
    count: number,
    sync: boolean,
  ): Promise<"untouched" | "written" | "created"> {
    const entries = count - this.flushed;
    if (entries <= 0 && !this.#mayBeLonger) return "untouched";
    const { entryBytes } = this.format;
    const bytes = this.#pending.slice(0, Math.max(0, entries) * entryBytes);
    let outcome: "written" | "created" = "written";
    const file = await disk.open(this.path, "write").catch((error: unknown) => {
      if (!(error instanceof DiskError) || error.kind !== "not-found") throw error;
      outcome = "created";
      return disk.open(this.path, "create");
    });
    try {
      // Drops stale entries. A file shortened by power loss is padded with zeros, which readers
      // reject.
      if (file.size !== this.flushed * entryBytes) await file.truncate(this.flushed * entryBytes);
      if (bytes.length > 0) await file.write(bytes, this.flushed * entryBytes);
      if (sync) await file.sync();
    } finally {
      await file.close();
    }
    this.#mayBeLonger = false;
    if (entries > 0) this.#moveToFile(entries);
    cache.delete(this.path);
    return outcome;
  }

  #moveToFile(entries: number): void {
    const moved = entries * this.format.entryBytes;
    this.#pending.copyWithin(0, moved, this.#pendingCount * this.format.entryBytes);
    this.#pendingCount -= entries;
    this.flushed += entries;
  }

  /** Makes space for one more entry, and returns its byte position. */
  #reserveEntry(): number {
    const at = this.#pendingCount * this.format.entryBytes;
    if (at + this.format.entryBytes > this.#pending.length) {
      const grown = new Uint8Array(Math.max(pendingBytesMin, this.#pending.length * 2));
      grown.set(this.#pending);
      this.#pending = grown;
    }
    return at;
  }
}
