// A partition's open, unreplicated and recently aborted transactions, from which its last stable
// offset follows. The producer table feeds it, so it too derives from the log alone.

import type { Offset } from "@varve/model";
import { AbortList } from "./abort-list.ts";

/** The most aborted transactions per segment. The segment rolls at this count, which bounds their memory. */
export const segmentAbortsMax = 8192;
/**
 * The most ended transactions with uncommitted markers that are tracked apart. Further ones are merged, which only
 * delays the last stable offset.
 */
const unreplicatedMax = 1024;

/** A transaction whose marker is not known to be below the high watermark. */
export interface UnreplicatedTransaction {
  readonly firstOffset: number;
  readonly markerOffset: number;
}

/**
 * The transaction state that a producer snapshot stores besides the open transactions, which are part of the
 * producer entries.
 */
export interface EndedTransactions {
  /** The offset of the newest abort marker that ended a transaction, or -1. */
  readonly lastAbortOffset: number;
  /** The offsets [start, end) of the newest consecutive transaction markers in the log. */
  readonly markerRun: { readonly start: number; readonly end: number };
  /**
   * The ended transactions whose markers are not known to be committed. Their first and their marker offsets both
   * ascend.
   */
  readonly unreplicated: readonly UnreplicatedTransaction[];
  /** The encoded aborted transactions of the segment that holds the last batch. See abort-list.ts. */
  readonly aborts: Uint8Array;
}

export const noEndedTransactions: EndedTransactions = {
  lastAbortOffset: -1,
  markerRun: { start: -1, end: -1 },
  unreplicated: [],
  aborts: new Uint8Array(),
};

export class TransactionTracker {
  /** The first offset of each open transaction, by producer id, oldest first. */
  readonly #open = new Map<number, number>();
  #unreplicated: UnreplicatedTransaction[] = [];
  #lastAbortOffset = -1;
  #markerRun = noEndedTransactions.markerRun;
  #aborts = new AbortList(noEndedTransactions.aborts);

  get openCount(): number {
    return this.#open.size;
  }

  /** The ids of the producers with an open transaction, oldest transaction first. */
  openProducerIds(): Iterable<number> {
    return this.#open.keys();
  }

  get lastAbortOffset(): number {
    return this.#lastAbortOffset;
  }

  /** The aborted transactions whose markers lie in the active segment. */
  get aborts(): AbortList {
    return this.#aborts;
  }

  /**
   * The state of ended transactions for a snapshot, or undefined if there is none to store. Encode it before the
   * next append.
   */
  get ended(): EndedTransactions | undefined {
    if (this.#markerRun.end < 0) return undefined;
    return {
      lastAbortOffset: this.#lastAbortOffset,
      markerRun: this.#markerRun,
      unreplicated: this.#unreplicated,
      aborts: this.#aborts.entries,
    };
  }

  /** Replaces all state. @param open producer ids and first offsets, in any order. */
  restore(open: readonly (readonly [number, number])[], ended: EndedTransactions): void {
    this.#open.clear();
    for (const [producerId, firstOffset] of open.toSorted((one, other) => one[1] - other[1]))
      this.#open.set(producerId, firstOffset);
    this.#unreplicated = [...ended.unreplicated];
    this.#lastAbortOffset = ended.lastAbortOffset;
    this.#markerRun = ended.markerRun;
    this.#aborts = new AbortList(ended.aborts.slice());
  }

  begin(producerId: number, firstOffset: number): void {
    this.#open.set(producerId, firstOffset);
  }

  /** Records the offset of a transaction marker. Call for every marker, even one that ends no transaction. */
  noteMarker(offset: number): void {
    const { start, end } = this.#markerRun;
    this.#markerRun = { start: offset === end ? start : offset, end: offset + 1 };
  }

  /** The high watermark, less the transaction markers just below it. See `PartitionLog.recordsEnd`. */
  recordsEnd(highWatermark: number): number {
    const { start, end } = this.#markerRun;
    return highWatermark <= end ? Math.min(start, highWatermark) : highWatermark;
  }

  /** Ends a producer's open transaction at its marker. The producer must have one. */
  end(producerId: number, markerOffset: Offset, isAborted: boolean): void {
    let firstOffset = this.#open.get(producerId)!;
    this.#open.delete(producerId);
    if (isAborted) {
      this.#aborts.add(
        { producerId, firstOffset: firstOffset as Offset, markerOffset },
        this.#firstOpenOr(markerOffset + 1),
      );
      this.#lastAbortOffset = markerOffset;
    }
    const unreplicated = this.#unreplicated;
    // This transaction ends later than all others, so those that start after it no longer matter.
    while (unreplicated.length > 0 && unreplicated.at(-1)!.firstOffset > firstOffset) unreplicated.pop();
    if (unreplicated.length >= unreplicatedMax) firstOffset = unreplicated.pop()!.firstOffset;
    unreplicated.push({ firstOffset, markerOffset });
  }

  /** Forgets the transactions whose markers are committed. */
  noteHighWatermark(highWatermark: number): void {
    const unreplicated = this.#unreplicated;
    while (unreplicated.length > 0 && unreplicated[0]!.markerOffset < highWatermark) unreplicated.shift();
  }

  /** The first offset of the oldest transaction without a committed marker, capped at `highWatermark`. */
  stableBelow(highWatermark: number): number {
    const stable = Math.min(highWatermark, this.#firstOpenOr(highWatermark));
    if (this.#unreplicated.length === 0) return stable;
    return Math.min(
      stable,
      this.#unreplicated.find(({ markerOffset }) => markerOffset >= highWatermark)?.firstOffset ?? stable,
    );
  }

  #firstOpenOr(fallback: number): number {
    return this.#open.size === 0 ? fallback : this.#open.values().next().value!;
  }
}
