// Holds the deferred work: the appends that segment files lack, and the logs whose files do not exist yet.
// deferral.ts decides what is added.

import { invariant } from "@varve/model";

/**
 * The most bytes of appends that one segment keeps in memory while its file is closed. Beyond this it opens the
 * file.
 */
export const deferredFileBytesMax = 16_384;
/**
 * The most memory that all segments together may use for appends that wait for their file to be opened (deferred
 * appends).
 */
export const deferredBytesMax = 33_554_432;
/** The estimated memory overhead of the objects around one append that waits for its segment's file to be opened. */
const appendOverheadBytes = 256;
/**
 * The extra disk space that is reserved for each segment whose latest appends are only in memory. Even a tiny
 * append may take two new blocks: in its segment, and for its leader epoch.
 */
const rangeOverheadBytes = 8_192;
/** The estimated disk space of an empty log's directory and files. */
export const emptyLogBytes = 16_384;
/** An upper bound on the inodes that a log with one segment takes. */
export const filesPerLog = 10;

/** The appended bytes [position, end) of a segment, which are in memory and not yet in its file. */
export interface DeferredRange {
  readonly position: number;
  end: number;
  readonly appends: Uint8Array[];
}

export class DeferredWrites {
  /** The appends that each segment's file lacks, by path. */
  readonly #ranges = new Map<string, DeferredRange>();
  #memoryBytes = 0;
  readonly #memoryBytesMax: number;
  /** The paths of the new logs' segments that are not created yet. */
  readonly missing: Set<string> = new Set();
  /**
   * The most disk space that postponed creations and appends (`diskBytes`) may need. It is the size of the ballast
   * file, which reserves that space. Recovery has no bound, since it acks nothing.
   */
  diskBytesMax: number = Number.POSITIVE_INFINITY;
  /**
   * Called when the disk space needed for postponed writes may change: an append asks for capacity, or a segment's
   * postponed writes have ended.
   */
  onDemandChange: () => void = () => {};

  constructor(memoryBytesMax: number) {
    this.#memoryBytesMax = memoryBytesMax;
  }

  /** About how much disk space the deferred creations and appends will take. */
  get diskBytes(): number {
    return this.missing.size * emptyLogBytes + this.#ranges.size * rangeOverheadBytes + this.#memoryBytes;
  }

  get(path: string): DeferredRange | undefined {
    return this.#ranges.get(path);
  }

  /**
   * Whether there is enough memory and reserved disk space to keep this append in memory instead of writing it to
   * its segment. It calls `onDemandChange`, which may start to reserve more space.
   */
  requestCapacity(path: string, bytes: number): boolean {
    const range = this.#ranges.get(path);
    const deferredBytes = range === undefined ? 0 : range.end - range.position;
    if (deferredBytes + bytes > deferredFileBytesMax || this.#memoryBytes + bytes > this.#memoryBytesMax) return false;
    this.onDemandChange();
    return this.coversAppend(bytes);
  }

  /** Whether the reserved disk space (`diskBytesMax`) covers one more deferred append of this length. */
  coversAppend(bytes: number): boolean {
    return this.diskBytes + rangeOverheadBytes + appendOverheadBytes + bytes <= this.diskBytesMax;
  }

  /** Defers an append to a segment, by keeping a copy of `bytes` in memory. */
  add(path: string, bytes: Uint8Array, position: number): void {
    const range = this.#ranges.get(path) ?? { position, end: position, appends: [] };
    invariant(bytes.length <= deferredFileBytesMax, "a segment was written without reopening its file");
    invariant(position === range.end, "a deferred append does not continue the previous one");
    this.#ranges.set(path, range);
    range.appends.push(new Uint8Array(bytes));
    range.end += bytes.length;
    this.#memoryBytes += bytes.length + appendOverheadBytes;
  }

  /** Forgets a segment's postponed creation and appends, once its file has them or is closed. */
  delete(path: string): void {
    this.missing.delete(path);
    const range = this.#ranges.get(path);
    this.#ranges.delete(path);
    if (range !== undefined)
      this.#memoryBytes -= range.end - range.position + range.appends.length * appendOverheadBytes;
    this.onDemandChange();
  }
}

/**
 * Concatenates the appends that a segment keeps in memory and its file lacks. Later appends do not change the
 * result.
 */
export function contentOf({ position, end, appends }: DeferredRange): Uint8Array {
  if (appends.length === 1) return appends[0]!;
  const content = new Uint8Array(end - position);
  let at = 0;
  for (const bytes of appends) {
    content.set(bytes, at);
    at += bytes.length;
  }
  return content;
}
