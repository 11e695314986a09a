// The aborted transactions whose markers lie in one segment, as fixed-size entries in marker order.
// Memory and snapshots use the same bytes. Layout: docs/formats/segment.md, "Transactions".

import { bisect, type Offset, readInt64, writeInt64 } from "@varve/model";

/** One aborted transaction: the producer's batches in [firstOffset, markerOffset). */
export interface AbortedRange {
  readonly producerId: number;
  readonly firstOffset: Offset;
  readonly markerOffset: Offset;
}

export const abortEntryBytes = 32;
const firstOffsetAt = 8;
const markerOffsetAt = 16;
const decidedBelowAt = 24;

/** The aborted transactions whose markers lie in the active segment. */
export class AbortList {
  #buffer: Uint8Array;
  #bytes: number;

  /** Creates the list from encoded entries, and takes ownership of them. */
  constructor(entries: Uint8Array) {
    this.#buffer = entries;
    this.#bytes = entries.length;
  }

  get count(): number {
    return this.#bytes / abortEntryBytes;
  }

  /** The aborted transactions as encoded entries. Later additions do not change the returned bytes. */
  get entries(): Uint8Array {
    return this.#buffer.subarray(0, this.#bytes);
  }

  /**
   * Adds an aborted transaction.
   * @param decidedBelow no transaction that starts below this offset is open after the marker.
   */
  add({ producerId, firstOffset, markerOffset }: AbortedRange, decidedBelow: number): void {
    const at = this.#bytes;
    if (at === this.#buffer.length) {
      const grown = new Uint8Array(Math.max(abortEntryBytes, 2 * at));
      grown.set(this.#buffer);
      this.#buffer = grown;
    }
    writeInt64(this.#buffer, at, producerId);
    writeInt64(this.#buffer, at + firstOffsetAt, firstOffset);
    writeInt64(this.#buffer, at + markerOffsetAt, markerOffset);
    writeInt64(this.#buffer, at + decidedBelowAt, decidedBelow);
    this.#bytes += abortEntryBytes;
  }

  /** Forgets the entries whose markers lie below `offset`. */
  dropBelow(offset: number): void {
    const at = firstAtOrAbove(this.entries, offset);
    if (at === 0) return;
    this.#buffer = this.entries.slice(at);
    this.#bytes = this.#buffer.length;
  }
}

/**
 * Adds the aborted transactions that overlap [from, below) to `into`.
 * @returns true if no later marker can end a transaction that starts below `below`.
 */
export function collectAborted(entries: Uint8Array, from: number, below: number, into: AbortedRange[]): boolean {
  for (let at = firstAtOrAbove(entries, from); at < entries.length; at += abortEntryBytes) {
    const firstOffset = readInt64(entries, at + firstOffsetAt) as Offset;
    if (firstOffset < below) {
      into.push({
        producerId: readInt64(entries, at),
        firstOffset,
        markerOffset: readInt64(entries, at + markerOffsetAt) as Offset,
      });
    }
    if (readInt64(entries, at + decidedBelowAt) >= below) return true;
  }
  return false;
}

/** The byte position of the first entry whose marker is at or above `offset`. */
function firstAtOrAbove(entries: Uint8Array, offset: number): number {
  const isBelow = (at: number) => readInt64(entries, at * abortEntryBytes + markerOffsetAt) < offset;
  return bisect(0, entries.length / abortEntryBytes, isBelow) * abortEntryBytes;
}
