// Holds the deferred work: the appends that segment files lack, and the logs whose files do not exist yet.
// deferral.ts decides what is added.

import { invariant } from "@varve/model";

/** The most bytes of appends that one segment keeps in memory. Beyond this it writes them to its file. */
export const deferredFileBytesMax = 16_384;
/** The most memory that all segments together may use for deferred appends. */
export const deferredBytesMax = 33_554_432;
/** The estimated memory of the objects around one segment's deferred appends. */
const rangeObjectBytes = 256;
/**
 * The extra disk space that is reserved for each segment whose latest appends are only in memory. Even a tiny
 * append may take two new blocks: in its segment, and for its leader epoch.
 */
const rangeOverheadBytes = 8_192;
/** The estimated disk space of an empty log's directory and files. */
export const emptyLogBytes = 16_384;
/** An upper bound on the inodes that a log with one segment takes. */
export const filesPerLog = 10;

const noBytes: Uint8Array = new Uint8Array(0);

/** The appended bytes [position, end) of a segment, which are in memory and not yet in its file. */
export interface DeferredRange {
  readonly position: number;
  end: number;
  /** Starts with those bytes, and has space for more. */
  buffer: Uint8Array;
}

export class DeferredWrites {
  /** The appends that each segment's file lacks, by path. */
  readonly #ranges = new Map<string, DeferredRange>();
  #contentBytes = 0;
  #memoryBytes = 0;
  readonly #memoryBytesMax: number;
  /** The paths of the new logs' segments that are not created yet. */
  readonly missing: Set<string> = new Set();
  /** The limit of `diskBytes`, which is the size of the `Ballast`. Recovery has none, since it acks nothing. */
  diskBytesMax: number = Number.POSITIVE_INFINITY;
  /** Called when a segment's deferred writes have ended, so that they need no more reserved disk space. */
  onWritten: () => void = () => {};
  /** Called when the disk had no space for a write of deferred appends. */
  onNoSpace: () => void = () => {};

  constructor(memoryBytesMax: number) {
    this.#memoryBytesMax = memoryBytesMax;
  }

  /** About how much disk space the deferred creations and appends will take. */
  get diskBytes(): number {
    return this.missing.size * emptyLogBytes + this.#ranges.size * rangeOverheadBytes + this.#contentBytes;
  }

  get(path: string): DeferredRange | undefined {
    return this.#ranges.get(path);
  }

  /** Whether the limits on memory allow one more deferred append of this length. */
  fitsInMemory(path: string, bytes: number): boolean {
    const range = this.#ranges.get(path);
    const deferredBytes = range === undefined ? 0 : range.end - range.position;
    return deferredBytes + bytes <= deferredFileBytesMax && this.#memoryBytes + bytes <= this.#memoryBytesMax;
  }

  /** Whether the reserved disk space (`diskBytesMax`) covers one more deferred append of this length. */
  coversAppend(bytes: number): boolean {
    return this.diskBytes + rangeOverheadBytes + bytes <= this.diskBytesMax;
  }

  /** Defers an append to a segment, by keeping a copy of `bytes` in memory. */
  add(path: string, bytes: Uint8Array, position: number): void {
    const range = this.#ranges.get(path) ?? this.#addRange(path, position);
    invariant(bytes.length <= deferredFileBytesMax, "a segment was written without reopening its file");
    invariant(position === range.end, "a deferred append does not continue the previous one");
    const length = range.end - range.position;
    if (length + bytes.length > range.buffer.length) this.#grow(range, length + bytes.length);
    range.buffer.set(bytes, length);
    range.end += bytes.length;
    this.#contentBytes += bytes.length;
  }

  /** Forgets a segment's deferred creation and appends, once its file has them or is closed. */
  delete(path: string): void {
    this.missing.delete(path);
    const range = this.#ranges.get(path);
    if (range !== undefined) {
      this.#ranges.delete(path);
      this.#contentBytes -= range.end - range.position;
      this.#memoryBytes -= range.buffer.length + rangeObjectBytes;
    }
    this.onWritten();
  }

  #addRange(path: string, position: number): DeferredRange {
    const range = { position, end: position, buffer: noBytes };
    this.#ranges.set(path, range);
    this.#memoryBytes += rangeObjectBytes;
    return range;
  }

  /** Most logs of a large broker defer a single append, so a range's first buffer has no spare capacity. */
  #grow(range: DeferredRange, bytesMin: number): void {
    const grown = new Uint8Array(Math.max(bytesMin, Math.min(4 * range.buffer.length, deferredFileBytesMax)));
    grown.set(range.buffer);
    this.#memoryBytes += grown.length - range.buffer.length;
    range.buffer = grown;
  }
}

/** The appends that a segment keeps in memory and its file lacks. Later appends do not change the result. */
export function contentOf({ position, end, buffer }: DeferredRange): Uint8Array {
  return buffer.subarray(0, end - position);
}
