// Tracks the batches whose cached pages this process has written or verified, so that they can be
// sent without being read. Pages that come back from the disk must be verified again, and the
// kernel's readahead loads them unasked. So before each read of a file, ranges that have lost a page
// are dropped, as far ahead as readahead reaches.

import { countWhile } from "@varve/model";
import { attributesOf, baseOffsetOf, batchSize, isRedriven, lastOffsetOf, recordCountOf } from "@varve/record";
import { type CachedPages, type Clock, type DiskFile, machineTimeMs } from "@varve/runtime";

/** The largest size of several adjacent batches that are tracked as one verified span. A single batch may be larger. */
const spanBytesMax = 131_072;
/**
 * The most spans (ranges of adjacent batches whose checksums were verified) that are tracked over all files. They
 * take about 5 MB of heap, and cover 8 GB of small batches.
 */
const spansMax = 65_536;
/**
 * How far beyond a read the kernel may load pages. It is twice the largest common `read_ahead_kb`, since the
 * kernel reads one window ahead of the current one.
 */
const readaheadBytesMax = 8_388_608;
/** The largest page size, and so how far before its start a read may load bytes. */
const pageBytesMax = 65_536;
/**
 * The least time between two checks that verified batches near a read are still in the page cache. Batches within
 * the read are checked every time.
 */
const recheckMs = 1_000;
/**
 * An append that comes this long after the previous one first checks whether another process has written to the
 * file, since the append would overwrite that modification time.
 */
const appendPauseMs = 10;

/** Adjacent batches, none of them empty: the bytes [position, end), and the offsets [offset, nextOffset). */
export interface Span {
  readonly position: number;
  end: number;
  readonly offset: number;
  nextOffset: number;
}

interface TrackedSpan extends Span {
  checkedMs: number;
}

interface TrackedFile {
  /** The file's byte ranges of batches whose checksums were verified, in file order and without overlaps. */
  spans: TrackedSpan[];
  /**
   * The latest modification time that this process can account for. A later one means that another process has
   * written to the file.
   */
  writtenMs: number;
}

