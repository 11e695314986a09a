// The offsets whose jobs have ended without running, which a repair leaves out. Layout: docs/formats/queue-state.md.

import type { QueueStateBlock } from "@varve/api";
import { decoding, writer } from "./block-bytes.ts";
import { blockIndexesPerLog } from "./block-log.ts";
import { hashText } from "./hash.ts";

const firstIndex = 3 * blockIndexesPerLog;
const bitmapOffsets = 4_096;
const bitmapsMax = 1_024;

/** A job's latest ending sets or clears its bit, so the bit of an unfinished job or an unread record means nothing. */
export class SkippedJobs {
  /** The queue cannot tell whether a job below this offset has run. Infinity until `follow` is first called. */
  knownFrom: number = Number.POSITIVE_INFINITY;
  #filterHash = 0;
  /** The stored blocks by `offset / bitmapOffsets`: a version byte, and a bit for each offset. */
  readonly #bitmaps = new Map<number, Uint8Array>();
  /** The changed bitmaps. -1 stands for the block with `knownFrom`. */
  readonly #dirty = new Set<number>();

  get hasChanges(): boolean {
    return this.#dirty.size > 0;
  }

  get bytes(): number {
    return this.#bitmaps.size * (bitmapOffsets / 8 + 200);
  }

  /** Begins to keep track. A filter's excluded records get no bits, so nothing is known of those of an earlier filter. */
  follow(readOffset: number, filter: string): void {
    const hash = filter === "" ? 0 : hashText(filter);
    if (this.knownFrom <= readOffset && hash === this.#filterHash) return;
    if (this.knownFrom > readOffset || this.#filterHash !== 0) this.#setKnownFrom(readOffset);
    this.#filterHash = hash;
    this.#dirty.add(-1);
  }

  has(offset: number): boolean {
    const bitmap = this.#bitmaps.get(Math.floor(offset / bitmapOffsets));
    return bitmap !== undefined && isSet(bitmap, offset % bitmapOffsets);
  }

  /** Lists up to `limit` skipped offsets in [start, end), ascending. */
  list(start: number, end: number, limit: number): number[] {
    const offsets: number[] = [];
    for (const [number, bitmap] of [...this.#bitmaps].sort(([one], [other]) => one - other)) {
      const base = number * bitmapOffsets;
      for (let bit = Math.max(0, start - base); bit < bitmapOffsets && offsets.length < limit; bit++)
        if (isSet(bitmap, bit) && base + bit < end) offsets.push(base + bit);
    }
    return offsets;
  }

  /** Records the ending of the jobs in [start, end). Beyond `bitmapsMax` bitmaps, the oldest is forgotten. */
  set(start: number, end: number, isSkipped: boolean): void {
    if (end - start > bitmapsMax * bitmapOffsets) return this.forgetBelow(end);
    for (let at = Math.max(start, this.knownFrom); at < end; at += bitmapOffsets - (at % bitmapOffsets)) {
      const number = Math.floor(at / bitmapOffsets);
      if (isSkipped && !this.#bitmaps.has(number)) this.#bitmaps.set(number, new Uint8Array(1 + bitmapOffsets / 8));
      const bitmap = this.#bitmaps.get(number);
      const last = Math.min(bitmapOffsets, end - number * bitmapOffsets);
      let isChanged = false;
      for (let bit = at % bitmapOffsets; bitmap !== undefined && bit < last; bit++) {
        if (isSet(bitmap, bit) === isSkipped) continue;
        bitmap[1 + (bit >> 3)]! ^= 1 << (bit & 7);
        isChanged = true;
      }
      if (isChanged) this.#dirty.add(number);
    }
    while (this.#bitmaps.size > bitmapsMax) this.forgetBelow((Math.min(...this.#bitmaps.keys()) + 1) * bitmapOffsets);
  }

  forgetBelow(offset: number): void {
    if (offset > this.knownFrom) this.#setKnownFrom(offset);
  }

  /** Loads a stored block. @returns false if it belongs to another part of the queue's state. */
  restore(block: QueueStateBlock): boolean {
    if (block.index < firstIndex) return false;
    decoding(block, 0, (view) => {
      if (block.index > firstIndex) this.#bitmaps.set(block.index - firstIndex - 1, new Uint8Array(block.bytes));
      else [this.knownFrom, this.#filterHash] = [view.getFloat64(1), view.getInt32(9)];
    });
    return true;
  }

  /** Encodes the changes, with `knownFrom` first, since the bitmaps below it are deleted. */
  takeChanges(into: QueueStateBlock[]): void {
    if (this.#dirty.delete(-1)) {
      writer.restart();
      writer.int8(0);
      writer.float64(this.knownFrom);
      writer.int32(this.#filterHash);
      into.push({ index: firstIndex, bytes: writer.view() });
    }
    for (const number of this.#dirty)
      into.push({ index: firstIndex + 1 + number, bytes: this.#bitmaps.get(number)?.slice() ?? new Uint8Array(0) });
    this.#dirty.clear();
  }

  #setKnownFrom(offset: number): void {
    this.knownFrom = offset;
    this.#dirty.add(-1);
    for (const number of this.#bitmaps.keys())
      if ((number + 1) * bitmapOffsets <= offset && this.#bitmaps.delete(number)) this.#dirty.add(number);
  }
}

function isSet(bitmap: Uint8Array, bit: number): boolean {
  return (bitmap[1 + (bit >> 3)]! & (1 << (bit & 7))) !== 0;
}