export class VerifiedRanges {
  readonly #clock: Clock;
  /** The files with verified batches by path, least recently used first. */
  readonly #files = new Map<string, TrackedFile>();
  /** The number of tracked spans of verified batches over all files, plus one for each file. */
  #spanCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  beforeWrite(path: string, target: Pick<DiskFile, "modifiedMs">): void {
    const file = this.#files.get(path);
    if (file !== undefined && machineTimeMs(this.#clock) - file.writtenMs >= appendPauseMs)
      this.#dropIfModified(file, target);
  }

  /**
   * Records the batches that were just written at `position` as verified, so that they can be sent from the page
   * cache without being read.
   */
  noteWritten(path: string, position: number, batches: Uint8Array): void {
    const file = this.#files.get(path) ?? this.#addFile(path);
    // The clock rounds down.
    file.writtenMs = machineTimeMs(this.#clock) + 1;
    this.#add(path, file, position, batches);
  }

  /**
   * Starts tracking which of a file's batches have had their checksums verified. Call before a read whose batches
   * go to `noteVerified`, so that the read sees the modification time.
   */
  track(path: string): void {
    if (!this.#files.has(path)) this.#addFile(path);
  }

  /** Records batches that a read has verified, unless the file was forgotten meanwhile. */
  noteVerified(path: string, position: number, batches: Uint8Array): void {
    const file = this.#files.get(path);
    if (file !== undefined) this.#add(path, file, position, batches);
  }

  /** Forgets a file's verified batches. Call when the file is truncated, replaced, deleted or found corrupt. */
  forget(path: string): void {
    const file = this.#files.get(path);
    if (file === undefined) return;
    this.#files.delete(path);
    this.#spanCount -= file.spans.length + 1;
  }

  /**
   * Forgets the verified batches near a read whose pages were evicted or modified. Call before any read of the
   * file.
   */
  beforeRead(path: string, pages: CachedPages, position: number, length: number): void {
    const file = this.#files.get(path);
    if (file === undefined) return;
    this.#dropIfModified(file, pages);
    this.#dropEvicted(file, pages, position, position + length);
  }

  /**
   * Finds the byte range of the batches from offset `from` whose checksums were verified and that are still in the
   * page cache, within the limits of `PartitionLog.read`.
   * @param hint the position of the batch that starts at `from`, if known.
   */
  find(
    path: string,
    pages: CachedPages,
    from: number,
    hint: number | undefined,
    bytesMax: number,
    below: number,
  ): Span | undefined {
    const file = this.#files.get(path);
    if (file === undefined) return undefined;
    this.#touch(path, file);
    this.#dropIfModified(file, pages);
    const wanted = select(file.spans, from, hint, bytesMax, below);
    if (wanted === undefined) return undefined;
    const count = file.spans.length;
    this.#dropEvicted(file, pages, wanted.position, wanted.end);
    return file.spans.length === count ? wanted : select(file.spans, from, hint, bytesMax, below);
  }

  /**
   * A read length near `bytesMax` that ends between two batches, if such an end is known. It only sizes a read, and
   * proves nothing about the bytes.
   * @param position the start of a batch.
   */
  wholeBatchBytes(path: string, position: number, bytesMax: number): number | undefined {
    const spans = this.#files.get(path)?.spans ?? [];
    const crossing = spans[countWhile(spans, (span) => span.end <= position + bytesMax)];
    if (crossing === undefined || crossing.position > position + bytesMax) return undefined;
    const isOneBatch = crossing.end - crossing.position > spanBytesMax;
    if (crossing.position <= position) return isOneBatch ? crossing.end - position : undefined;
    return crossing.position - position;
  }

  #addFile(path: string): TrackedFile {
    const file: TrackedFile = { spans: [], writtenMs: 0 };
    this.#files.set(path, file);
    this.#spanCount += 1;
    return file;
  }

  #touch(path: string, file: TrackedFile): void {
    this.#files.delete(path);
    this.#files.set(path, file);
  }

  #add(path: string, file: TrackedFile, start: number, batches: Uint8Array): void {
    const { spans } = file;
    const countBefore = spans.length;
    const isAppend = countBefore === 0 || spans[countBefore - 1]!.end <= start;
    let index = isAppend ? countBefore : countWhile(spans, (span) => span.end <= start);
    for (let at = 0, size = 0; at < batches.length; at += size) {
      size = batchSize(batches, at);
      const position = start + at;
      while (index < spans.length && spans[index]!.end <= position) index++;
      const isKnown = index < spans.length && spans[index]!.position <= position;
      if (isKnown || recordCountOf(batches, at) === 0 || isRedriven(attributesOf(batches, at))) continue;
      const end = position + size;
      const nextOffset = lastOffsetOf(batches, at) + 1;
      const previous = index > 0 ? spans[index - 1]! : undefined;
      if (previous?.end === position && end - previous.position <= spanBytesMax) {
        previous.end = end;
        previous.nextOffset = nextOffset;
      } else {
        const checkedMs = Math.floor(this.#clock.monotonicMs());
        spans.splice(index, 0, { position, end, offset: baseOffsetOf(batches, at), nextOffset, checkedMs });
      }
    }
    if (spans.length === countBefore) return;
    this.#spanCount += spans.length - countBefore;
    this.#touch(path, file);
    while (this.#spanCount > spansMax) this.forget(this.#files.keys().next().value!);
  }

  #dropIfModified(file: TrackedFile, target: Pick<DiskFile, "modifiedMs">): void {
    const modifiedMs = target.modifiedMs?.() ?? 0;
    if (modifiedMs <= file.writtenMs) return;
    this.#spanCount -= file.spans.length;
    file.spans = [];
    file.writtenMs = modifiedMs;
  }

  /**
   * Drops the verified spans that have lost a cached page, among those that overlap the bytes [position, end) and
   * those nearby that are due for a check.
   */
  #dropEvicted({ spans }: TrackedFile, pages: CachedPages, position: number, end: number): void {
    const nowMs = Math.floor(this.#clock.monotonicMs());
    const isDue = (span: TrackedSpan) =>
      (span.end > position && span.position < end) || nowMs - span.checkedMs >= recheckMs;
    const low = countWhile(spans, (span) => span.end <= position - pageBytesMax);
    // Backwards, so that a removal does not move the spans that are still to come.
    for (let past = countWhile(spans, (span) => span.position < end + readaheadBytesMax); past > low;) {
      let first = past - 1;
      if (isDue(spans[first]!)) {
        while (first > low && spans[first - 1]!.end === spans[first]!.position && isDue(spans[first - 1]!)) first--;
        for (let index = first; index < past; index++) spans[index]!.checkedMs = nowMs;
        this.#checkAdjacent(spans, pages, first, past);
      }
      past = first;
    }
  }

  /**
   * Drops those of the adjacent spans [first, past) that have lost a cached page. It takes one system call if all
   * are cached, and bisects otherwise.
   */
  #checkAdjacent(spans: TrackedSpan[], pages: CachedPages, first: number, past: number): void {
    const { position } = spans[first]!;
    if (pages.has(position, spans[past - 1]!.end - position)) return;
    if (past - first === 1) {
      spans.splice(first, 1);
      this.#spanCount -= 1;
      return;
    }
    const middle = (first + past) >> 1;
    this.#checkAdjacent(spans, pages, middle, past);
    this.#checkAdjacent(spans, pages, first, middle);
  }
}

/**
 * Returns the contiguous byte range of verified batches that starts at offset `from`, within the limits `bytesMax`
 * and `below`. Undefined if there is none. See `VerifiedRanges.find`.
 */
function select(
  spans: readonly Span[],
  from: number,
  hint: number | undefined,
  bytesMax: number,
  below: number,
): Span | undefined {
  const first = countWhile(spans, (span) => span.nextOffset <= from);
  const start = spans[first];
  if (start === undefined || start.offset > from) return undefined;
  const position = start.offset === from ? start.position : hint;
  if (position === undefined) return undefined;
  const found: Span = { position, end: position, offset: from, nextOffset: from };
  for (let index = first; index < spans.length; index++) {
    const span = spans[index]!;
    const isOversizedFirstBatch = index === first && span.end - span.position > spanBytesMax;
    if (span.position > found.end || span.nextOffset > below) break;
    if (span.end - position > bytesMax && !isOversizedFirstBatch) break;
    found.end = span.end;
    found.nextOffset = span.nextOffset;
  }
  return found.end === position ? undefined : found;
}
